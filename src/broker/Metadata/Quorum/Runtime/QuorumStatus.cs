namespace Milena.Metadata.Quorum;

/// <summary>A moment of the quorum as one replica sees it.</summary>
/// <param name="HasVoted">It is a voter, or was one as far as its log goes back.</param>
/// <param name="AtMs">The moment, on the clock that the times of the replicas are of.</param>
/// <param name="Replicas">What a leader knows of each voter and each observer, itself among them; empty at the others.</param>
public sealed record QuorumStatus(
    QuorumRole Role,
    int Epoch,
    int? LeaderId,
    QuorumPeer? Leader,
    bool HearsLeader,
    bool IsVoter,
    bool HasVoted,
    VoterSet Voters,
    long HighWatermark,
    long StartOffset,
    long EndOffset,
    long AtMs,
    IReadOnlyList<ReplicaStatus> Replicas)
{
    /// <summary>How long a voter has to be silent while another directory of its node fetches. Two nodes that were given the same id both fetch more often.</summary>
    private const long SilentMs = 1000;

    /// <summary>Voters whose node runs with another directory now, as after a change of its disk: they will not vote. A follower knows it from the leader.</summary>
    public IReadOnlyList<ReplicaKey> Replaced { get; init; } = [];

    /// <summary>The voters among a leader's replicas that have not fetched since an observer of the same node id did.</summary>
    public static IReadOnlyList<ReplicaKey> ReplacedAmong(IReadOnlyList<ReplicaStatus> replicas) =>
    [
        .. replicas.Where(voter => voter.IsVoter && replicas.Any(one => !one.IsVoter && one.Key.Id == voter.Key.Id && one.LastFetchTimestampMs > voter.LastFetchTimestampMs + SilentMs))
            .Select(voter => voter.Key),
    ];

    /// <summary>Whether this replica leads, and a node has asked it for records that lately. A node that asks again has the answer before: both ways work.</summary>
    public bool Hears(int nodeId, TimeSpan within) =>
        Replicas.Any(one => one.Key.Id == nodeId && one.LastFetchTimestampMs >= 0 && AtMs - one.LastFetchTimestampMs <= within.TotalMilliseconds);
}
