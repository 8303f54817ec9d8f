namespace Milena.Operations.Records;

/// <summary>Sizes of keys or values, in bytes.</summary>
public sealed record SizeStatistics(long Mean, int Median, int Largest)
{
    internal static SizeStatistics Of(IEnumerable<int> sizes)
    {
        int[] sorted = [.. sizes.Order()];
        if (sorted.Length == 0)
        {
            return new SizeStatistics(0, 0, 0);
        }

        return new SizeStatistics(Mean: (long)sorted.Average(), Median: sorted[sorted.Length / 2], Largest: sorted[^1]);
    }
}

/// <summary>Statistics about a sample of a topic's newest records.</summary>
/// <param name="Records">The number of records in the sample.</param>
/// <param name="IsAll">Whether the sample covers the whole topic.</param>
/// <param name="Tombstones">Records without a value.</param>
/// <param name="DistinctKeys">How many different keys they have; null if keys are masked.</param>
/// <param name="FrequentKeys">Keys that several records have, the most frequent first.</param>
/// <param name="Formats">The value formats with their counts, most frequent first.</param>
/// <param name="Partitions">The number of sampled records in each partition that has any.</param>
public sealed record TopicStatistics(
    int Records,
    bool IsAll,
    DateTimeOffset? Oldest,
    DateTimeOffset? Newest,
    SizeStatistics Keys,
    SizeStatistics Values,
    int WithoutKey,
    int Tombstones,
    int? DistinctKeys,
    IReadOnlyList<KeyValuePair<string, int>> FrequentKeys,
    IReadOnlyList<KeyValuePair<string, int>> Formats,
    IReadOnlyList<KeyValuePair<int, int>> Partitions)
{
    private const int MaxRecords = 10_000;
    private const int MaxBytes = 64 << 20;
    private const int MaxKeys = 10;

    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(10);

    /// <summary>Looks at up to 10,000 records or 64 MiB, and reads for at most 10 seconds.</summary>
    /// <exception cref="Client.ClientException">There is no such topic, or the cluster does not respond.</exception>
    public static async Task<TopicStatistics> TakeAsync(
        TopicReader reader, string topic, CancellationToken cancellation = default)
    {
        using var stop = new CancellationTokenSource(Timeout);
        var query = new RecordQuery(topic) { MaxRecords = MaxRecords, MaxBytes = MaxBytes, MaxText = 200 };
        var page = await reader.SearchAsync(query, null, cancellation, stop.Token).ConfigureAwait(false);
        return Of(page.Records, page is { End: SearchEnd.Complete, Unstable: [] });
    }

    public static TopicStatistics Of(IReadOnlyCollection<ShownRecord> records, bool isAll)
    {
        var keys = records.Select(record => record.Key).OfType<ShownPart>().ToList();
        var values = records.Select(record => record.Value).OfType<ShownPart>().ToList();
        var keyCounts = keys.Where(key => !key.IsMasked)
            .CountBy(key => RecordExport.FormatKeyWithWindow(key)!)
            .ToList();
        var frequentKeys = keyCounts.Where(key => key.Value > 1)
            .OrderByDescending(key => key.Value)
            .ThenBy(key => key.Key, StringComparer.Ordinal)
            .Take(MaxKeys);
        var formats = values.CountBy(DescribeFormat).OrderByDescending(format => format.Value).Take(MaxKeys);
        return new TopicStatistics(
            records.Count,
            isAll,
            Oldest: records.Min(record => (DateTimeOffset?)record.Time),
            Newest: records.Max(record => (DateTimeOffset?)record.Time),
            Keys: SizeStatistics.Of(keys.Select(key => key.Bytes)),
            Values: SizeStatistics.Of(values.Select(value => value.Bytes)),
            WithoutKey: records.Count - keys.Count,
            Tombstones: records.Count - values.Count,
            DistinctKeys: keys.Exists(key => key.IsMasked) ? null : keyCounts.Count,
            FrequentKeys: [.. frequentKeys],
            Formats: [.. formats],
            Partitions: [.. records.CountBy(record => record.Partition).OrderBy(partition => partition.Key)]);
    }

    private static string DescribeFormat(ShownPart value) =>
        value.SchemaName is { } schema ? $"{value.Format}: {schema}" : $"{value.Format}";
}
