namespace Milena.Streams;

/// <summary>The latest time of a partition's rows, without the times that lie far in the future.</summary>
/// <remarks>
/// One such time would make all later rows late, so it counts only when the clock has reached it. If the first two rows
/// are both in the future, the whole stream is taken to be there, as test data may be, and all times count.
/// </remarks>
/// <param name="noneMs">The value of <see cref="Ms"/> before the first row.</param>
internal sealed class LatestRowTime(long noneMs)
{
    private readonly long _noneMs = noneMs;

    /// <summary>The earliest time that does not count yet.</summary>
    private long? _postponedMs;

    public long Ms { get; set; } = noneMs;

    public void Observe(long rowMs)
    {
        if (!FutureTimes.IsFarAhead(rowMs) || FutureTimes.IsFarAhead(Ms))
        {
            Ms = Math.Max(Ms, rowMs);
        }
        else if (_postponedMs is not { } postponedMs)
        {
            _postponedMs = rowMs;
        }
        else if (Ms == _noneMs)
        {
            Ms = Math.Max(postponedMs, rowMs);
        }
        else if (FutureTimes.IsAhead(postponedMs, marginMs: 0))
        {
            _postponedMs = Math.Min(postponedMs, rowMs);
        }
        else
        {
            Ms = Math.Max(Ms, postponedMs);
            _postponedMs = rowMs;
        }
    }
}
