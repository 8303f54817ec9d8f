using System.Collections.Concurrent;
using Milena.Client;
using Milena.Platform;

namespace Milena.Testing;

/// <summary>
/// Tests an application's consumers and streams by injecting kills, network partitions and clock jumps. A seed
/// determines the sequence of faults.
/// </summary>
public sealed class MilenaFaultTest
{
    /// <summary>How long the cluster and the application may take to recover from one fault.</summary>
    internal static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private const int MaxEvents = 200;

    private static readonly TimeSpan StepInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(200);

    private readonly MilenaTestBroker _broker;
    private readonly FaultTestOptions _options;
    private readonly Instances _instances;
    private readonly ConcurrentQueue<string> _events = new();
    private volatile bool _areFaultsOver;
    private int _sentCount;

    private MilenaFaultTest(MilenaTestBroker broker, FaultTestOptions options)
    {
        _broker = broker;
        _options = options;
        _instances = new Instances(broker, options, LogEvent);
    }

    /// <summary>
    /// Starts a cluster, the application and its input, inflicts the faults in turn, checks the results, and ends it
    /// all.
    /// </summary>
    /// <param name="options">The application, its input and its check.</param>
    /// <param name="cancellation">Ends the test.</param>
    /// <exception cref="FaultTestException">
    /// The check fails, sending fails, or nothing reads records within 3 minutes after a fault.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// An option is out of its range, or the cluster cannot start with its options.
    /// </exception>
    /// <exception cref="OperationCanceledException">The test was cancelled.</exception>
    public static async Task RunAsync(FaultTestOptions options, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Instances, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Rounds, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.CheckTimeout, TimeSpan.Zero);
        var seed = options.Seed ?? Random.Shared.Next();
        options.Log?.Invoke($"Seed = {seed}");
        await using var broker = await MilenaTestBroker.StartAsync(options.Broker, cancellation).ConfigureAwait(false);
        var test = new MilenaFaultTest(broker, options);
        if (await test.FindFailureAsync(PlannedFault.CreatePlan(options, seed), cancellation).ConfigureAwait(false)
            is { } failure)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new FaultTestException(seed, test._events, failure);
        }
    }

    /// <returns>The first failure of any part; null if the check has passed.</returns>
    private async Task<Exception?> FindFailureAsync(List<PlannedFault> plan, CancellationToken cancellation)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Exception? failure = null;
        var timers = new TestClock();
        var endless = TimeSpan.FromDays(1);
        await using var client = _broker.CreateClient(_options.Client with
        {
            Time = new SplitClock(_broker.Clock, timers),
            CallTimeout = endless,
            Producer = new ProducerOptions { DeliveryTimeout = endless },
        });
        var running = _instances.RunAsync(Fail, ending.Token);
        var sending = SupervisedLoop.Ends(Fail).Start(() => SendInputsAsync(client, ending.Token), ending.Token);
        try
        {
            foreach (var fault in plan)
            {
                await WaitUntilReadingAsync(ending.Token).ConfigureAwait(false);
                await Task.Delay(fault.Peace, ending.Token).ConfigureAwait(false);
                LogEvent($"Input {Volatile.Read(ref _sentCount)}: {fault}");
                await InjectFaultAsync(fault, ending.Token).ConfigureAwait(false);
                await WaitUntilAsync(() => _broker.IsHealthy, "all replicas are in sync again", ending.Token)
                    .ConfigureAwait(false);
            }

            await WaitUntilReadingAsync(ending.Token).ConfigureAwait(false);
            _areFaultsOver = true;
            await WaitUntilAsync(() => sending.IsCompleted, "Send returns", ending.Token).ConfigureAwait(false);
            await RetryCheckUntilPassedAsync(client, ending.Token).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Fail(e);
        }

        await ending.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        // Time out any record that a broken cluster has not acknowledged, because it would block the client's disposal.
        timers.Advance(2 * endless);
        return failure;

        void Fail(Exception error)
        {
            if (Interlocked.CompareExchange(ref failure, error, null) is null)
            {
                ending.Cancel();
            }
        }
    }

    private async Task SendInputsAsync(MilenaClient client, CancellationToken ending)
    {
        while (!_areFaultsOver)
        {
            await _options.Send(client, _sentCount, ending).ConfigureAwait(false);
            Interlocked.Increment(ref _sentCount);
            await Task.Delay(StepInterval, ending).ConfigureAwait(false);
        }
    }

    private async Task InjectFaultAsync(PlannedFault fault, CancellationToken ending)
    {
        var restarts = _instances.Restarts;
        var instance = _instances[fault.Instance];
        switch (fault.Kind)
        {
            case Fault.InstanceKilled:
                instance.Kill();
                await WaitUntilAsync(() => _instances[fault.Instance] != instance, "the instance starts again", ending)
                    .ConfigureAwait(false);
                break;
            case Fault.KilledBeforeCommit or Fault.KilledAfterCommit:
                await _instances.KillAtAsync(fault.Kind, fault.Instance, ending).ConfigureAwait(false);
                await WaitUntilAsync(() => _instances.Restarts > restarts, "the instance starts again", ending)
                    .ConfigureAwait(false);
                break;
            case Fault.InstanceCutOff:
                instance.CutOff();
                _broker.Clock.Advance(Instances.SessionExpiryTime);
                await Task.Delay(fault.Length, ending).ConfigureAwait(false);
                instance.Heal();
                break;
            case Fault.NodeKilled:
                await _broker.KillAsync(fault.Node).ConfigureAwait(false);
                await Task.Delay(fault.Length, ending).ConfigureAwait(false);
                await _broker.RestartAsync(fault.Node, ending).WaitAsync(Timeout, ending).ConfigureAwait(false);
                break;
            case Fault.NodeCutOff:
                _broker.CutOff(fault.Node);
                await WaitUntilAsync(
                    () => _broker.IsSeenAsFenced(fault.Node), "the other nodes give the node up", ending)
                    .ConfigureAwait(false);
                await Task.Delay(fault.Length, ending).ConfigureAwait(false);
                _broker.Heal(fault.Node);
                break;
            case Fault.ClockJump:
                _broker.Clock.Advance(fault.Jump);
                break;
        }
    }

    private async Task RetryCheckUntilPassedAsync(MilenaClient client, CancellationToken ending)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(ending);
        timeout.CancelAfter(_options.CheckTimeout);
        Exception? lastError = null;
        do
        {
            try
            {
                await _options.Check(client, _sentCount, timeout.Token).WaitAsync(timeout.Token).ConfigureAwait(false);
                return;
            }
            catch (Exception e)
            {
                // Keep the previous attempt's error, which is more informative than the cancellation of the last one.
                var isTimeout = e is OperationCanceledException && timeout.IsCancellationRequested;
                if (!isTimeout)
                {
                    lastError = e;
                }
            }

            await Task.Delay(CheckInterval, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (!timeout.IsCancellationRequested);

        throw lastError
            ?? new TimeoutException($"Check has not returned within the CheckTimeout of {_options.CheckTimeout}.");
    }

    /// <summary>Waits until an instance fetches records again, so that the next fault interrupts real work.</summary>
    private Task WaitUntilReadingAsync(CancellationToken ending)
    {
        var before = _instances.Fetches;
        return WaitUntilAsync(
            () => _instances.Fetches > before, "an instance reads records with the client that Run has got", ending);
    }

    private static async Task WaitUntilAsync(Func<bool> condition, string description, CancellationToken ending)
    {
        var startedAt = TimeProvider.System.GetTimestamp();
        while (!condition())
        {
            if (TimeProvider.System.GetElapsedTime(startedAt) > Timeout)
            {
                throw new TimeoutException($"Not within {Timeout}: {description}.");
            }

            await Task.Delay(StepInterval, ending).ConfigureAwait(false);
        }
    }

    private void LogEvent(string line)
    {
        _options.Log?.Invoke(line);
        _events.Enqueue(line);
        if (_events.Count > MaxEvents)
        {
            _events.TryDequeue(out _);
        }
    }
}
