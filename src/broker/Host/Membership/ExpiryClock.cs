using Microsoft.Extensions.Logging;

namespace Milena.Host.Membership;

/// <summary>
/// The clock by which a broker deletes: records, tombstones, offsets, producer ids and transactional ids. It may lag
/// behind the true time, but one machine's wrong clock does not put it ahead. Thread-safe.
/// </summary>
/// <remarks>
/// It shows the earlier of this machine's <see cref="SteadyTime"/> and the time that a majority of the compared
/// machines has reached. Before the first comparison it shows 1970, so that nothing has expired.
/// </remarks>
public sealed partial class ExpiryClock(TimeProvider time, ILogger logger) : TimeProvider
{
    /// <summary>A jump may also be right, after a machine's sleep or as a correction. So it must count in the end.</summary>
    public static readonly TimeSpan JumpDelay = TimeSpan.FromDays(1);

    private static readonly TimeSpan MaxStep = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly long _startedAt = time.GetTimestamp();

    /// <summary>What the wall clock showed at the start, if it had always been set as it was last accepted.</summary>
    private DateTimeOffset _origin = time.GetUtcNow();
    private Jump? _jump;
    private volatile Reading[]? _others;

    /// <summary>Another broker's <see cref="SteadyTime"/>.</summary>
    /// <param name="RequestedAt">This machine's timestamp before the request.</param>
    public sealed record Reading(DateTimeOffset Time, long RequestedAt);

    /// <param name="Origin">The earliest origin that the wall clock has implied since the jump.</param>
    private sealed record Jump(DateTimeOffset Origin, TimeSpan SeenAt);

    /// <summary>This machine's wall clock without the jumps ahead that are younger than <see cref="JumpDelay"/>.</summary>
    public DateTimeOffset SteadyTime
    {
        get
        {
            lock (_lock)
            {
                var elapsed = time.GetElapsedTime(_startedAt);
                TrackOrigin(time.GetUtcNow() - elapsed, elapsed);
                return _origin + elapsed;
            }
        }
    }

    /// <summary>Replaces the readings of the other brokers. An empty list leaves the decision to this machine.</summary>
    public void CompareWith(IEnumerable<Reading> others) => _others = [.. others];

    public override DateTimeOffset GetUtcNow()
    {
        if (_others is not { } others)
        {
            return DateTimeOffset.UnixEpoch;
        }

        var own = SteadyTime;
        var times = others.Select(other => other.Time + time.GetElapsedTime(other.RequestedAt)).Append(own);
        var reachedByMajority = times.Order().ElementAt(others.Length / 2);
        return own < reachedByMajority ? own : reachedByMajority;
    }

    private void TrackOrigin(DateTimeOffset origin, TimeSpan elapsed)
    {
        if (origin - _origin <= MaxStep)
        {
            _origin = origin;
            _jump = null;
            return;
        }

        if (_jump is null)
        {
            Jumped(logger, origin - _origin);
            _jump = new Jump(origin, elapsed);
        }
        else if (origin < _jump.Origin)
        {
            _jump = _jump with { Origin = origin };
        }

        if (elapsed - _jump.SeenAt >= JumpDelay)
        {
            _origin = _jump.Origin;
            _jump = null;
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "The clock has jumped {Jump} ahead, or the machine has slept. Retention counts that time after a day")]
    private static partial void Jumped(ILogger logger, TimeSpan jump);
}
