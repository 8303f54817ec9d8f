namespace Milena.Streams;

/// <summary>A watermark that was behind its task's stream time both before and after the idle interval.</summary>
/// <param name="LatestMs">
/// The task's stream time before the interval. An idle writer (an upstream task without input) is assumed to have
/// reached this time, but no later one, because it may have received new input during the interval.
/// </param>
/// <param name="DoneOffset">The offset up to which the task has processed the partition after the interval.</param>
internal sealed record HeldWatermark(Watermark Watermark, long LatestMs, long DoneOffset)
{
    private static readonly TimeSpan MinIdleInterval = TimeSpan.FromMilliseconds(300);

    /// <summary>Waits for the time after which a writer counts as idle.</summary>
    /// <returns>The watermarks that were behind their task's stream time both before and after the wait.</returns>
    public static async Task<List<HeldWatermark>> WaitForStalledAsync(
        Func<IEnumerable<Watermark>> watermarks, StreamsOptions options, CancellationToken stopping)
    {
        var snapshot = watermarks().Select(watermark => (Watermark: watermark, watermark.HeldBackProgress)).ToList();
        var idleInterval = options.MaxTaskIdle > MinIdleInterval ? options.MaxTaskIdle : MinIdleInterval;
        await Task.Delay(idleInterval, options.Time, stopping);

        var stalled = new List<HeldWatermark>();
        foreach (var (watermark, before) in snapshot)
        {
            if (before is not null && watermark.HeldBackProgress is { } after)
            {
                stalled.Add(new HeldWatermark(watermark, before.LatestMs, after.DoneOffset));
            }
        }

        return stalled;
    }
}
