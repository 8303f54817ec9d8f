using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Runs a consumer's housekeeping. One pass, called a step, runs the <see cref="Rebalancer"/> and starts an auto-commit
/// if one is due.
/// </summary>
/// <remarks>
/// Background tasks and a timer set <see cref="NeedsStep"/>. The reader (the application's call for records) then calls
/// <see cref="StepAsync"/> between two records. Partitions are assigned and revoked only in a step, so the application
/// never gets a record of a revoked partition. If the caller cancels its wait, the step keeps running, and the next
/// caller waits for the same step.
/// </remarks>
internal sealed partial class ConsumerCore : IAsyncDisposable
{
    private static readonly TimeSpan MaxStepInterval = TimeSpan.FromSeconds(1);

    private readonly ClusterLink _cluster;
    private readonly ConsumerOptions _options;
    private readonly int _lane;
    private readonly Lock _stepLock = new();
    private readonly SemaphoreSlim _readerSignal = new(0);
    private readonly CancellationTokenSource _closing;
    private readonly ITimer _timer;
    private readonly ILogger _logger;
    private Task? _step;

    /// <summary>When the reader last began a step; null before its first, and after a commit in its place.</summary>
    private long? _steppedAt;
    private volatile bool _needsStep = true;
    private volatile bool _isDisposed;

    public ConsumerCore(ClusterLink cluster, string? group, ConsumerOptions options)
    {
        _cluster = cluster;
        _options = options;
        _logger = cluster.Options.Logs.CreateLogger("Milena.Client.Consumer");
        _lane = cluster.OpenLane();
        _closing = CancellationTokenSource.CreateLinkedTokenSource(cluster.Closing);

        var coordinator = group is null ? null : new CoordinatorConnection(cluster, group, _lane);
        Membership = new Membership(cluster, coordinator, options, Polls, OnMembershipChanged);
        OffsetCommitter? committer = null;
        Replay? replay = null;
        Func<IReadOnlyCollection<TopicPartition>, CancellationToken, Task<OffsetCommitter.Found>>? findOffsets = null;
        if (coordinator is not null)
        {
            committer = new OffsetCommitter(cluster, coordinator, options, Membership.GetGenerationForCommit);
            findOffsets = committer.FetchOffsetsAsync;
            if (options.ReplayFrom is { } from)
            {
                replay = new Replay(cluster, committer, options, from);
                findOffsets = replay.FindStartOffsetsAsync;
            }
        }

        Fetcher = new Fetcher(cluster, options, _lane, findOffsets, WakeReader);
        Commits = new ConsumerCommits(cluster, options, Fetcher, Membership, committer, replay, _logger);
        Rebalancer = new Rebalancer(cluster, options, Fetcher, Membership, Commits, RequestStep, _closing.Token);
        ClientTelemetry.TrackConsumerLag(Fetcher, cluster.Options.ClientId, group);

        var interval = MaxStepInterval;
        if (Commits.IsAutoCommitEnabled && options.AutoCommitInterval < MaxStepInterval)
        {
            interval = options.AutoCommitInterval;
        }

        _timer = cluster.Options.Time.CreateTimer(_ => OnTimerTick(), null, interval, interval);
    }

    public Fetcher Fetcher { get; }

    public Membership Membership { get; }

    public ConsumerCommits Commits { get; }

    public Rebalancer Rebalancer { get; }

    public PollTracker Polls { get; } = new();

    public bool NeedsStep => _needsStep;

    /// <summary>
    /// Whether the consumer is being disposed. Callbacks may still commit, but no more records are returned.
    /// </summary>
    public bool IsClosing => _isDisposed;

    /// <summary>
    /// Returns why the consumer is stalled even though it throws no error: a missing topic, or a rebalance or failing
    /// fetch that has lasted longer than <see cref="ConsumerOptions.MaxPollInterval"/>. Null if it is not stalled.
    /// </summary>
    public string? FindStallReason()
    {
        bool IsMissing(string topic) =>
            _cluster.View.Problems.GetValueOrDefault(topic) == ErrorCode.UnknownTopicOrPartition;
        bool IsOverdue(long since) =>
            since != Rebalancer.Never && _cluster.Options.Time.GetElapsedTime(since) > _options.MaxPollInterval;

        if (Rebalancer.Subscription?.Topics.FirstOrDefault(IsMissing) is { } missing)
        {
            return $"The topic '{missing}' does not exist.";
        }

        if (IsOverdue(Rebalancer.RebalancingSince))
        {
            return "It waits for a rebalance of its group to end.";
        }

        var failing = Fetcher.Positions.FirstOrDefault(
            position => !position.IsPaused && IsOverdue(position.FailingSince));
        return failing is null ? null : $"{failing.Partition} cannot be fetched.";
    }

    public void ThrowIfDisposed()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, typeof(Consumer<,>));
        ObjectDisposedException.ThrowIf(_cluster.Closing.IsCancellationRequested, typeof(MilenaClient));
    }

    /// <exception cref="InvalidOperationException">This consumer has a subscription.</exception>
    public void ThrowIfSubscribed()
    {
        ThrowIfDisposed();
        if (Rebalancer.Subscription is not null)
        {
            throw new InvalidOperationException(
                "This consumer has a subscription, which assigns its partitions. Unsubscribe first.");
        }
    }

    /// <summary>Replaces the subscription. The change takes effect in the next step.</summary>
    public void Subscribe(SubscriptionState subscription)
    {
        ThrowIfDisposed();
        if (Rebalancer.Subscription is null && Fetcher.Positions.Count > 0)
        {
            throw new InvalidOperationException(
                "This consumer reads partitions that were assigned by hand. Unsubscribe first.");
        }

        Rebalancer.Subscription = subscription;
        RequestStep();
    }

    public void Rejoin()
    {
        Membership.Member?.Rejoin();
        RequestStep();
    }

    /// <summary>Waits until there are records, or a step to do.</summary>
    public async Task WaitAsync(CancellationToken cancellation)
    {
        Polls.IsWaiting = true;
        try
        {
            await _readerSignal.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            Polls.IsWaiting = false;
        }
    }

    /// <summary>Wakes the reader, so that it checks for records and due steps.</summary>
    public void WakeReader()
    {
        // One signal is enough, because the reader checks everything.
        if (_readerSignal.CurrentCount == 0)
        {
            _readerSignal.Release();
        }
    }

    /// <summary>Starts a step unless one is running, and waits for it.</summary>
    /// <param name="cancellation">Cancels only the wait. The next caller receives the result of the step.</param>
    public async Task StepAsync(CancellationToken cancellation)
    {
        Task step;
        lock (_stepLock)
        {
            if (_step is null)
            {
                // Clear the flag first, so that an event during the step causes another step.
                _needsStep = false;
                _steppedAt = _cluster.Options.Time.GetTimestamp();
                _step = Task.Run(RunStepAsync, CancellationToken.None);
            }

            step = _step;
        }

        try
        {
            await ((Task)Task.WhenAny(step).WaitAsync(cancellation)).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The step is still running. The next caller must wait for it before it reads.
            _needsStep = true;
            throw;
        }

        lock (_stepLock)
        {
            if (_step == step)
            {
                _step = null;
            }
        }

        if (!step.IsCompletedSuccessfully)
        {
            // The failed work must be tried again.
            _needsStep = true;
        }

        await step.ConfigureAwait(false);
    }

    /// <summary>
    /// Ends the subscription or manual assignment, and leaves the group. Inside a rebalance callback it does not wait,
    /// because leaving waits for the callback.
    /// </summary>
    public Task UnsubscribeAsync()
    {
        Rebalancer.Subscription = null;
        if (Rebalancer.IsInCallback)
        {
            return RunOutsideCallback(LeaveAfterCurrentStepAsync);
        }

        return LeaveAfterCurrentStepAsync();
    }

    /// <inheritdoc cref="UnsubscribeAsync" path="/summary"/>
    public ValueTask DisposeAsync()
    {
        if (_isDisposed)
        {
            return ValueTask.CompletedTask;
        }

        _isDisposed = true;
        if (Rebalancer.IsInCallback)
        {
            return new ValueTask(RunOutsideCallback(CloseAsync));
        }

        return new ValueTask(CloseAsync());
    }

    private void OnTimerTick()
    {
        CommitIfReaderIsStuck();
        RequestStep();
    }

    /// <summary>
    /// Commits the records before one that may outlast the poll interval. Once the member has left its group, it can
    /// commit nothing, and they would be repeated too.
    /// </summary>
    private void CommitIfReaderIsStuck()
    {
        lock (_stepLock)
        {
            if (_step is not null || _steppedAt is not { } steppedAt || Membership.Member is null)
            {
                return;
            }

            if (_cluster.Options.Time.GetElapsedTime(steppedAt) > _options.MaxWork / 2)
            {
                _steppedAt = null;
                Commits.StartAutoCommitIfDue();
            }
        }
    }

    private void RequestStep()
    {
        _needsStep = true;
        WakeReader();
    }

    private void OnMembershipChanged()
    {
        RequestStep();
        Fetcher.Changed.Notify();
    }

    private async Task RunStepAsync()
    {
        await Rebalancer.StepAsync().ConfigureAwait(false);
        Commits.StartAutoCommitIfDue();
    }

    /// <summary>Waits for the running step, then leaves the group in a separate step.</summary>
    private async Task LeaveAfterCurrentStepAsync()
    {
        while (true)
        {
            Task? running;
            lock (_stepLock)
            {
                running = _step;
                if (running is null or { IsCompleted: true })
                {
                    _step = Task.Run(Rebalancer.LeaveAsync, CancellationToken.None);
                    break;
                }
            }

            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await StepAsync(CancellationToken.None).ConfigureAwait(false);
    }

    private async Task CloseAsync()
    {
        await _closing.CancelAsync().ConfigureAwait(false);
        await _timer.DisposeAsync().ConfigureAwait(false);
        RequestStep();
        try
        {
            await UnsubscribeAsync().WaitAsync(_cluster.Options.RequestTimeout).ConfigureAwait(false);
        }
        catch (Exception e) when (IsFailureToLeave(e))
        {
            // The group removes this member when its session expires.
            Unfinished(_logger, Membership.Group, e.Message);
        }
        finally
        {
            Commits.Close();
            _closing.Dispose();
            await Fetcher.DisposeAsync().ConfigureAwait(false);
            await _cluster.CloseLaneAsync(_lane).ConfigureAwait(false);
        }
    }

    /// <returns>A completed task, so that the callback can return.</returns>
    private Task RunOutsideCallback(Func<Task> work)
    {
        _ = Task.Run(async () =>
        {
            Rebalancer.IsInCallback = false;
            try
            {
                await work().ConfigureAwait(false);
            }
            catch (Exception e) when (IsFailureToLeave(e))
            {
                Unfinished(_logger, Membership.Group, e.Message);
            }
        });
        return Task.CompletedTask;
    }

    private static bool IsFailureToLeave(Exception error) =>
        error is ClientException or OperationCanceledException or ObjectDisposedException
        || Errors.IsLostConnection(error);

    [LoggerMessage(Level = LogLevel.Debug, Message = "Group {Group}: this consumer could not take its leave: {Reason}")]
    private static partial void Unfinished(ILogger logger, string? group, string reason);
}
