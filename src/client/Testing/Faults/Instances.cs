using Milena.Platform;

namespace Milena.Testing;

/// <summary>
/// Keeps the instances of an application running, as an orchestrator does, and kills them on request.
/// </summary>
internal sealed class Instances(MilenaTestBroker broker, FaultTestOptions options, Action<string> note)
{
    /// <summary>
    /// Advancing the clock by this much expires group sessions and transactions with default timeouts.
    /// </summary>
    public static readonly TimeSpan SessionExpiryTime = TimeSpan.FromSeconds(61);

    private static readonly TimeSpan RestartDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>Twice the default interval of a consumer's commits.</summary>
    private static readonly TimeSpan CommitTimeout = TimeSpan.FromSeconds(10);

    private readonly InstanceLifecycle[] _lifecycles =
        [.. Enumerable.Range(0, options.Instances).Select(_ => new InstanceLifecycle())];
    private Trap? _trap;
    private long _fetches;
    private long _restarts;

    /// <summary>How many responses with records the instances have got.</summary>
    public long Fetches => Volatile.Read(ref _fetches);

    /// <summary>How many instances were started again.</summary>
    public long Restarts => Volatile.Read(ref _restarts);

    /// <summary>The current run of an instance. Instances are numbered from 1.</summary>
    public InstanceLifecycle this[int number] => Volatile.Read(ref _lifecycles[number - 1]);

    /// <returns>Completes when all instances have ended after <paramref name="stopping"/>.</returns>
    public Task RunAsync(Action<Exception> fail, CancellationToken stopping) =>
        Task.WhenAll(Enumerable.Range(1, _lifecycles.Length)
            .Select(number => SupervisedLoop.Ends(fail).Start(() => KeepRunningAsync(number, stopping), stopping)));

    /// <summary>
    /// Kills the first instance that reaches the given point (just before or just after a commit). If no instance
    /// commits in time, kills the fallback instance.
    /// </summary>
    public async Task KillAtAsync(Fault point, int fallbackInstance, CancellationToken cancellation)
    {
        var trap = new Trap(point, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        Volatile.Write(ref _trap, trap);
        await trap.Sprung.Task.WaitAsync(CommitTimeout, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Interlocked.Exchange(ref _trap, null) is not null)
        {
            note($"  No instance has committed within {CommitTimeout.TotalSeconds} s, so instance {fallbackInstance} is killed now.");
            this[fallbackInstance].Kill();
        }
    }

    private async Task KeepRunningAsync(int number, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            var instance = this[number];
            await using var stop = stopping.Register(instance.Kill);
            var reason = await instance.RunAsync(
                broker,
                options,
                atCommit: point => KillIfTrapIsSet(point, instance),
                gotRecords: () => Interlocked.Increment(ref _fetches)).ConfigureAwait(false);
            if (reason is not null)
            {
                note($"  Instance {number} has ended by itself, and is started again. {reason}");
            }

            await Task.Delay(RestartDelay, stopping).ConfigureAwait(false);
            // Expire the dead member's session now, so that its groups do not wait for it.
            broker.Clock.Advance(SessionExpiryTime);
            Volatile.Write(ref _lifecycles[number - 1], new InstanceLifecycle());
            Interlocked.Increment(ref _restarts);
        }
    }

    private void KillIfTrapIsSet(Fault point, InstanceLifecycle instance)
    {
        var trap = Volatile.Read(ref _trap);
        if (trap is null || trap.Point != point)
        {
            return;
        }

        // Several instances may commit at once. Only the one that removes the trap is killed.
        if (Interlocked.CompareExchange(ref _trap, null, trap) == trap)
        {
            instance.Kill();
            trap.Sprung.SetResult();
        }
    }

    /// <summary>A pending request to kill an instance at a commit. Sprung completes when one was killed.</summary>
    private sealed record Trap(Fault Point, TaskCompletionSource Sprung);
}
