using System.Diagnostics;
using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Keeps a consumer's partitions in line with its subscription and its group, and runs the rebalance callbacks.
/// </summary>
/// <remarks>
/// <see cref="StepAsync"/> and <see cref="LeaveAsync"/> never run concurrently. <see cref="ConsumerCore"/> calls them
/// from its housekeeping passes (steps), which run one at a time between records.
/// </remarks>
/// <param name="requestStep">Schedules another step. Called when a join has ended.</param>
internal sealed class Rebalancer(
    ClusterLink cluster,
    ConsumerOptions options,
    Fetcher fetcher,
    Membership membership,
    ConsumerCommits commits,
    Action requestStep,
    CancellationToken closing)
{
    /// <summary>A timestamp for something that has not begun.</summary>
    public const long Never = long.MaxValue;

    private readonly AsyncLocal<bool> _isInCallback = new();
    private readonly Lock _firstAssignmentLock = new();

    /// <summary>The subscription that is in effect. A step replaces it with <see cref="Subscription"/>.</summary>
    private SubscriptionState? _activeSubscription;
    private Func<TopicPartition, PartitionPosition>? _initialPositionOverride;
    private bool _hasBeenAssigned;
    private long _rebalancingSince = Never;

    /// <summary>The subscription that the application wants; null for none.</summary>
    public SubscriptionState? Subscription { get; set; }

    /// <summary>
    /// Whether the calling code runs inside a rebalance callback. A value that an async method sets is not visible in
    /// its caller.
    /// </summary>
    public bool IsInCallback
    {
        get => _isInCallback.Value;
        set => _isInCallback.Value = value;
    }

    /// <summary>The timestamp at which the current rebalance began, or <see cref="Never"/>.</summary>
    public long RebalancingSince => Volatile.Read(ref _rebalancingSince);

    private IReadOnlyCollection<TopicPartition> OwnedPartitions =>
        [.. fetcher.Positions.Select(position => position.Partition)];

    public PartitionPosition CreateInitialPosition(TopicPartition partition)
    {
        if (membership.Group is not null)
        {
            return PartitionPosition.FromGroup(partition);
        }

        return CreateResetPosition(partition, options.OffsetReset);
    }

    /// <summary>
    /// Sets where the subscription's first partitions start, overriding committed offsets and the offset reset.
    /// </summary>
    /// <returns>False if the first partitions are already assigned, or there is no subscription.</returns>
    public bool TrySetInitialPosition(Func<TopicPartition, PartitionPosition> position)
    {
        lock (_firstAssignmentLock)
        {
            if (Subscription is null || _hasBeenAssigned)
            {
                _initialPositionOverride = null;
                return false;
            }

            _initialPositionOverride = position;
            return true;
        }
    }

    public async Task StepAsync()
    {
        if (Subscription != _activeSubscription)
        {
            await SwitchSubscriptionAsync(Subscription).ConfigureAwait(false);
        }

        if (_activeSubscription is { } subscription)
        {
            subscription.RefreshIfDue();
            if (membership.Member is { } member)
            {
                await RebalanceAsync(subscription, member).ConfigureAwait(false);
            }
            else
            {
                await AssignAllPartitionsAsync(subscription).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Revokes all partitions, also those that were assigned manually, and leaves the group.</summary>
    public async Task LeaveAsync()
    {
        var subscription = _activeSubscription;
        var member = membership.Member;
        _activeSubscription = null;
        membership.LimitJoinWait();
        try
        {
            if (subscription is not null && member is { IsLost: true })
            {
                await ReleaseLostPartitionsAsync(subscription).ConfigureAwait(false);
            }
            else if (subscription is not null)
            {
                await RevokePartitionsAsync(subscription, OwnedPartitions).ConfigureAwait(false);
            }
            else if (commits.IsAutoCommitEnabled)
            {
                await commits.CommitFinalAsync(OwnedPartitions).ConfigureAwait(false);
            }
        }
        finally
        {
            membership.ClearMember();
            lock (_firstAssignmentLock)
            {
                fetcher.Drop(OwnedPartitions);
                _initialPositionOverride = null;
                _hasBeenAssigned = false;
            }

            if (member is not null)
            {
                using var limit = CancellationTokenSource.CreateLinkedTokenSource(cluster.Closing, options.GivenUp);
                await member.LeaveAsync(limit.Token).ConfigureAwait(false);
            }
        }
    }

    private async Task SwitchSubscriptionAsync(SubscriptionState? subscription)
    {
        if (subscription is null)
        {
            await LeaveAsync().ConfigureAwait(false);
            return;
        }

        await subscription.LoadMetadataAsync(closing).ConfigureAwait(false);
        _activeSubscription = subscription;
        membership.EnsureMember();
    }

    /// <summary>Without a group, this consumer reads every partition there is.</summary>
    private async Task AssignAllPartitionsAsync(SubscriptionState subscription)
    {
        var owned = OwnedPartitions;
        var added = subscription.Partitions.Except(owned).ToList();
        var unsubscribed = owned.Except(subscription.Partitions)
            .Where(partition => !subscription.Topics.Contains(partition.Topic))
            .ToList();
        if (unsubscribed.Count > 0)
        {
            fetcher.Drop(unsubscribed);
        }

        if (added.Count > 0)
        {
            // Read partitions that were added to a known topic from their start: all their records are new, and none
            // may be skipped.
            var knownTopics = owned.Select(partition => partition.Topic).ToHashSet();
            AssignPartitions(added, partition =>
            {
                var reset = knownTopics.Contains(partition.Topic) ? OffsetReset.Earliest : options.OffsetReset;
                return CreateResetPosition(partition, reset);
            });
            await InvokeCallbackAsync(subscription.Callbacks.Assigned, added).ConfigureAwait(false);
        }
    }

    /// <summary>Applies the result of a join that has ended, and starts the next join if one is needed.</summary>
    private async Task RebalanceAsync(SubscriptionState subscription, IGroupMember member)
    {
        var completedJoin = membership.TakeCompletedJoin();
        if (completedJoin is not null)
        {
            var assignment = await completedJoin.ConfigureAwait(false);
            if (assignment is not null && !member.IsLost)
            {
                await ApplyAssignmentAsync(subscription, member, assignment).ConfigureAwait(false);
            }
        }

        if (membership.MustJoin(subscription.Topics))
        {
            Interlocked.CompareExchange(ref _rebalancingSince, cluster.Options.Time.GetTimestamp(), Never);
            await RevokeBeforeJoinAsync(subscription, member).ConfigureAwait(false);
            _ = RequestStepAfterAsync(membership.StartJoin(subscription.Topics, OwnedPartitions));
        }
    }

    /// <summary>Revokes the partitions that the member must not read during the rebalance.</summary>
    private Task RevokeBeforeJoinAsync(SubscriptionState subscription, IGroupMember member)
    {
        if (member.IsLost)
        {
            return ReleaseLostPartitionsAsync(subscription);
        }

        if (!member.IsCooperative)
        {
            return RevokePartitionsAsync(subscription, OwnedPartitions);
        }

        var unsubscribed = OwnedPartitions.Where(partition => !subscription.Topics.Contains(partition.Topic));
        return RevokePartitionsAsync(subscription, [.. unsubscribed]);
    }

    private async Task RequestStepAfterAsync(Task join)
    {
        await join.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        requestStep();
    }

    private async Task ApplyAssignmentAsync(
        SubscriptionState subscription, IGroupMember member, IReadOnlyCollection<TopicPartition> assignment)
    {
        var owned = OwnedPartitions;
        var revoked = owned.Except(assignment).ToList();
        var added = assignment.Except(owned).ToList();
        // Continue even if the callback fails: the coordinator waits for this member before it gives the revoked
        // partitions to another member.
        var revoking = RevokePartitionsAsync(subscription, revoked);
        await revoking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        AssignPartitions(added, CreateInitialPosition);
        Volatile.Write(ref _rebalancingSince, Never);
        member.Applied(OwnedPartitions, hasGivenUp: revoked.Count > 0);
        await InvokeCallbackAsync(subscription.Callbacks.Assigned, added).ConfigureAwait(false);
        if (subscription.Callbacks.Shared is { } onRebalanced)
        {
            IsInCallback = true;
            await onRebalanced().ConfigureAwait(false);
        }

        fetcher.Changed.Notify();
        await revoking.ConfigureAwait(false);
    }

    private void AssignPartitions(
        IReadOnlyCollection<TopicPartition> partitions, Func<TopicPartition, PartitionPosition> createPosition)
    {
        lock (_firstAssignmentLock)
        {
            fetcher.SetPositions([.. partitions.Select(_initialPositionOverride ?? createPosition)]);
            _initialPositionOverride = null;
            _hasBeenAssigned = true;
        }
    }

    private async Task RevokePartitionsAsync(
        SubscriptionState subscription, IReadOnlyCollection<TopicPartition> partitions)
    {
        if (partitions.Count == 0)
        {
            return;
        }

        if (options.Work is { } work)
        {
            await work.FinishAsync(partitions, areLost: false).ConfigureAwait(false);
        }

        // Workers cannot commit their own progress, so commit it here even if auto-commit is disabled.
        if (commits.IsAutoCommitEnabled || options.Work is not null)
        {
            await commits.CommitFinalAsync(partitions).ConfigureAwait(false);
        }

        await NotifyAndDropPartitionsAsync(subscription.Callbacks.Revoked, partitions).ConfigureAwait(false);
    }

    private async Task ReleaseLostPartitionsAsync(SubscriptionState subscription)
    {
        var owned = OwnedPartitions;
        if (options.Work is { } work)
        {
            await work.FinishAsync(owned, areLost: true).ConfigureAwait(false);
        }

        await NotifyAndDropPartitionsAsync(subscription.Callbacks.Lost ?? subscription.Callbacks.Revoked, owned)
            .ConfigureAwait(false);
    }

    /// <summary>Runs the callback, and drops the partitions even if it fails.</summary>
    private async Task NotifyAndDropPartitionsAsync(
        Func<IReadOnlyCollection<TopicPartition>, Task>? callback, IReadOnlyCollection<TopicPartition> partitions)
    {
        var since = Stopwatch.GetTimestamp();
        try
        {
            await InvokeCallbackAsync(callback, partitions).ConfigureAwait(false);
        }
        finally
        {
            commits.OnRevoked(partitions, since);
            fetcher.Drop(partitions);
            options.Work?.Forget(partitions);
        }
    }

    private async Task InvokeCallbackAsync(
        Func<IReadOnlyCollection<TopicPartition>, Task>? callback, IReadOnlyCollection<TopicPartition> partitions)
    {
        if (callback is not null && partitions.Count > 0)
        {
            IsInCallback = true;
            await callback(partitions).ConfigureAwait(false);
        }
    }

    private PartitionPosition CreateResetPosition(TopicPartition partition, OffsetReset reset)
    {
        if (reset.GetLookupTimestamp(cluster.Options.Time.GetUtcNow()) is { } timestamp)
        {
            return PartitionPosition.At(partition, timestamp);
        }

        return PartitionPosition.FromGroup(partition);
    }
}
