using System.Collections.Immutable;
using Akka.Actor;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;
using Milena.Tier;

namespace Milena.Replication;

/// <summary>
/// A partition replica as the rest of the broker sees it. Only its actor writes the log and this state; readers need no
/// lock and do not use the mailbox.
/// </summary>
public sealed class Replica(ReplicaId id, TopicPartition topicPartition, Log log, IActorRef actor)
{
    public const int NotSealed = -1;

    private Log _log = log;
    private PublishedHistory? _history;
    private int _sealedEpoch = NotSealed;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Leadership _leadership = Leadership.None;
    private bool _waitsForDiskSpace;
    private bool _followsInIsr;
    private bool _waitsForTieredStorage;
    private int _uncleanElectionEpoch = -1;
    private bool _isActive;
    private TieredPartition? _tier;
    private KeyValuePair<int, FollowerProgress>[] _followers = [];

    public ReplicaId Id { get; } = id;
    public TopicPartition TopicPartition { get; } = topicPartition;

    /// <summary>
    /// Replaced by another log with the same records when the replica moves to another directory; the old log is closed
    /// then.
    /// </summary>
    public Log Log
    {
        get => Volatile.Read(ref _log);
        internal set => Volatile.Write(ref _log, value);
    }

    /// <summary>
    /// The actor's persistent state: the leader epochs and the log start offset. It is used for truncation, deletion
    /// and leader epoch requests.
    /// </summary>
    /// <remarks>
    /// The log also updates the journal's files directly: when a fetched batch starts an epoch, and on truncation,
    /// retention, repair or a move. Each read therefore checks whether the journal has changed since the actor
    /// published its state, and if so returns the journal's current content instead.
    /// </remarks>
    public ReplicaHistory History
    {
        get
        {
            var head = ReplicaFactJournal.GetCurrentHistory(Log);
            if (Volatile.Read(ref _history) is { } published && published.JournalHead == head)
            {
                return published.State;
            }

            return head;
        }
    }

    /// <summary>Takes <see cref="ReplicaActor"/>'s commands; <c>Tell</c> without a sender.</summary>
    public IActorRef Actor { get; } = actor;

    /// <summary>Fetches that wait for the high watermark to move.</summary>
    public FetchWaiters Waiters { get; } = new();

    /// <summary>Followers' fetches, which wait for the log's end to move.</summary>
    public FetchWaiters AppendWaiters { get; } = new();

    /// <summary>Completes when the actor has stopped. The last messages sent to it may then get no response.</summary>
    public Task Ended => _ended.Task;

    public Leadership Leadership
    {
        get => Volatile.Read(ref _leadership);
        internal set => Volatile.Write(ref _leadership, value);
    }

    /// <summary>
    /// Set before <see cref="Leadership"/> changes. Empty if no other broker has led while this replica ran.
    /// </summary>
    internal ImmutableArray<FormerLeader> FormerLeaders { get; set; } = [];

    /// <summary>Whether this replica's latest role as a follower lists it in the ISR.</summary>
    internal bool FollowsInIsr
    {
        get => Volatile.Read(ref _followsInIsr);
        set => Volatile.Write(ref _followsInIsr, value);
    }

    /// <summary>
    /// The position from which an empty log without epochs fetches, if it starts above its leader's and may be elected.
    /// Moving its end back would give old offsets to new records. The position has an assumed last epoch, because the
    /// leader ignores progress above its log start unless the fetch has one.
    /// </summary>
    internal FetchPosition? KeptPosition
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// True while this follower copies nothing because its disk is short of space. Consumers that have read all its
    /// records must not wait here, because no more will come.
    /// </summary>
    public bool WaitsForDiskSpace
    {
        get => Volatile.Read(ref _waitsForDiskSpace);
        internal set
        {
            Volatile.Write(ref _waitsForDiskSpace, value);
            if (value)
            {
                Waiters.Wake();
            }
        }
    }

    /// <summary>
    /// True while this broker should lead but has no records, perhaps because its disk was replaced. It waits to learn
    /// from tiered storage at which offset the partition continues.
    /// </summary>
    internal bool WaitsForTieredStorage
    {
        get => Volatile.Read(ref _waitsForTieredStorage);
        set => Volatile.Write(ref _waitsForTieredStorage, value);
    }

    /// <summary>The last epoch in which this replica won an unclean election as a running follower; or -1.</summary>
    internal int UncleanElectionEpoch
    {
        get => Volatile.Read(ref _uncleanElectionEpoch);
        set => Volatile.Write(ref _uncleanElectionEpoch, value);
    }

    /// <summary>
    /// The <see cref="MirrorRole.Epoch"/> in which the partition was sealed, or <see cref="NotSealed"/>. Sealed means
    /// that this leader accepts no more records and all in-sync replicas have reached its log end.
    /// </summary>
    public int SealedEpoch
    {
        get => Volatile.Read(ref _sealedEpoch);
        internal set => Volatile.Write(ref _sealedEpoch, value);
    }

    /// <summary>
    /// Consumers may read below this offset. It never decreases while this broker leads. On a follower it is the
    /// leader's high watermark, limited to the follower's log end offset.
    /// </summary>
    public long HighWatermark => Log.HighWatermark;

    /// <summary>
    /// Read-committed consumers may read below this offset: the high watermark, or the first record of the earliest
    /// open transaction.
    /// </summary>
    public long LastStableOffset => Log.LastStableOffset(HighWatermark);

    /// <summary>
    /// What the leader has copied to tiered storage; null if this broker does not lead, or has not listed the store
    /// yet.
    /// </summary>
    public TieredPartition? Tier
    {
        get
        {
            var tier = Volatile.Read(ref _tier);
            return tier is not null && IsLeaderInEpoch(tier.LeaderEpoch) ? tier : null;
        }
        internal set => Volatile.Write(ref _tier, value);
    }

    /// <summary>
    /// The first offset that consumers may read, here or in the tiered storage; -1 where that is not known yet.
    /// </summary>
    public long StartOffset
    {
        get
        {
            if (!Log.Settings.RemoteStorageEnable)
            {
                return Log.LogStartOffset;
            }

            return Tier?.StartOffset(Log.LogStartOffset) ?? -1;
        }
    }

    /// <summary>
    /// Retention may delete local records below this offset. With tiered storage, followers delete only what their
    /// leader has deleted.
    /// </summary>
    internal long DeletableEndOffset
    {
        get
        {
            if (!Log.Settings.RemoteStorageEnable)
            {
                return HighWatermark;
            }

            var highWatermark = HighWatermark;
            var tierLimit = Tier is { IsStale: false } tier ? tier.GetDeletableEndOffset(Log) : 0;
            return Math.Min(highWatermark, tierLimit);
        }
    }

    /// <summary>
    /// Raises the high watermark, and wakes the consumers that wait for records. A lower value is ignored.
    /// </summary>
    internal void AdvanceHighWatermark(long highWatermark)
    {
        if (highWatermark > HighWatermark)
        {
            Log.OnHighWatermark(highWatermark);
            Waiters.Wake();
        }
    }

    /// <summary>Publishes what the leader knows of each follower; empty while this broker does not lead.</summary>
    internal void PublishFollowers(KeyValuePair<int, FollowerProgress>[] followers) =>
        Volatile.Write(ref _followers, followers);

    /// <param name="journalHead">What the journal held when the state was computed.</param>
    internal void PublishHistory(ReplicaHistory state, ReplicaHistory journalHead) =>
        Volatile.Write(ref _history, new PublishedHistory(state, journalHead));

    /// <summary>
    /// Where a leader epoch, or the largest known epoch below it, ends in this replica (KIP-101, KIP-279).
    /// </summary>
    public EpochEnd EndOffsetForEpoch(int epoch)
    {
        // Read the log end offset first. If read after the history, it could belong to an epoch that the history lacks.
        var logEndOffset = Log.LogEndOffset;
        return History.Epochs.EndOf(epoch, logEndOffset);
    }

    /// <returns><see cref="KeptPosition"/> if it stands for this position of a log without epochs; else null.</returns>
    internal FetchPosition? FindKeptPosition(FetchPosition position)
    {
        var kept = KeptPosition;
        var isSameEnd = kept?.LeaderEpoch == position.LeaderEpoch && kept.Offset == position.Offset;
        return isSameEnd && History.Epochs.Latest is null ? kept : null;
    }

    /// <summary>Sets whether <see cref="ActiveReplicas"/> holds this replica, and returns the former value.</summary>
    internal bool ExchangeActive(bool isActive) => Interlocked.Exchange(ref _isActive, isActive);

    internal void End() => _ended.TrySetResult();

    /// <summary>A follower's log end offset; -1 if it is unknown or this replica is not the leader.</summary>
    public long FollowerEnd(int brokerId)
    {
        foreach (var (id, progress) in Volatile.Read(ref _followers))
        {
            if (id == brokerId)
            {
                return progress.LogEndOffset;
            }
        }

        return FollowerProgress.Unknown;
    }

    /// <summary>
    /// The lowest log end offset of the followers that have fetched since the given time; <c>long.MaxValue</c> if there
    /// are none.
    /// </summary>
    internal long SlowestFollowerEnd(long sinceMs) => Volatile.Read(ref _followers)
        .Where(follower => follower.Value.LogEndOffset >= 0 && follower.Value.LastFetchMs >= sinceMs)
        .Select(follower => follower.Value.LogEndOffset).DefaultIfEmpty(long.MaxValue).Min();

    /// <summary>
    /// The lowest log start offset of the partition's replicas, as far as this leader knows; -1 while a replica has not
    /// reported it.
    /// </summary>
    /// <param name="counts">
    /// Whether a broker's replica counts. A broker that is down reports nothing, and should be left out.
    /// </param>
    public long LowWatermark(Func<int, bool> counts)
    {
        var lowest = Log.LogStartOffset;
        foreach (var (id, progress) in Volatile.Read(ref _followers))
        {
            if (counts(id))
            {
                lowest = Math.Min(lowest, progress.LogStartOffset);
            }
        }

        return lowest;
    }

    /// <summary>
    /// Completes with true when everything below an offset is committed, or with false when this broker no longer leads
    /// in that epoch.
    /// </summary>
    public Task<bool> WhenCommittedAsync(long offset, int leaderEpoch) =>
        WaitWhileLeadingAsync(() => HighWatermark >= offset, leaderEpoch, CancellationToken.None);

    /// <summary>
    /// Completes with true when the replicas have deleted everything below an offset, or with false when this broker no
    /// longer leads in that epoch.
    /// </summary>
    /// <param name="counts"><inheritdoc cref="LowWatermark" path="/param[@name='counts']"/></param>
    public Task<bool> WhenDeletedAsync(
        long offset, int leaderEpoch, Func<int, bool> counts, CancellationToken cancelled) =>
        WaitWhileLeadingAsync(() => LowWatermark(counts) >= offset, leaderEpoch, cancelled);

    /// <param name="condition">The condition, checked whenever <see cref="Waiters"/> are woken.</param>
    internal async Task<bool> WaitWhileLeadingAsync(Func<bool> condition, int leaderEpoch, CancellationToken cancelled)
    {
        var wait = new FetchWait();
        Waiters.Add(wait);
        try
        {
            while (true)
            {
                wait.Rearm();
                if (!IsLeaderInEpoch(leaderEpoch))
                {
                    return false;
                }

                if (condition())
                {
                    return true;
                }

                await wait.Woken.WaitAsync(cancelled).ConfigureAwait(false);
            }
        }
        finally
        {
            Waiters.Remove(wait);
        }
    }

    /// <summary>
    /// Like <see cref="CheckLeader"/>, for a request that any replica may serve. A follower may serve it if its leader
    /// is known (KIP-392).
    /// </summary>
    public ErrorCode CheckReplica(int currentLeaderEpoch)
    {
        var error = CheckLeader(currentLeaderEpoch);
        if (error == ErrorCode.NotLeaderOrFollower && Leadership.Leader != PartitionRegistration.NoLeader)
        {
            return ErrorCode.None;
        }

        return error;
    }

    /// <summary>
    /// Whether a request that knows <paramref name="currentLeaderEpoch"/> (-1: none) may be served here (KIP-320).
    /// </summary>
    public ErrorCode CheckLeader(int currentLeaderEpoch)
    {
        var leadership = Leadership;
        if (leadership.IsOffline)
        {
            return ErrorCode.KafkaStorageError;
        }

        if (currentLeaderEpoch >= 0 && currentLeaderEpoch != leadership.Epoch)
        {
            return currentLeaderEpoch < leadership.Epoch ? ErrorCode.FencedLeaderEpoch : ErrorCode.UnknownLeaderEpoch;
        }

        return leadership.IsLeader ? ErrorCode.None : ErrorCode.NotLeaderOrFollower;
    }

    private bool IsLeaderInEpoch(int epoch) => Leadership is { IsLeader: true } leadership && leadership.Epoch == epoch;

    private sealed record PublishedHistory(ReplicaHistory State, ReplicaHistory JournalHead);
}

/// <summary>A replica's current role, and the partition's leader.</summary>
public sealed record Leadership(int Leader, int Epoch, bool IsLeader, bool IsOffline)
{
    public static Leadership None { get; } =
        new(PartitionRegistration.NoLeader, Epoch: -1, IsLeader: false, IsOffline: false);
}
