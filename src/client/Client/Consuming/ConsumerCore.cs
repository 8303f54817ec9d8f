using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Client;

/// <summary>What a consumer does besides reading records: it follows its subscription, takes part in rebalances, and commits.</summary>
/// <remarks>
/// The reader calls <see cref="StepAsync"/> between two records if <see cref="NeedsStep"/> is set, which background tasks and a timer do. Partitions
/// are assigned and revoked only in a step, so the application never gets a record of a revoked partition. A step continues if its caller cancels the
/// wait, and the next caller waits for the same step.
/// </remarks>
internal sealed partial class ConsumerCore : IAsyncDisposable
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(1);

    private readonly AsyncLocal<bool> _isInCallback = new();
    private readonly ClusterLink _cluster;
    private readonly ConsumerOptions _options;
    private readonly string? _group;
    private readonly int _lane;
    private readonly CoordinatorConnection? _coordinator;
    private readonly OffsetCommitter? _offsets;
    private readonly Replay? _replay;
    private readonly Lock _stepping = new();
    private readonly Lock _beginning = new();
    private readonly SemaphoreSlim _committing = new(1);
    private readonly SemaphoreSlim _news = new(0);
    private readonly CancellationTokenSource _closing;
    private readonly ITimer _timer;
    private readonly ILogger _logger;
    private SubscriptionState? _subscription;
    private SubscriptionState? _followed;
    private IGroupMember? _member;
    private Func<TopicPartition, PartitionPosition>? _beginAt;
    private bool _hasBegun;
    private IReadOnlyCollection<string> _joinedTopics = [];
    private volatile Task<IReadOnlyCollection<TopicPartition>?>? _joining;
    private Task? _step;
    private Task _automatic = Task.CompletedTask;
    private long _committedAt;
    private volatile bool _needsStep = true;
    private volatile bool _isDisposed;
    private volatile bool _isClosed;

    public ConsumerCore(ClusterLink cluster, string? group, ConsumerOptions options)
    {
        (_cluster, _group, _options) = (cluster, group, options);
        _logger = cluster.Options.Logs.CreateLogger("Milena.Client.Consumer");
        _lane = cluster.OpenLane();
        _closing = CancellationTokenSource.CreateLinkedTokenSource(cluster.Closing);
        if (group is not null)
        {
            _coordinator = new CoordinatorConnection(cluster, group, _lane);
            _offsets = new OffsetCommitter(cluster, _coordinator, options, () => Committer);
            _replay = options.ReplayFrom is { } from ? new Replay(cluster, _offsets, options, from) : null;
        }

        Fetcher = new Fetcher(
            cluster, options, _lane, _replay is not null ? _replay.FindAsync : _offsets is null ? null : _offsets.FindAsync, Tell);
        ClientTelemetry.Watch(Fetcher, cluster.Options.ClientId, group);
        _committedAt = cluster.Options.Time.GetTimestamp();
        var every = IsAutomatic && options.AutoCommitInterval < LookEvery ? options.AutoCommitInterval : LookEvery;
        _timer = cluster.Options.Time.CreateTimer(_ => Wake(), null, every, every);
    }

    public Fetcher Fetcher { get; }

    public ReaderPulse Pulse { get; } = new();

    public bool NeedsStep => _needsStep;

    /// <summary>Whether the consumer is being disposed. Callbacks may still commit, but no more records are returned.</summary>
    public bool IsClosing => _isDisposed;

    /// <summary>This consumer's identity in its group. A member that was removed from the group reports a generation that no group has.</summary>
    /// <remarks>
    /// With generation -1, the group would accept the transaction's offsets unchecked, even for partitions that other members now read.
    /// </remarks>
    public ConsumerGroupMetadata? Metadata
    {
        get
        {
            var member = _member;
            var place = member?.Place ?? GroupPlace.None;
            return _group is null
                ? null
                : new(_group, member is not null && place.Generation < 0 ? int.MaxValue : place.Generation, place.MemberId, _options.InstanceId);
        }
    }

    /// <summary>The member in whose name offsets are committed. A consumer that assigns its partitions itself has none.</summary>
    /// <exception cref="CommitFailedException">
    /// The member was removed from the group. An empty group would still accept its offsets, although later members may have committed higher ones.
    /// </exception>
    private GroupPlace Committer => _member is not { } member ? GroupPlace.None
        : member.Place is { Generation: >= 0 } place ? place
        : throw new CommitFailedException(
            ErrorCode.UnknownMemberId, $"Offsets of the group '{_group}' are not committed, because this consumer has lost its place in it.");

    private bool IsAutomatic => _offsets is not null && _options.AutoCommitInterval > TimeSpan.Zero;

    private IReadOnlyCollection<TopicPartition> Held => [.. Fetcher.Positions.Select(position => position.Partition)];

    /// <summary>Waits until there are records, or a step to do.</summary>
    public async Task WaitAsync(CancellationToken cancellation)
    {
        Pulse.IsWaiting = true;
        try
        {
            await _news.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            Pulse.IsWaiting = false;
        }
    }

    public void ThrowIfDisposed()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, typeof(Consumer<,>));
        ObjectDisposedException.ThrowIf(_cluster.Closing.IsCancellationRequested, typeof(MilenaClient));
    }

    /// <summary>Follows another subscription from the next step on; null for none.</summary>
    public void Subscribe(SubscriptionState? subscription)
    {
        ThrowIfDisposed();
        if (subscription is not null && _subscription is null && Fetcher.Positions.Count > 0)
        {
            throw new InvalidOperationException("This consumer reads partitions that were assigned by hand. Unsubscribe first.");
        }

        _subscription = subscription;
        Wake();
    }

    public void Rejoin()
    {
        _member?.Rejoin();
        Wake();
    }

    /// <exception cref="InvalidOperationException">This consumer has a subscription.</exception>
    public void ThrowIfSubscribed()
    {
        ThrowIfDisposed();
        if (_subscription is not null)
        {
            throw new InvalidOperationException("This consumer has a subscription, which assigns its partitions. Unsubscribe first.");
        }
    }

    public PartitionPosition NewPosition(TopicPartition partition) =>
        _offsets is not null ? PartitionPosition.FromGroup(partition) : At(partition, _options.OffsetReset);

    /// <summary>Sets where the subscription's first partitions start, overriding committed offsets and the offset reset.</summary>
    /// <returns>False if the first partitions are already assigned, or there is no subscription.</returns>
    public bool TryBeginAt(Func<TopicPartition, PartitionPosition> position)
    {
        lock (_beginning)
        {
            _beginAt = _subscription is null || _hasBegun ? null : position;
            return _beginAt is not null;
        }
    }

    /// <summary>Does what is due between two records.</summary>
    /// <param name="cancellation">Cancels only the wait. The next caller receives the result of the step.</param>
    public async Task StepAsync(CancellationToken cancellation)
    {
        Task step;
        lock (_stepping)
        {
            if (_step is null)
            {
                // Clear the flag first, so that an event during the step causes another step.
                _needsStep = false;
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

        lock (_stepping)
        {
            _step = _step == step ? null : _step;
        }

        if (!step.IsCompletedSuccessfully)
        {
            // The failed work must be tried again.
            _needsStep = true;
        }

        await step.ConfigureAwait(false);
    }

    /// <exception cref="CommitFailedException">This member was removed from the group, or has lost a partition.</exception>
    public async Task CommitAsync(
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets, CancellationToken cancellation, bool hasPatience = true)
    {
        if (_offsets is null)
        {
            throw new InvalidOperationException("A consumer without a group has nowhere to commit to.");
        }

        ObjectDisposedException.ThrowIf(_isClosed, typeof(Consumer<,>));
        if (offsets.Count == 0)
        {
            return;
        }

        var readFrom = TopicIdsOf(offsets.Keys);
        await _committing.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            ThrowIfNotHeld(offsets.Keys);
            var (wasJoining, generation) = (_joining is not null, Metadata!.Generation);
            Dictionary<TopicPartition, CommittedOffset> committed;
            try
            {
                committed = await _offsets.CommitAsync(offsets, readFrom, hasPatience, cancellation).ConfigureAwait(false);
            }
            catch (CommitFailedException) when (hasPatience && (wasJoining || _joining is not null || Metadata!.Generation != generation))
            {
                // The generation changed during the request. After the join, this member may commit the partitions that it still owns.
                await AwaitJoinAsync(cancellation).ConfigureAwait(false);
                ThrowIfNotHeld(offsets.Keys);
                committed = await _offsets.CommitAsync(offsets, readFrom, hasPatience, cancellation).ConfigureAwait(false);
            }

            foreach (var (partition, offset) in committed)
            {
                if (Fetcher.Find(partition) is { } position)
                {
                    position.CommittedOffset = offset.Offset;
                }
            }
        }
        finally
        {
            _committing.Release();
        }
    }

    public async Task<Dictionary<TopicPartition, CommittedOffset>> CommittedAsync(
        IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancellation)
    {
        var offsets = _offsets ?? throw new InvalidOperationException("A consumer without a group has committed nothing.");
        return (await offsets.FindAsync(partitions, cancellation).ConfigureAwait(false)).Offsets;
    }

    /// <summary>
    /// Ends the subscription or manual assignment, and leaves the group. Inside a rebalance callback it does not wait, because leaving
    /// waits for the callback.
    /// </summary>
    public Task UnsubscribeAsync()
    {
        _subscription = null;
        return _isInCallback.Value ? AfterCallback(LeaveGroupAsync) : LeaveGroupAsync();
    }

    /// <inheritdoc cref="UnsubscribeAsync" path="/summary"/>
    public ValueTask DisposeAsync()
    {
        if (_isDisposed)
        {
            return ValueTask.CompletedTask;
        }

        _isDisposed = true;
        return new ValueTask(_isInCallback.Value ? AfterCallback(CloseAsync) : CloseAsync());
    }

    private Task AfterCallback(Func<Task> rest)
    {
        _ = Task.Run(async () =>
        {
            _isInCallback.Value = false;
            try
            {
                await rest().ConfigureAwait(false);
            }
            catch (Exception e) when (e is ClientException or OperationCanceledException or ObjectDisposedException || Errors.IsLostConnection(e))
            {
                Unfinished(_logger, _group, e.Message);
            }
        });
        return Task.CompletedTask;
    }

    private async Task LeaveGroupAsync()
    {
        while (true)
        {
            Task? before;
            lock (_stepping)
            {
                before = _step;
                if (before is null or { IsCompleted: true })
                {
                    _step = Task.Run(LeaveAsync, CancellationToken.None);
                    break;
                }
            }

            await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await StepAsync(CancellationToken.None).ConfigureAwait(false);
    }

    private async Task CloseAsync()
    {
        await _closing.CancelAsync().ConfigureAwait(false);
        await _timer.DisposeAsync().ConfigureAwait(false);
        Wake();
        try
        {
            await UnsubscribeAsync().WaitAsync(_cluster.Options.RequestTimeout).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException or ObjectDisposedException || Errors.IsLostConnection(e))
        {
            // The group removes this member when its session expires.
            Unfinished(_logger, _group, e.Message);
        }
        finally
        {
            _isClosed = true;
            _closing.Dispose();
            await Fetcher.DisposeAsync().ConfigureAwait(false);
            await _cluster.CloseLaneAsync(_lane).ConfigureAwait(false);
        }
    }

    private PartitionPosition At(TopicPartition partition, OffsetReset reset) =>
        reset.TimestampAt(_cluster.Options.Time.GetUtcNow()) is { } timestamp
            ? PartitionPosition.At(partition, timestamp)
            : PartitionPosition.FromGroup(partition);

    /// <summary>Wakes the reader, so that it checks for records and due steps.</summary>
    public void Tell()
    {
        // One signal is enough, because the reader checks everything.
        if (_news.CurrentCount == 0)
        {
            _news.Release();
        }
    }

    private void Wake()
    {
        _needsStep = true;
        Tell();
    }

    private void MemberChanged()
    {
        Wake();
        Fetcher.Changed.Notify();
    }

    private async Task RunStepAsync()
    {
        if (_subscription != _followed)
        {
            await FollowAsync(_subscription).ConfigureAwait(false);
        }

        if (_followed is { } followed)
        {
            followed.Look();
            await (_member is null ? TakeAllAsync(followed) : ShareAsync(followed, _member)).ConfigureAwait(false);
        }

        if (IsAutomatic && _automatic.IsCompleted && _cluster.Options.Time.GetElapsedTime(_committedAt) >= _options.AutoCommitInterval)
        {
            _automatic = CommitProcessedAsync(Fetcher.Positions, hasPatience: false);
        }
    }

    private async Task FollowAsync(SubscriptionState? subscription)
    {
        if (subscription is null)
        {
            await LeaveAsync().ConfigureAwait(false);
            return;
        }

        await subscription.FindAsync(_closing.Token).ConfigureAwait(false);
        _followed = subscription;
        _member ??= _coordinator is null ? null
            : _options.GroupProtocol == GroupProtocol.Consumer ? new ConsumerGroupMember(_cluster, _coordinator, _options, Pulse, MemberChanged)
            : new GroupMember(_cluster, _coordinator, _options, Pulse, MemberChanged);
    }

    /// <summary>Without a group, this consumer reads every partition there is.</summary>
    private async Task TakeAllAsync(SubscriptionState subscription)
    {
        var (held, all) = (Held, subscription.Partitions.ToHashSet());
        // Read partitions that were added to a known topic from their start: all their records are new, and none may be skipped.
        var known = held.Select(partition => partition.Topic).ToHashSet();
        var added = all.Except(held).ToList();
        if (held.Except(subscription.Partitions).Where(partition => !subscription.Topics.Contains(partition.Topic)).ToList() is { Count: > 0 } gone)
        {
            Fetcher.Drop(gone);
        }

        if (added.Count > 0)
        {
            Begin(added, partition => At(partition, known.Contains(partition.Topic) ? OffsetReset.Earliest : _options.OffsetReset));
            await CallAsync(subscription.Callbacks.Assigned, added).ConfigureAwait(false);
        }
    }

    private async Task ShareAsync(SubscriptionState subscription, IGroupMember member)
    {
        if (_joining is { IsCompleted: true } joined)
        {
            _joining = null;
            if (await joined.ConfigureAwait(false) is { } share && !member.IsLost)
            {
                await ApplyAsync(subscription, member, share).ConfigureAwait(false);
            }
        }

        if (_joining is null && (member.MustJoin || !_joinedTopics.SequenceEqual(subscription.Topics)))
        {
            Interlocked.CompareExchange(ref _rebalancingSince, _cluster.Options.Time.GetTimestamp(), Never);
            await PrepareAsync(subscription, member).ConfigureAwait(false);
            _joinedTopics = subscription.Topics;
            // Known before its request leaves, because a commit on another thread may be refused for it at once.
            var join = new TaskCompletionSource<Task<IReadOnlyCollection<TopicPartition>?>>();
            _joining = join.Task.Unwrap();
            join.SetResult(member.JoinAsync(_joinedTopics, Held));
            _ = WakeAfterAsync(_joining);
        }
    }

    /// <summary>Revokes the partitions that the member must not read during the rebalance.</summary>
    private Task PrepareAsync(SubscriptionState subscription, IGroupMember member)
    {
        if (member.IsLost)
        {
            return LoseAsync(subscription);
        }

        var leaving = member.IsCooperative ? [.. Held.Where(partition => !subscription.Topics.Contains(partition.Topic))] : Held;
        return RevokeAsync(subscription, leaving);
    }

    private async Task ApplyAsync(SubscriptionState subscription, IGroupMember member, IReadOnlyCollection<TopicPartition> share)
    {
        var held = Held;
        var revoked = held.Except(share).ToList();
        var added = share.Except(held).ToList();
        // Continue even if the callback fails: the coordinator waits for this member before it gives the revoked partitions to another member.
        var revoking = RevokeAsync(subscription, revoked);
        await revoking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Begin(added, NewPosition);
        Volatile.Write(ref _rebalancingSince, Never);
        member.Applied(Held, hasGivenUp: revoked.Count > 0);
        await CallAsync(subscription.Callbacks.Assigned, added).ConfigureAwait(false);
        if (subscription.Callbacks.Shared is { } shared)
        {
            _isInCallback.Value = true;
            await shared().ConfigureAwait(false);
        }

        Fetcher.Changed.Notify();
        await revoking.ConfigureAwait(false);
    }

    private void Begin(IReadOnlyCollection<TopicPartition> added, Func<TopicPartition, PartitionPosition> position)
    {
        lock (_beginning)
        {
            Fetcher.Set([.. added.Select(_beginAt ?? position)]);
            (_beginAt, _hasBegun) = (null, true);
        }
    }

    private async Task RevokeAsync(SubscriptionState subscription, IReadOnlyCollection<TopicPartition> partitions)
    {
        if (partitions.Count == 0)
        {
            return;
        }

        await (_options.Work?.FinishAsync(partitions, areLost: false) ?? Task.CompletedTask).ConfigureAwait(false);
        // Only the consumer can commit for workers, so it does here even without an interval.
        if (IsAutomatic || _options.Work is not null)
        {
            await _automatic.ConfigureAwait(false);
            await CommitProcessedAsync([.. partitions.Select(Fetcher.Find).OfType<PartitionPosition>()], hasPatience: true).ConfigureAwait(false);
        }

        await GiveUpAsync(subscription.Callbacks.Revoked, partitions).ConfigureAwait(false);
    }

    private async Task LoseAsync(SubscriptionState subscription)
    {
        var held = Held;
        await (_options.Work?.FinishAsync(held, areLost: true) ?? Task.CompletedTask).ConfigureAwait(false);
        await GiveUpAsync(subscription.Callbacks.Lost ?? subscription.Callbacks.Revoked, held).ConfigureAwait(false);
    }

    private async Task CallAsync(Func<IReadOnlyCollection<TopicPartition>, Task>? callback, IReadOnlyCollection<TopicPartition> partitions)
    {
        if (callback is not null && partitions.Count > 0)
        {
            // An AsyncLocal that is set here is visible in the callback, but not in the caller.
            _isInCallback.Value = true;
            await callback(partitions).ConfigureAwait(false);
        }
    }

    private async Task GiveUpAsync(Func<IReadOnlyCollection<TopicPartition>, Task>? callback, IReadOnlyCollection<TopicPartition> partitions)
    {
        var since = Stopwatch.GetTimestamp();
        try
        {
            await CallAsync(callback, partitions).ConfigureAwait(false);
        }
        finally
        {
            NoteGivenUp(partitions, since);
            Fetcher.Drop(partitions);
            _options.Work?.Forget(partitions);
        }
    }

    private async Task WakeAfterAsync(Task task)
    {
        await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Wake();
    }

    private async Task LeaveAsync()
    {
        var (subscription, member) = (_followed, _member);
        (_followed, _joinedTopics) = (null, []);
        // A last commit that the group refuses for a join under way waits for that join, but leaves time for the goodbye.
        _joining = _joining?.WaitAsync(_cluster.Options.RequestTimeout / 2, _options.GivenUp);
        try
        {
            if (subscription is not null)
            {
                await (member is { IsLost: true } ? LoseAsync(subscription) : RevokeAsync(subscription, Held)).ConfigureAwait(false);
            }
            else if (IsAutomatic)
            {
                await _automatic.ConfigureAwait(false);
                await CommitProcessedAsync(Fetcher.Positions, hasPatience: true).ConfigureAwait(false);
            }
        }
        finally
        {
            (_member, _joining) = (null, null);
            lock (_beginning)
            {
                Fetcher.Drop(Held);
                (_beginAt, _hasBegun) = (null, false);
            }

            if (member is not null)
            {
                using var limit = CancellationTokenSource.CreateLinkedTokenSource(_cluster.Closing, _options.GivenUp);
                await member.LeaveAsync(limit.Token).ConfigureAwait(false);
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "Group {Group}: this consumer could not take its leave: {Reason}")]
    private static partial void Unfinished(ILogger logger, string? group, string reason);
}
