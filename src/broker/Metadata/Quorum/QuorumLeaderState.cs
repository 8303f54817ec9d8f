namespace Milena.Metadata.Quorum;

/// <summary>A replica's progress as the leader knows it. Times are UTC milliseconds since 1970.</summary>
/// <param name="LogEndOffset">The end of the replica's flushed log, exclusive; -1 while unknown.</param>
/// <param name="LastFetchTimestampMs">-1 until the replica has fetched from this leader.</param>
/// <param name="LastCaughtUpTimestampMs">When the replica last had all of the leader's records; -1 if never.</param>
public sealed record ReplicaStatus(
    ReplicaKey Key, bool IsVoter, long LogEndOffset, long LastFetchTimestampMs, long LastCaughtUpTimestampMs);

/// <summary>A leader's state for each replica: how much it has flushed, and when it last fetched.</summary>
internal sealed class QuorumLeaderState(int epoch, long epochStart, long sinceMs)
{
    private const int ObserverCheckIntervalMs = 1000;

    private readonly Dictionary<ReplicaKey, Replica> _replicas = [];
    private long _nextObserverCheckMs = long.MinValue;

    public sealed class Replica
    {
        /// <summary>The replica's highest fetch offset. All records below it are on the replica's disk.</summary>
        public long FetchOffset { get; set; }

        public long LastFetchMs { get; set; }

        /// <summary>The latest time at which this voter is known to have had no other leader.</summary>
        public long ConfirmedMs { get; set; }

        public long? LastCaughtUpMs { get; set; }

        /// <summary>
        /// The leader's end offset at the replica's last fetch. A replica that reaches it was caught up as of that
        /// fetch.
        /// </summary>
        public long EndOffsetAtLastFetch { get; set; } = long.MaxValue;

        /// <summary>Tracks the BeginQuorumEpoch request to this replica.</summary>
        public RequestSlot Begin { get; } = new();

        public long BeginSentMs { get; set; }

        /// <summary>The replica knows the leader, although its log may still diverge from the leader's.</summary>
        public bool HasFetched { get; set; }

        public bool HasAcknowledged => EndOffsetAtLastFetch != long.MaxValue;
    }

    public int Epoch => epoch;

    /// <summary>
    /// The offset of the epoch's first record. Records of earlier leaders count as committed once a record at or after
    /// this offset is committed.
    /// </summary>
    public long EpochStart => epochStart;

    /// <summary>
    /// The high watermark covers all that earlier leaders committed, and the node was notified that it leads.
    /// </summary>
    public bool IsEstablished { get; set; }

    public IEnumerable<KeyValuePair<ReplicaKey, Replica>> Replicas => _replicas;

    public Replica? Find(ReplicaKey key) => _replicas.GetValueOrDefault(key);

    public Replica GetOrAddReplica(ReplicaKey voter)
    {
        if (!_replicas.TryGetValue(voter, out var replica))
        {
            replica = new Replica { LastFetchMs = sinceMs, ConfirmedMs = sinceMs };
            _replicas.Add(voter, replica);
        }

        return replica;
    }

    /// <returns>False for a new observer beyond the limit, which is not tracked.</returns>
    public bool TryRecordFetch(
        ReplicaKey key, bool isVoter, long? ackedOffset, long endOffset, long nowMs, int maxReplicas)
    {
        if (!isVoter && !_replicas.ContainsKey(key) && _replicas.Count >= maxReplicas)
        {
            return false;
        }

        var replica = GetOrAddReplica(key);
        if (ackedOffset is { } offset)
        {
            if (offset >= endOffset)
            {
                replica.LastCaughtUpMs = nowMs;
            }
            else if (offset >= replica.EndOffsetAtLastFetch)
            {
                replica.LastCaughtUpMs = replica.LastFetchMs;
            }

            replica.FetchOffset = Math.Max(replica.FetchOffset, offset);
            replica.EndOffsetAtLastFetch = endOffset;
        }

        replica.LastFetchMs = nowMs;
        replica.HasFetched = true;
        return true;
    }

    /// <summary>The offset up to which a majority of the voters has everything on its disk.</summary>
    public long MajorityOffset(VoterSet voters, ReplicaKey self, long selfFlushed) => FindValueReachedByMajority(
        voters, voter => voter == self ? selfFlushed : Find(voter)?.FetchOffset ?? 0);

    /// <summary>
    /// The latest time since which a majority of the voters has fetched and is confirmed. The leader itself counts as
    /// fetching now.
    /// </summary>
    public long MajorityFetchMs(VoterSet voters, ReplicaKey self, long nowMs) => FindValueReachedByMajority(
        voters, voter => voter == self ? nowMs : GetContactMs(voter));

    /// <summary>As <see cref="MajorityFetchMs"/>, but a fetch also counts while its voter is not confirmed.</summary>
    public long MajorityArrivalMs(VoterSet voters, ReplicaKey self, long nowMs) => FindValueReachedByMajority(
        voters, voter => voter == self ? nowMs : Find(voter)?.LastFetchMs ?? sinceMs);

    /// <remarks>Runs once a second: after every fetch, it would cost the square of the number of nodes.</remarks>
    public void RemoveSilentObservers(VoterSet voters, long beforeMs)
    {
        if (beforeMs < _nextObserverCheckMs)
        {
            return;
        }

        _nextObserverCheckMs = beforeMs + ObserverCheckIntervalMs;
        foreach (var key in _replicas.Where(
            replica => replica.Value.LastFetchMs < beforeMs && !voters.Contains(replica.Key))
            .Select(replica => replica.Key).ToList())
        {
            _replicas.Remove(key);
        }
    }

    private long GetContactMs(ReplicaKey voter) =>
        Find(voter) is { } replica ? Math.Min(replica.LastFetchMs, replica.ConfirmedMs) : sinceMs;

    private static long FindValueReachedByMajority(VoterSet voters, Func<ReplicaKey, long> valueOf)
    {
        var values = voters.All.Select(voter => valueOf(voter.Key)).OrderDescending().ToList();
        return values[voters.Majority - 1];
    }
}
