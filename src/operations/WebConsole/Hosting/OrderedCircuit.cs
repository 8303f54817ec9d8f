using Microsoft.AspNetCore.Components.Server.Circuits;

namespace Milena.WebConsole.Hosting;

/// <summary>Handles the messages of a browser in the order in which it has sent them.</summary>
/// <remarks>
/// Blazor queues an event while the circuit is busy, but takes the confirmation of a render at once. A confirmation
/// can thus overtake an earlier click, and remove the click's handler. The click would then be lost.
/// Blazor does not await a queued confirmation, so one for a render that it never sent does not end the circuit.
/// </remarks>
internal sealed class OrderedCircuit : CircuitHandler
{
    /// <summary>Null until the circuit is open.</summary>
    private volatile CircuitQueue? _queue;

    public override Task OnCircuitOpenedAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        _queue = new CircuitQueue();
        return Task.CompletedTask;
    }

    public override Func<CircuitInboundActivityContext, Task> CreateInboundActivityHandler(
        Func<CircuitInboundActivityContext, Task> next) =>
        context => _queue is { } queue ? queue.RunInTurnAsync(() => next(context)) : next(context);

    /// <summary>Must be created in the circuit's synchronization context, where Blazor opens a circuit.</summary>
    private sealed class CircuitQueue
    {
        private readonly SynchronizationContext? _context = SynchronizationContext.Current;
        private readonly TaskScheduler _scheduler = TaskScheduler.FromCurrentSynchronizationContext();

        public Task RunInTurnAsync(Func<Task> work)
        {
            if (SynchronizationContext.Current == _context)
            {
                return work();
            }

            // The tasks that a page starts belong on the thread pool, so they must not inherit this scheduler.
            return Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.HideScheduler, _scheduler)
                .Unwrap();
        }
    }
}
