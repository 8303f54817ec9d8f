using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Fetching;

/// <summary>How one fetch is to be served.</summary>
/// <param name="Partitions">
/// The partitions as they were when the fetch began. A second fetch of the same session must not change the list of the
/// first.
/// </param>
/// <param name="Incremental">The response names only partitions that have something new.</param>
/// <param name="Ready">In a follower's session: the partitions to read, instead of all.</param>
public readonly record struct FetchPlan(
    ErrorCode Error,
    int SessionId,
    IReadOnlyList<FetchPartitionState> Partitions,
    bool Incremental,
    ReadyPartitions? Ready = null)
{
    public static FetchPlan Reject(ErrorCode error) => new(error, SessionId: 0, Partitions: [], Incremental: true);
}

/// <summary>The broker's bounded cache of fetch sessions.</summary>
/// <remarks>
/// When all slots are taken, the least recently used session is evicted if it has been idle long enough. A follower may
/// always evict a consumer's session: without a session, a follower names thousands of partitions in each fetch, and a
/// consumer only a few.
/// </remarks>
/// <param name="fullScanInterval">
/// How often all partitions of a follower's session are read, even if no change was reported.
/// </param>
/// <param name="gather">
/// The minimum time between two small responses to a follower. See <see cref="FetchLinger"/>.
/// </param>
public sealed class FetchSessions(
    int slots, TimeSpan fullScanInterval, TimeSpan gather, TimeProvider time, Random random)
{
    /// <summary>
    /// Kafka's <c>min.incremental.fetch.session.eviction.ms</c>: a session used more recently keeps its place.
    /// </summary>
    private static readonly TimeSpan MinIdleToEvict = TimeSpan.FromMinutes(2);

    /// <summary>
    /// The upper limit on the full scan interval of a small session. It is far below the maximum replica lag.
    /// </summary>
    private static readonly TimeSpan MaxFullScanInterval = TimeSpan.FromSeconds(1);

    private const int FullScansPerLag = 4;
    private const int MaxSearchedPartitions = 16;
    private const int FinalEpoch = -1;
    private const int InitialEpoch = 0;
    private const int NoSessionId = 0;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, (FetchSession Session, LinkedListNode<(int Id, long LastUsed)> Use)> _sessions =
        [];
    private readonly LinkedList<(int Id, long LastUsed)> _lruOrder = new();
    private readonly Dictionary<int, int> _sessionIdByFollower = [];
    private readonly long _started = time.GetTimestamp();

    public static FetchSessions Of(BrokerContext broker, TimeSpan gather)
    {
        var largeSessionInterval = broker.Replicas.Settings.MaxLag / FullScansPerLag;
        var interval = largeSessionInterval < MaxFullScanInterval ? largeSessionInterval : MaxFullScanInterval;
        var slotCount = broker.Settings.GetInt("max.incremental.fetch.session.cache.slots");
        return new FetchSessions(slotCount, interval, gather, broker.Time, Random.Shared)
        {
            LargeSessionScanInterval = largeSessionInterval,
        };
    }

    /// <summary>
    /// The upper limit on the full scan interval of a large session, which is one millisecond per partition.
    /// </summary>
    private TimeSpan LargeSessionScanInterval { get; init; }

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _sessions.Count;
            }
        }
    }

    private long NowMs => (long)time.GetElapsedTime(_started).TotalMilliseconds;

    /// <param name="follower">The broker that fetches; null for a consumer.</param>
    /// <param name="mayHaveSession">Whether a session may be created for this client.</param>
    public FetchPlan Plan(FetchRequest request, bool usesTopicIds, int? follower = null, bool mayHaveSession = true)
    {
        var isOutsideSessions = request is { SessionId: NoSessionId, SessionEpoch: FinalEpoch };
        if (isOutsideSessions && TryListFewPartitions(request) is { } partitions)
        {
            return new FetchPlan(ErrorCode.None, NoSessionId, partitions, Incremental: false);
        }

        lock (_gate)
        {
            if (request.SessionEpoch is FinalEpoch or InitialEpoch)
            {
                return PlanFullFetch(request, usesTopicIds, follower, mayHaveSession);
            }

            return PlanIncrementalFetch(request, usesTopicIds);
        }
    }

    /// <summary>Lists a request's partitions as a new session would, without its tables and without the lock.</summary>
    /// <returns>Null if they are too many for a linear search.</returns>
    private static List<FetchPartitionState>? TryListFewPartitions(FetchRequest request)
    {
        var count = 0;
        foreach (var topic in request.Topics)
        {
            count += topic.Partitions.Count;
        }

        if (count > MaxSearchedPartitions)
        {
            return null;
        }

        var states = new List<FetchPartitionState>(count);
        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                var key = new FetchPartitionKey(topic.TopicId, topic.Topic, partition.Partition);
                FindOrAddState(states, key).Update(partition);
            }
        }

        return states;
    }

    private static FetchPartitionState FindOrAddState(List<FetchPartitionState> states, in FetchPartitionKey key)
    {
        foreach (var state in states)
        {
            if (state.Key == key)
            {
                return state;
            }
        }

        states.Add(new FetchPartitionState(key));
        return states[^1];
    }

    private FetchPlan PlanFullFetch(FetchRequest request, bool usesTopicIds, int? follower, bool mayHaveSession)
    {
        RemoveSession(request.SessionId);
        var wantsSession = mayHaveSession && request.SessionEpoch == InitialEpoch && request.Topics.Count > 0;
        if (wantsSession
            && follower is { } brokerId
            && _sessionIdByFollower.TryGetValue(brokerId, out var previousSessionId))
        {
            // A follower uses only one connection, so its previous session belongs to a lost connection.
            RemoveSession(previousSessionId);
        }

        var sessionId = NoSessionId;
        if (wantsSession && TryMakeSlot(isFollower: follower is not null))
        {
            sessionId = GenerateSessionId();
        }

        var session = CreateSession(sessionId, usesTopicIds, follower);
        session.Update(request);
        CacheSession(session);
        return new FetchPlan(ErrorCode.None, session.Id, [.. session.Partitions], Incremental: false, session.Ready);
    }

    private FetchSession CreateSession(int id, bool usesTopicIds, int? follower)
    {
        if (id == NoSessionId || follower is null)
        {
            return new FetchSession(id, usesTopicIds, follower: null, NowMs, ready: null);
        }

        return new FetchSession(id, usesTopicIds, follower, NowMs, new ReadyPartitions(new FetchLinger(gather, time)));
    }

    private void CacheSession(FetchSession session)
    {
        if (session.Id == NoSessionId)
        {
            return;
        }

        var lruNode = _lruOrder.AddLast((session.Id, time.GetTimestamp()));
        _sessions.Add(session.Id, (session, lruNode));
        if (session.Follower is { } follower)
        {
            _sessionIdByFollower[follower] = session.Id;
        }
    }

    private FetchPlan PlanIncrementalFetch(FetchRequest request, bool usesTopicIds)
    {
        if (!_sessions.TryGetValue(request.SessionId, out var entry))
        {
            return FetchPlan.Reject(ErrorCode.FetchSessionIdNotFound);
        }

        var session = entry.Session;
        if (session.UsesTopicIds != usesTopicIds)
        {
            return FetchPlan.Reject(ErrorCode.FetchSessionTopicIdError);
        }

        if (request.SessionEpoch != session.NextEpoch)
        {
            return FetchPlan.Reject(ErrorCode.InvalidFetchSessionEpoch);
        }

        session.Advance();
        // Scan a large session less often: its interval is one millisecond per partition, within the two bounds.
        var scanIntervalMs = Math.Max(
            fullScanInterval.TotalMilliseconds, Math.Min(session.Count, LargeSessionScanInterval.TotalMilliseconds));
        session.MarkAllReady(NowMs, (long)scanIntervalMs);
        session.Update(request);
        _lruOrder.Remove(entry.Use);
        var lruNode = _lruOrder.AddLast((session.Id, time.GetTimestamp()));
        _sessions[session.Id] = (session, lruNode);

        IReadOnlyList<FetchPartitionState> partitions = session.Ready is null ? [.. session.Partitions] : [];
        return new FetchPlan(ErrorCode.None, session.Id, partitions, Incremental: true, session.Ready);
    }

    /// <summary>The partitions that just had records go to the end of their session's order.</summary>
    public void MoveServedPartitionsToEnd(int sessionId, IEnumerable<FetchPartitionState> partitions)
    {
        lock (_gate)
        {
            if (_sessions.TryGetValue(sessionId, out var entry))
            {
                foreach (var partition in partitions)
                {
                    entry.Session.MoveToEnd(partition);
                }
            }
        }
    }

    private bool TryMakeSlot(bool isFollower)
    {
        if (_sessions.Count < slots)
        {
            return true;
        }

        var evictedId = NoSessionId;
        if (_lruOrder.First is { } oldest && time.GetElapsedTime(oldest.Value.LastUsed) > MinIdleToEvict)
        {
            evictedId = oldest.Value.Id;
        }
        else if (isFollower)
        {
            var oldestConsumerSession = _lruOrder.FirstOrDefault(use => _sessions[use.Id].Session.Follower is null);
            evictedId = oldestConsumerSession.Id;
        }

        RemoveSession(evictedId);
        return evictedId != NoSessionId;
    }

    private void RemoveSession(int id)
    {
        if (!_sessions.Remove(id, out var entry))
        {
            return;
        }

        _lruOrder.Remove(entry.Use);
        entry.Session.End();
        if (entry.Session.Follower is { } follower && _sessionIdByFollower.GetValueOrDefault(follower) == id)
        {
            _sessionIdByFollower.Remove(follower);
        }
    }

    private int GenerateSessionId()
    {
        while (true)
        {
            var id = random.Next(1, int.MaxValue);
            if (!_sessions.ContainsKey(id))
            {
                return id;
            }
        }
    }
}
