using System.Numerics;

namespace Milena.Metrics;

/// <summary>
/// Measures durations: their count, their sum, and their distribution over the last minutes. Thread-safe; recording
/// costs two additions, or one for a duration of zero.
/// </summary>
/// <remarks>The histogram has four buckets per power of two, so a quantile is at most 25% too high.</remarks>
public sealed class Durations(TimeProvider time)
{
    private const int BucketsPerPowerOfTwo = 4;
    private const int PowersOfTwo = 32;

    /// <summary>Includes an extra first bucket for durations of zero.</summary>
    private const int BucketCount = 1 + (BucketsPerPowerOfTwo * PowersOfTwo);

    /// <summary>
    /// A reading covers one to two such windows, provided that there is at least one reading per window.
    /// </summary>
    private static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private readonly Lock _windowLock = new();
    private readonly long[] _bucketCounts = new long[BucketCount];
    private long _totalTicks;
    private long _windowStartedAt = time.GetTimestamp();

    /// <summary>The totals at the beginning of the current window, and of the window before it.</summary>
    private (long[] Steps, long Ticks) _totalsAtWindowStart = (new long[BucketCount], 0);
    private (long[] Steps, long Ticks) _totalsAtPreviousWindowStart = (new long[BucketCount], 0);

    public void Add(TimeSpan took)
    {
        Interlocked.Increment(ref _bucketCounts[GetBucket(took)]);
        if (took.Ticks > 0)
        {
            Interlocked.Add(ref _totalTicks, took.Ticks);
        }
    }

    public Reading Read()
    {
        lock (_windowLock)
        {
            long[] bucketCounts =
                [.. Enumerable.Range(0, BucketCount).Select(bucket => Interlocked.Read(ref _bucketCounts[bucket]))];
            var ticks = Interlocked.Read(ref _totalTicks);
            if (time.GetElapsedTime(_windowStartedAt) >= Window)
            {
                _windowStartedAt = time.GetTimestamp();
                _totalsAtPreviousWindowStart = _totalsAtWindowStart;
                _totalsAtWindowStart = (bucketCounts, ticks);
            }

            long[] recentCounts =
                [.. bucketCounts.Zip(_totalsAtPreviousWindowStart.Steps, (now, before) => now - before)];
            return new Reading(bucketCounts.Sum(), ticks, recentCounts, ticks - _totalsAtPreviousWindowStart.Ticks);
        }
    }

    private static int GetBucket(TimeSpan duration)
    {
        if (duration.Ticks <= 0)
        {
            return 0;
        }

        var microseconds = (ulong)Math.Max(1, duration.Ticks / TimeSpan.TicksPerMicrosecond);
        var exponent = BitOperations.Log2(microseconds);
        var subBucket = (int)(microseconds * BucketsPerPowerOfTwo >> exponent) - BucketsPerPowerOfTwo;
        return Math.Min(1 + (exponent * BucketsPerPowerOfTwo) + subBucket, BucketCount - 1);
    }

    private static TimeSpan GetUpperBound(int bucket)
    {
        if (bucket == 0)
        {
            return TimeSpan.Zero;
        }

        var mantissa = 1 + ((bucket % BucketsPerPowerOfTwo) / (double)BucketsPerPowerOfTwo);
        var exponent = bucket / BucketsPerPowerOfTwo;
        return TimeSpan.FromMicroseconds(Math.ScaleB(mantissa, exponent));
    }

    /// <summary>
    /// Count and sum cover all durations. Mean and quantiles cover the last minutes, and are zero if those have none.
    /// </summary>
    public sealed class Reading
    {
        private readonly long[] _recentCounts;
        private readonly long _recentTicks;

        internal Reading(long count, long ticks, long[] recent, long recentTicks)
        {
            Count = count;
            Sum = TimeSpan.FromTicks(ticks);
            _recentCounts = recent;
            _recentTicks = recentTicks;
        }

        public long Count { get; }

        public TimeSpan Sum { get; }

        public TimeSpan Mean => TimeSpan.FromTicks(_recentTicks / Math.Max(1, _recentCounts.Sum()));

        /// <param name="quantile">Between 0 and 1.</param>
        public TimeSpan Quantile(double quantile)
        {
            var totalCount = _recentCounts.Sum();
            var rank = Math.Min(Math.Max((long)Math.Ceiling(quantile * totalCount), 1), totalCount);
            var bucket = 0;
            var cumulativeCount = _recentCounts[0];
            while (cumulativeCount < rank)
            {
                bucket++;
                cumulativeCount += _recentCounts[bucket];
            }

            return GetUpperBound(bucket);
        }

        /// <summary>The reading of both sets of durations together.</summary>
        public Reading With(Reading other) => new(
            Count + other.Count,
            (Sum + other.Sum).Ticks,
            [.. _recentCounts.Zip(other._recentCounts, (a, b) => a + b)],
            _recentTicks + other._recentTicks);
    }
}
