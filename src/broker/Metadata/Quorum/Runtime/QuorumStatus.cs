namespace Milena.Metadata.Quorum;

/// <summary>The quorum's state at one moment, as one replica sees it.</summary>
/// <param name="HasVoted">The replica is a voter, or was one as far as its log goes back.</param>
/// <param name="AtMs">The time of this status, on the same clock as the replicas' times.</param>
/// <param name="Replicas">On the leader: all voters and observers, including itself. Empty on other replicas.</param>
public sealed record QuorumStatus(
    QuorumRole Role,
    int Epoch,
    int? LeaderId,
    QuorumPeer? Leader,
    bool HasLeaderContact,
    bool IsVoter,
    bool HasVoted,
    VoterSet Voters,
    long HighWatermark,
    long StartOffset,
    long EndOffset,
    long AtMs,
    IReadOnlyList<ReplicaStatus> Replicas)
{
    /// <summary>
    /// How long a voter must be silent, while its node id fetches with another directory id, to count as replaced. Two
    /// live nodes that share an id by mistake both fetch more often.
    /// </summary>
    private const long SilentMs = 1000;

    /// <summary>
    /// Voters whose node now runs with another directory id, for example after a disk change. They will never vote.
    /// Followers learn this from the leader.
    /// </summary>
    public IReadOnlyList<ReplicaKey> Replaced { get; init; } = [];

    /// <summary>The log is damaged, so this replica cannot lead until it has copied the lost records.</summary>
    public bool HasLostRecords { get; init; }

    /// <inheritdoc cref="QuorumMachine.GetContactAgeMs"/>
    public long? ContactAgeMs { get; init; }

    /// <inheritdoc cref="QuorumMachine.CaughtUpMs"/>
    public long? CaughtUpMs { get; init; }

    /// <inheritdoc cref="QuorumMachine.TimeoutExtensionMs"/>
    public int TimeoutExtensionMs { get; init; }

    /// <summary>
    /// The voters among a leader's replicas that have not fetched since an observer of the same node id did.
    /// </summary>
    public static IReadOnlyList<ReplicaKey> ReplacedAmong(IReadOnlyList<ReplicaStatus> replicas) =>
    [
        .. replicas.Where(voter => voter.IsVoter && replicas.Any(
            replica => !replica.IsVoter
                && replica.Key.Id == voter.Key.Id
                && replica.LastFetchTimestampMs > voter.LastFetchTimestampMs + SilentMs))
            .Select(voter => voter.Key),
    ];

    /// <summary>
    /// Whether this replica leads and the node has fetched within that time. A new fetch shows that the previous
    /// response arrived, so both directions work.
    /// </summary>
    public bool HasContactWith(int nodeId, TimeSpan within) =>
        Replicas.Any(replica => replica.Key.Id == nodeId && replica.LastFetchTimestampMs >= 0
            && AtMs - replica.LastFetchTimestampMs <= within.TotalMilliseconds);
}
