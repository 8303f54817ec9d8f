namespace Milena.Connect.Runtime;

/// <summary>
/// Measures a task's records per second over the last minute. The reported rate is updated only rarely, because each
/// update is written to the status topic.
/// </summary>
internal sealed class RateMeter(TimeProvider time)
{
    /// <summary>The share by which the true rate may differ from the result.</summary>
    private const double Tolerance = 0.1;

    private static readonly TimeSpan Window = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MinChangeInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MinSpan = TimeSpan.FromSeconds(2);

    private readonly Queue<(long At, long Total)> _samples = new([(time.GetTimestamp(), 0L)]);
    private long _total;
    private long _changedAt;
    private double? _rate;

    /// <summary>Thread-safe.</summary>
    public void Add(long records) => Interlocked.Add(ref _total, records);

    /// <returns>Null until enough time has passed.</returns>
    public double? Sample()
    {
        var now = time.GetTimestamp();
        var total = Interlocked.Read(ref _total);
        _samples.Enqueue((now, total));
        while (_samples.Count > 2 && time.GetElapsedTime(_samples.Peek().At, now) > Window)
        {
            _samples.Dequeue();
        }

        var span = time.GetElapsedTime(_samples.Peek().At, now);
        if (span < MinSpan)
        {
            return _rate;
        }

        var rate = Math.Round((total - _samples.Peek().Total) / span.TotalSeconds, 2);
        if (ShouldUpdateRate(rate, now))
        {
            _rate = rate;
            _changedAt = now;
        }

        return _rate;
    }

    private bool ShouldUpdateRate(double measuredRate, long now)
    {
        if (_rate is not { } reportedRate || reportedRate == 0)
        {
            return true;
        }

        var exceedsTolerance = Math.Abs(measuredRate - reportedRate) > reportedRate * Tolerance;
        return exceedsTolerance && time.GetElapsedTime(_changedAt, now) >= MinChangeInterval;
    }
}
