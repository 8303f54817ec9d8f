using Milena.Model;

namespace Milena.Replication;

/// <summary>The end of a follower's log as its actor last reported it. The next fetch starts there.</summary>
/// <param name="LeaderEpoch">
/// The epoch of the leader that it follows. The actor rejects responses that were fetched for another position.
/// </param>
/// <param name="Offset">The log end offset.</param>
/// <param name="LastEpoch">
/// The epoch of the last batch, by which the leader detects that the logs diverge. A log without epochs has -1, except
/// at <see cref="Replica.KeptPosition"/>.
/// </param>
public sealed record FetchPosition(int LeaderEpoch, long Offset, int LastEpoch)
{
    private const long BeyondAnyLog = long.MaxValue;

    internal bool IsProbe => Offset == BeyondAnyLog;

    /// <summary>
    /// A position that only asks where an epoch ends. It diverges from every log, so the leader sends no records, and
    /// does not count it as progress.
    /// </summary>
    internal static FetchPosition Probe(int leaderEpoch, int askedEpoch) => new(leaderEpoch, BeyondAnyLog, askedEpoch);
}

/// <summary>The actor's response to a fetcher's command.</summary>
/// <param name="Next">The position of the next fetch; null if the replica no longer follows in that epoch.</param>
public readonly record struct FollowResult(ErrorCode Error, FetchPosition? Next, string? Message = null)
{
    /// <summary>
    /// The flush that must end before a fetch may report the new position; null if none is needed.
    /// </summary>
    public Task? Flushed { get; init; }
}
