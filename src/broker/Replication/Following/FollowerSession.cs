using Milena.Model;
using Milena.Protocol;

namespace Milena.Replication;

/// <summary>Identifies a partition within a fetcher.</summary>
internal readonly record struct FollowedKey(Guid TopicId, int Partition)
{
    public static FollowedKey Of(Replica replica) => new(replica.Id.TopicId, replica.Id.Partition);
}

/// <summary>The state of one partition in a fetcher.</summary>
/// <param name="isInSync">Whether the metadata lists the replica in the ISR.</param>
internal sealed class FollowedPartition(Replica replica, FetchPosition position, bool isInSync)
{
    /// <summary>The <see cref="DueAt"/> of a partition that waits for a flush, and not for a time.</summary>
    public const long WhenFlushed = long.MaxValue;

    public Replica Replica { get; } = replica;

    public FollowedKey Key { get; } = FollowedKey.Of(replica);

    public FetchPosition Position { get; set; } = position;

    /// <summary>The partition is not fetched before this timestamp of the fetcher's clock.</summary>
    public long DueAt { get; set; }

    /// <summary>
    /// Whether the replica lacks records that were committed at the leader's last response. Before the first response:
    /// whether it is out of sync.
    /// </summary>
    public bool IsBehind { get; set; } = !isInSync;

    /// <summary>When the partition last received records, as a timestamp of the fetcher's clock.</summary>
    public long ServedAt { get; set; }

    /// <summary>The number of errors since the last success, which determines the backoff.</summary>
    public int Failures { get; set; }
}

/// <summary>The position and the log start offset of a partition that were last sent to the leader.</summary>
internal readonly record struct SentPosition(FollowedPartition Followed, FetchPosition Position, long LogStartOffset);

/// <summary>
/// The follower's half of a fetch session: a request names only what has changed since the last one (KIP-227).
/// </summary>
/// <remarks>Not thread-safe. Belongs to one connection.</remarks>
internal sealed class FollowerSession(int brokerId, ReplicationSettings settings)
{
    private readonly Dictionary<FollowedKey, SentPosition> _sentPositions = [];
    private int _sessionId;
    private int _sessionEpoch;

    /// <summary>The leader has no session for this follower: the next request must name all partitions.</summary>
    public bool IsNew => _sessionEpoch == 0;

    /// <param name="changed">
    /// The partitions whose position differs from the one last sent; all partitions in a new session.
    /// </param>
    /// <param name="gone">The partitions that are no longer fetched, whether or not the leader knows them.</param>
    public FetchRequest BuildRequest(
        IReadOnlyList<FollowedPartition> changed, IReadOnlyList<FollowedKey> gone, long brokerEpoch, TimeSpan maxWait)
    {
        var request = new FetchRequest
        {
            ReplicaState = new() { ReplicaId = brokerId, ReplicaEpoch = brokerEpoch },
            MaxWaitMs = (int)maxWait.TotalMilliseconds,
            MinBytes = settings.MinBytes,
            MaxBytes = settings.MaxBytes,
            SessionId = _sessionId,
            SessionEpoch = _sessionEpoch,
        };
        if (IsNew)
        {
            _sentPositions.Clear();
        }

        AddForgottenPartitions(request, gone);
        AddChangedPartitions(request, changed);
        return request;
    }

    private void AddForgottenPartitions(FetchRequest request, IReadOnlyList<FollowedKey> gone)
    {
        FetchRequest.ForgottenTopic? forgotten = null;
        foreach (var key in gone)
        {
            if (_sentPositions.Remove(key))
            {
                if (forgotten is null || forgotten.TopicId != key.TopicId)
                {
                    forgotten = new() { TopicId = key.TopicId };
                    request.ForgottenTopicsData.Add(forgotten);
                }

                forgotten.Partitions.Add(key.Partition);
            }
        }
    }

    private void AddChangedPartitions(FetchRequest request, IReadOnlyList<FollowedPartition> changed)
    {
        FetchRequest.FetchTopic? topic = null;
        foreach (var followed in changed)
        {
            if (topic is null || topic.TopicId != followed.Key.TopicId)
            {
                topic = new() { TopicId = followed.Key.TopicId };
                request.Topics.Add(topic);
            }

            topic.Partitions.Add(CreateAndTrackFetchPartition(followed));
        }
    }

    /// <returns>The session's error code. After an error, the next request starts a new session.</returns>
    public ErrorCode HandleResponse(FetchResponse response)
    {
        // A leader whose session cache is full responds with session id 0. Every request then names all partitions.
        if (response.ErrorCode != ErrorCode.None || response.SessionId == 0)
        {
            _sessionId = 0;
            _sessionEpoch = 0;
            return response.ErrorCode;
        }

        _sessionId = response.SessionId;
        // The epoch wraps around to 1, because 0 asks for a new session.
        _sessionEpoch = _sessionEpoch == int.MaxValue ? 1 : _sessionEpoch + 1;
        return ErrorCode.None;
    }

    /// <summary>
    /// The position that a response for this partition belongs to; null if the partition was not requested.
    /// </summary>
    public SentPosition? FindSentPosition(FollowedKey key) =>
        _sentPositions.TryGetValue(key, out var sent) ? sent : null;

    private FetchRequest.FetchPartition CreateAndTrackFetchPartition(FollowedPartition followed)
    {
        var position = followed.Position;
        var logStartOffset = followed.Replica.Log.PersistedStartOffset;
        _sentPositions[followed.Key] = new SentPosition(followed, position, logStartOffset);
        return new()
        {
            Partition = followed.Key.Partition,
            CurrentLeaderEpoch = position.LeaderEpoch,
            FetchOffset = position.Offset,
            LastFetchedEpoch = position.LastEpoch,
            LogStartOffset = logStartOffset,
            PartitionMaxBytes = settings.MaxBytesPerPartition,
        };
    }
}
