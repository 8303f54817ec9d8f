using Milena.Model;
using Milena.Operations.Groups;

namespace Milena.Operations.Sql;

/// <summary>
/// Computes how many records persistent queries read per second, from the offsets that their groups commit. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// Committed offsets cover all nodes and also work with ksqlDB. Transaction markers and compacted records count as
/// read.
/// </remarks>
public sealed class QueryRates(TimeProvider time)
{
    private static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    /// <summary>The minimum sampling time, which covers two commits at the default commit interval.</summary>
    private static readonly TimeSpan MinSpan = TimeSpan.FromSeconds(4);

    private Dictionary<string, List<Sample>> _samples = [];

    /// <param name="lags">The lags of the queries' consumer groups, by group id.</param>
    /// <returns>The rates by query id. A query is omitted until it has been sampled for long enough.</returns>
    public IReadOnlyDictionary<string, double> Update(SqlCatalog catalog, IReadOnlyDictionary<string, GroupLag> lags)
    {
        var now = time.GetTimestamp();
        var topics = catalog.Sources.ToLookup(source => source.Name, source => source.Topic);
        var rates = new Dictionary<string, double>();
        var retainedSamples = new Dictionary<string, List<Sample>>();
        foreach (var query in catalog.Queries)
        {
            if (query.State == "PAUSED")
            {
                rates[query.Id] = 0;
            }
            else if (lags.GetValueOrDefault(query.Group ?? "") is { Partitions.Count: > 0 } lag)
            {
                // Count only input topics. Including repartition topics would count records twice.
                var inputs = query.Reads.SelectMany(name => topics[name]).ToHashSet();
                var offsets = lag.Partitions.Where(read => inputs.Contains(read.Partition.Topic))
                    .ToDictionary(read => read.Partition, read => read.Committed);
                var samples = _samples.GetValueOrDefault(query.Id, [])
                    .FindAll(sample => time.GetElapsedTime(sample.At, now) <= Window);
                samples.Add(new Sample(now, offsets));
                retainedSamples[query.Id] = samples;
                var span = time.GetElapsedTime(samples[0].At, now);
                if (span >= MinSpan)
                {
                    rates[query.Id] = samples.Zip(samples.Skip(1), CountRecordsBetween).Sum() / span.TotalSeconds;
                }
            }
        }

        _samples = retainedSamples;
        return rates;
    }

    /// <summary>
    /// Sums the offset increases. A partition's first commit counts as 0, because its start is unknown.
    /// </summary>
    private static long CountRecordsBetween(Sample older, Sample newer) =>
        newer.Offsets.Sum(
            offset => Math.Max(0, offset.Value - older.Offsets.GetValueOrDefault(offset.Key, offset.Value)));

    private sealed record Sample(long At, Dictionary<TopicPartition, long> Offsets);
}
