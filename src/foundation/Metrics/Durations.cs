using System.Numerics;

namespace Milena.Metrics;

/// <summary>
/// Measures durations: their count, their sum, and their distribution over the last minutes. Thread-safe; recording costs three additions.
/// </summary>
/// <remarks>Durations are counted in steps that grow by a quarter of a doubling, so that a quantile is at most a quarter too high.</remarks>
public sealed class Durations(TimeProvider time)
{
    private const int StepsInDoubling = 4;
    private const int Doublings = 32;

    /// <summary>Quantiles cover one to two such windows, provided that they are read at least once per window.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private readonly Lock _turning = new();
    private long[] _steps = new long[StepsInDoubling * Doublings];
    private long[] _stepsBefore = new long[StepsInDoubling * Doublings];
    private long _began = time.GetTimestamp();
    private long _count;
    private long _ticks;

    public long Count => Interlocked.Read(ref _count);

    public TimeSpan Sum => TimeSpan.FromTicks(Interlocked.Read(ref _ticks));

    public void Add(TimeSpan took)
    {
        Interlocked.Increment(ref Volatile.Read(ref _steps)[StepOf(took)]);
        Interlocked.Increment(ref _count);
        Interlocked.Add(ref _ticks, took.Ticks);
    }

    /// <summary>
    /// The duration at each quantile. The quantiles must be between 0 and 1, in ascending order. All are zero if nothing was recorded lately.
    /// </summary>
    public TimeSpan[] Quantiles(params ReadOnlySpan<double> quantiles)
    {
        var steps = Recent();
        var all = steps.Sum();
        var found = new TimeSpan[quantiles.Length];
        var (step, passed) = (-1, 0L);
        for (var i = 0; i < quantiles.Length && all > 0; i++)
        {
            var wanted = Math.Clamp((long)Math.Ceiling(quantiles[i] * all), 1, all);
            while (passed < wanted)
            {
                passed += steps[++step];
            }

            found[i] = EndOf(step);
        }

        return found;
    }

    private long[] Recent()
    {
        lock (_turning)
        {
            if (time.GetElapsedTime(_began) >= Window)
            {
                _began = time.GetTimestamp();
                _stepsBefore = Interlocked.Exchange(ref _steps, new long[_steps.Length]);
            }

            return [.. _steps.Zip(_stepsBefore, (now, before) => now + before)];
        }
    }

    private static int StepOf(TimeSpan took)
    {
        var microseconds = (ulong)Math.Max(1, took.Ticks / TimeSpan.TicksPerMicrosecond);
        var doubling = BitOperations.Log2(microseconds);
        var within = (int)(microseconds * StepsInDoubling >> doubling) - StepsInDoubling;
        return Math.Min((doubling * StepsInDoubling) + within, (StepsInDoubling * Doublings) - 1);
    }

    private static TimeSpan EndOf(int step) =>
        TimeSpan.FromMicroseconds(Math.ScaleB(1 + ((step % StepsInDoubling) + 1) / (double)StepsInDoubling, step / StepsInDoubling));
}
