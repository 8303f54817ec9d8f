using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Broker.Fetching;

/// <summary>A partition as a fetch names it: by topic id from version 13, by name before.</summary>
public readonly record struct FetchPartitionKey(Guid TopicId, string Topic, int Partition)
{
    /// <summary>The partition by its topic's current name.</summary>
    public TopicPartition Resolve(BrokerContext broker)
    {
        var topic = Topic;
        broker.ResolveTopic(ref topic, TopicId);
        return new TopicPartition(topic, Partition);
    }
}

/// <summary>What a client requests of one partition, and what the last response reported.</summary>
public sealed class FetchPartitionState(FetchPartitionKey key)
{
    public FetchPartitionKey Key { get; } = key;
    public long FetchOffset { get; private set; }
    public int MaxBytes { get; private set; }
    public int CurrentLeaderEpoch { get; private set; } = -1;
    public int LastFetchedEpoch { get; private set; } = -1;

    /// <summary>Where a follower's own log starts; -1 for consumers.</summary>
    public long LogStartOffset { get; private set; } = -1;

    /// <summary>
    /// In a follower's session: the subscription to the replica's changes. Null until a read has found the replica.
    /// </summary>
    public PartitionWatcher? Watch { get; set; }

    /// <summary>
    /// In a follower's session: the partition is queued for reading. Only <see cref="ReadyPartitions"/> sets this.
    /// </summary>
    public bool IsReady { get; set; }

    /// <summary>The partition was removed from the session. Only <see cref="ReadyPartitions"/> sets this.</summary>
    public bool IsForgotten { get; set; }

    /// <summary>
    /// In a follower's session: the partition need not be read again until it changes or the follower names it.
    /// </summary>
    public bool IsSettled { get; set; }

    /// <summary>In a follower's session: the last read found records to send.</summary>
    public bool IsServed { get; set; }

    /// <summary>The last read found records that exist only in the tiered storage.</summary>
    public bool IsTiered { get; set; }

    /// <summary>
    /// The bytes that the last read left out because the first batch did not fit, up to the partition's limit.
    /// </summary>
    public int WithheldBytes { get; set; }

    /// <summary>
    /// The size of the records that the last read only measured; <see cref="int.MaxValue"/> if waiting cannot make the
    /// result larger.
    /// </summary>
    internal int UnreadBytes { get; set; }

    /// <summary>The last measurement, from which the next one continues.</summary>
    internal LogExtent? Extent { get; set; }

    /// <summary>The last read was in an older segment, and a later segment has more readable records.</summary>
    public bool HasLaterSegment { get; set; }

    /// <summary>
    /// How long the leader's throttle holds the partition back, counted from the last read; zero if it is not
    /// throttled.
    /// </summary>
    public TimeSpan ThrottleTime { get; set; }

    /// <summary>
    /// The last read found a consumer's offset beyond the log end, while this broker had no recent contact with the
    /// metadata quorum.
    /// </summary>
    public bool IsAheadOfIsolatedBroker { get; set; }

    private long _sentHighWatermark = -1;
    private long _sentLogStartOffset = -1;

    public void Update(FetchRequest.FetchPartition wanted)
    {
        FetchOffset = wanted.FetchOffset;
        MaxBytes = wanted.PartitionMaxBytes;
        CurrentLeaderEpoch = wanted.CurrentLeaderEpoch;
        LastFetchedEpoch = wanted.LastFetchedEpoch;
        LogStartOffset = wanted.LogStartOffset;
    }

    /// <summary>Forgets what the last read found.</summary>
    public void BeginRead()
    {
        IsSettled = false;
        IsServed = false;
        IsTiered = false;
        HasLaterSegment = false;
        IsAheadOfIsolatedBroker = false;
        WithheldBytes = 0;
        UnreadBytes = 0;
        ThrottleTime = TimeSpan.Zero;
    }

    /// <summary>Whether the high watermark or the log start offset differs from the last response.</summary>
    public bool HasNewOffsets(FetchResponse.PartitionData data) =>
        data.HighWatermark != _sentHighWatermark || data.LogStartOffset != _sentLogStartOffset;

    /// <summary>
    /// Whether a follower has yet to confirm the leader's log start offset. Until then every response repeats that
    /// offset, because the follower may have failed to apply it. This does not end a fetch's wait.
    /// </summary>
    public bool HasUnconfirmedLogStart(FetchResponse.PartitionData data) =>
        LogStartOffset >= 0 && LogStartOffset < data.LogStartOffset;

    /// <summary>Whether an incremental response must name the partition.</summary>
    public bool HasUpdate(FetchResponse.PartitionData data) =>
        !data.Records.IsEmpty
        || data.ErrorCode != ErrorCode.None
        || HasNewOffsets(data)
        || HasUnconfirmedLogStart(data)
        || data.DivergingEpoch.Epoch >= 0
        || data.PreferredReadReplica >= 0;

    public void MarkSent(FetchResponse.PartitionData data)
    {
        // After an error the client resets its state of the partition, so the next response must name it in any case. A
        // follower that must truncate ignores the high watermark.
        if (data.ErrorCode != ErrorCode.None || data.DivergingEpoch.Epoch >= 0)
        {
            _sentHighWatermark = -1;
            _sentLogStartOffset = -1;
            return;
        }

        _sentHighWatermark = data.HighWatermark;
        _sentLogStartOffset = data.LogStartOffset;
    }
}

/// <summary>
/// The partitions that one client keeps fetching, so that its requests name only what changes (KIP-227).
/// </summary>
/// <remarks>Not thread-safe: <see cref="FetchSessions"/> holds its lock around every call.</remarks>
/// <param name="follower">The broker whose session it is; null for a consumer's.</param>
/// <param name="nowMs">The current time on a monotonic clock.</param>
/// <param name="ready">The changed partitions of a follower's session; null for a consumer's session.</param>
public sealed class FetchSession(int id, bool usesTopicIds, int? follower, long nowMs, ReadyPartitions? ready)
{
    private readonly Dictionary<FetchPartitionKey, LinkedListNode<FetchPartitionState>> _byKey = [];
    private readonly LinkedList<FetchPartitionState> _inOrder = new();
    private long _lastFullScanMs = nowMs;

    /// <summary>Zero for a fetch outside any session.</summary>
    public int Id => id;

    public bool UsesTopicIds => usesTopicIds;

    public int? Follower => follower;

    /// <summary>
    /// The partitions that may have changed; null for a consumer's session, whose partitions are all read each time.
    /// </summary>
    public ReadyPartitions? Ready => ready;

    /// <summary>The epoch that the client's next request must carry.</summary>
    public int NextEpoch { get; private set; } = 1;

    public int Count => _byKey.Count;

    /// <summary>In the order in which they are to be served: those that had records last time come last.</summary>
    public IEnumerable<FetchPartitionState> Partitions => _inOrder;

    public void Update(FetchRequest request)
    {
        RemoveForgottenPartitions(request);
        AddOrUpdatePartitions(request);
    }

    private void RemoveForgottenPartitions(FetchRequest request)
    {
        foreach (var topic in request.ForgottenTopicsData)
        {
            foreach (var partition in topic.Partitions)
            {
                if (_byKey.Remove(new FetchPartitionKey(topic.TopicId, topic.Topic, partition), out var node))
                {
                    _inOrder.Remove(node);
                    ready?.Forget(node.Value);
                }
            }
        }
    }

    private void AddOrUpdatePartitions(FetchRequest request)
    {
        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                var key = new FetchPartitionKey(topic.TopicId, topic.Topic, partition.Partition);
                if (!_byKey.TryGetValue(key, out var node))
                {
                    node = _inOrder.AddLast(new FetchPartitionState(key));
                    _byKey.Add(key, node);
                }

                node.Value.Update(partition);
                ready?.Add(node.Value);
            }
        }
    }

    /// <summary>Marks all partitions of a follower's session as ready, at most once per interval.</summary>
    public void MarkAllReady(long atMs, long intervalMs)
    {
        if (ready is not null && atMs - _lastFullScanMs >= intervalMs)
        {
            _lastFullScanMs = atMs;
            foreach (var partition in _inOrder)
            {
                ready.Add(partition);
            }
        }
    }

    /// <summary>Ends the session and stops watching its replicas.</summary>
    public void End() => ready?.End(_inOrder);

    /// <summary>Advances the epoch. It wraps to 1, because 0 asks for a new session.</summary>
    public void Advance() => NextEpoch = NextEpoch == int.MaxValue ? 1 : NextEpoch + 1;

    /// <summary>
    /// Moves a partition that just returned records to the end of the order, so that it does not starve the others.
    /// </summary>
    public void MoveToEnd(FetchPartitionState partition)
    {
        if (_byKey.TryGetValue(partition.Key, out var node))
        {
            _inOrder.Remove(node);
            _inOrder.AddLast(node);
        }
    }
}
