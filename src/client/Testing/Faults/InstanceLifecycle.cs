using Milena.Client;

namespace Milena.Testing;

/// <summary>One run of an application instance, from its start until it is killed or exits.</summary>
/// <remarks>
/// Threads cannot be killed, so a kill is simulated. First the instance is disconnected, so that it can neither commit
/// nor leave its groups. Then its token is cancelled. Finally its client's clock is fast-forwarded, so that any calls
/// made during shutdown time out immediately.
/// </remarks>
internal sealed class InstanceLifecycle
{
    private static readonly TimeSpan ClockStep = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ClockStepInterval = TimeSpan.FromMilliseconds(10);

    private readonly TaskCompletionSource _killed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private readonly NodeLink _link = new();

    /// <summary>Completes when the instance is killed, or has ended by itself.</summary>
    public Task Killed => _killed.Task;

    public void Kill()
    {
        lock (_lock)
        {
            _link.CutOff();
            _killed.TrySetResult();
        }
    }

    public void CutOff() => _link.CutOff();

    public void Heal()
    {
        lock (_lock)
        {
            if (!Killed.IsCompleted)
            {
                _link.Heal();
            }
        }
    }

    /// <returns>Why the instance has ended by itself; null if it was killed.</returns>
    /// <exception cref="TimeoutException">The application's code goes on after the kill.</exception>
    public async Task<string?> RunAsync(
        MilenaTestBroker broker, FaultTestOptions options, Action<Fault> atCommit, Action gotRecords)
    {
        var timers = new TestClock();
        var client = MilenaClient.Connect(
            new InstanceTransport(broker.CreateTransport(), _link, atCommit, gotRecords), broker.BootstrapServers,
            options.Client with { Time = new SplitClock(broker.Clock, timers) });
        using var killSignal = new CancellationTokenSource();
        var running = Task.Run(() => options.Run(client, killSignal.Token));
        await Task.WhenAny(running, Killed).ConfigureAwait(false);
        var reason = Killed.IsCompleted ? null : DescribeExit(running);
        Kill();

        var ending = EndAsync();
        var startedAt = TimeProvider.System.GetTimestamp();
        while (await Task.WhenAny(ending, Task.Delay(ClockStepInterval)).ConfigureAwait(false) != ending)
        {
            timers.Advance(ClockStep);
            if (TimeProvider.System.GetElapsedTime(startedAt) > MilenaFaultTest.Timeout)
            {
                throw new TimeoutException(
                    $"Run has not ended within {MilenaFaultTest.Timeout} after its token was cancelled.");
            }
        }

        await ending.ConfigureAwait(false);
        return reason;

        async Task EndAsync()
        {
            // Ignore errors during shutdown, because a process that was really killed would report none.
            await Task.WhenAll(killSignal.CancelAsync(), running)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await client.DisposeAsync().ConfigureAwait(false);
        }
    }

    private static string DescribeExit(Task run)
    {
        if (run.Exception?.InnerException is { } error)
        {
            return $"{error.GetType().Name}: {error.Message}";
        }

        return "Run has ended.";
    }
}

/// <summary>
/// Takes the date from one clock and timers from another, as on a machine whose date is set while its programs run.
/// </summary>
internal sealed class SplitClock(TimeProvider date, TimeProvider timers) : TimeProvider
{
    public override long TimestampFrequency => timers.TimestampFrequency;

    public override DateTimeOffset GetUtcNow() => date.GetUtcNow();

    public override long GetTimestamp() => timers.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        timers.CreateTimer(callback, state, dueTime, period);
}
