namespace Milena.Broker.Fetching;

/// <summary>Decides whether a follower's fetch that found little is answered at once, or a little later with more records.</summary>
/// <remarks>
/// A response costs both nodes about the same for one small batch as for ten. So when batches come from many producers, responses are sent at most
/// once per pause. A pause gains nothing from a producer that waits for each acknowledgement: after a few such pauses the next responses are sent at
/// once, twice as many each time. A response with only a new high watermark waits twice as long, because the next batch usually carries it; that
/// batch is not delayed. A session has one fetch in flight at a time; a second one could only disturb the timing.
/// </remarks>
/// <param name="pause">The least time between two answers that carry little; zero for none.</param>
public sealed class FetchGathering(TimeSpan pause, TimeProvider time)
{
    /// <summary>A response of this many bytes is sent without a pause.</summary>
    private const long Much = 64 << 10;

    /// <summary>Timers are no more exact than that.</summary>
    private static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(0.3);

    /// <summary>The number of useless pauses in a row that is tolerated. When batches arrive at random, some pauses catch none.</summary>
    private const int PausesInVain = 3;

    /// <summary>
    /// The most responses that are sent at once before a pause is tried again. Fewer than one in a hundred is then delayed in vain.
    /// </summary>
    private const int MostAtOnce = 128;

    private long _answered = time.GetTimestamp();
    private long _bytesBefore;
    private int _inVain;
    private int _atOnce;

    /// <param name="found">What the fetch would be answered with.</param>
    /// <param name="wakes">True if new data ends the wait.</param>
    /// <returns>How long the fetch should wait for more; zero to answer now.</returns>
    public TimeSpan Left(FetchReadResult found, out bool wakes)
    {
        wakes = found.Bytes == 0;
        if (pause == TimeSpan.Zero || found.HasErrors || found.Bytes >= Much || (found.Bytes > 0 && _atOnce > 0))
        {
            return TimeSpan.Zero;
        }

        var left = (wakes ? 2 * pause : pause) - time.GetElapsedTime(_answered);
        if (left < Shortest)
        {
            return TimeSpan.Zero;
        }

        _bytesBefore = found.Bytes;
        return left;
    }

    /// <summary>Notes that the fetch is answered with this many bytes.</summary>
    public void Answered(long bytes)
    {
        _answered = time.GetTimestamp();
        if (_bytesBefore > 0)
        {
            Learn(paid: bytes > _bytesBefore);
            _bytesBefore = 0;
        }
        else if (bytes > 0 && _atOnce > 0)
        {
            _atOnce--;
        }
    }

    private void Learn(bool paid)
    {
        _inVain = paid ? 0 : _inVain + 1;
        var beyond = _inVain - PausesInVain;
        _atOnce = beyond < 0 ? 0 : Math.Min(1 << Math.Min(beyond, 30), MostAtOnce);
    }
}
