namespace Milena.Streams;

/// <summary>A watermark that has held windows open for a while.</summary>
/// <param name="LatestMs">
/// The task's time before that while. An idle writer counts only as having reached this time, because newer input may have arrived for it too.
/// </param>
/// <param name="DoneOffset">How far the task is now.</param>
internal sealed record HeldWatermark(Watermark Watermark, long LatestMs, long DoneOffset)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(300);

    /// <summary>Waits for the time after which a writer counts as idle.</summary>
    /// <returns>The watermarks that held something back both before and after the wait.</returns>
    public static async Task<List<HeldWatermark>> NextAsync(
        Func<IEnumerable<Watermark>> watermarks, StreamsOptions options, CancellationToken stopping)
    {
        var before = watermarks().Select(watermark => (Watermark: watermark, watermark.Held)).ToList();
        await Task.Delay(options.MaxTaskIdle > Interval ? options.MaxTaskIdle : Interval, options.Time, stopping);
        return
        [
            .. from entry in before
               let now = entry.Watermark.Held
               where entry.Held is not null && now is not null
               select new HeldWatermark(entry.Watermark, entry.Held.LatestMs, now.DoneOffset),
        ];
    }
}
