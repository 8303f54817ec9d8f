using Milena.Settings;

namespace Milena.Metadata.Quorum;

/// <summary>The quorum's timeouts and size limits. Named after Kafka's settings where those exist.</summary>
/// <remarks>
/// Kafka's defaults are larger, because it has few controllers and its broker sessions take 9 s to expire anyway. With
/// these defaults the quorum commits again within two seconds of its leader's failure; see the project's README.
/// </remarks>
public sealed record QuorumSettings
{
    /// <summary>
    /// <c>controller.quorum.election.timeout.ms</c> (Kafka: 1000). Each wait is random, between this and twice this.
    /// </summary>
    public int ElectionTimeoutMs { get; init; } = 500;

    /// <summary>
    /// <c>controller.quorum.fetch.timeout.ms</c> (Kafka: 2000): a follower without a response this long, or up to a
    /// quarter longer, stands for election.
    /// </summary>
    public int FetchTimeoutMs { get; init; } = 1000;

    /// <summary>
    /// <c>controller.quorum.election.backoff.max.ms</c> (Kafka: 1000): the longest wait after a lost election.
    /// </summary>
    public int ElectionBackoffMaxMs { get; init; } = 300;

    /// <summary>
    /// <c>controller.quorum.request.timeout.ms</c> (Kafka: 2000): the transport fails a request that takes longer.
    /// </summary>
    public int RequestTimeoutMs { get; init; } = 1000;

    /// <summary><c>controller.quorum.retry.backoff.ms</c> (Kafka: 20).</summary>
    public int RetryBackoffMs { get; init; } = 50;

    /// <summary>
    /// How long a leader delays a fetch when there are no new records (Kafka: 500). The fetch response serves as the
    /// leader's heartbeat.
    /// </summary>
    public int FetchMaxWaitMs { get; init; } = 250;

    /// <summary>The size limit of a fetch response. A first batch that exceeds the limit is sent by itself.</summary>
    public int FetchMaxBytes { get; init; } = 1 << 20;

    /// <summary>
    /// How long a request to add a voter may wait for the new voter to catch up. Caps the request's own timeout.
    /// </summary>
    public int VoterChangeMaxMs { get; init; } = 30_000;

    /// <summary>A leader resigns if no majority has fetched for this long. Kafka uses the same factor, 1.5.</summary>
    public int CheckQuorumTimeoutMs => FetchTimeoutMs * 3 / 2;

    /// <summary>A leader forgets an observer that was silent for this long.</summary>
    public int ObserverTimeoutMs { get; init; } = 300_000;

    /// <summary>
    /// The most replicas that a leader tracks and parks fetches for. Further observers are served at once.
    /// </summary>
    public int MaxReplicas { get; init; } = 1024;

    /// <summary>
    /// How many responses may wait for the election state to reach the disk. Further requests are dropped.
    /// </summary>
    public int MaxParkedResponses { get; init; } = 1024;

    public static QuorumSettings From(FailureTimeouts timeouts) => new()
    {
        ElectionTimeoutMs = (int)timeouts.QuorumElection.TotalMilliseconds,
        FetchTimeoutMs = (int)timeouts.QuorumFetch.TotalMilliseconds,
        ElectionBackoffMaxMs = (int)timeouts.QuorumElectionBackoffMax.TotalMilliseconds,
        RequestTimeoutMs = (int)timeouts.QuorumRequest.TotalMilliseconds,
        RetryBackoffMs = (int)timeouts.QuorumRetryBackoff.TotalMilliseconds,
    };
}
