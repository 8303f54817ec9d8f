using Milena.Sql.Server.Entities;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Per-topic counts of the records that this node's persistent queries have read and written, under ksqlDB's metric
/// names.
/// </summary>
internal static class TopicStatistics
{
    /// <param name="node">The address of this node.</param>
    /// <returns>The metrics by topic. Counters that are zero are omitted.</returns>
    public static IReadOnlyDictionary<string, IReadOnlyList<HostStatistic>> Of(
        IEnumerable<PersistentQuery> queries, string node)
    {
        var counters = queries.SelectMany(query => ListCounters(query.Traffic)).Where(entry => entry.Count.Total > 0);
        var statistics = new Dictionary<string, IReadOnlyList<HostStatistic>>();
        foreach (var topic in counters.GroupBy(entry => entry.Topic))
        {
            var metrics = topic.GroupBy(entry => entry.Name, entry => entry.Count)
                .OrderBy(metric => metric.Key, StringComparer.Ordinal);
            statistics[topic.Key] = [.. metrics.Select(metric => SumCounters(metric.Key, metric, node))];
        }

        return statistics;
    }

    private static HostStatistic SumCounters(string name, IEnumerable<Throughput> counters, string node)
    {
        var isRate = name.EndsWith("-per-sec", StringComparison.Ordinal);
        var sum = counters.Sum(counter => isRate ? counter.GetRatePerSecond() : counter.Total);
        return new HostStatistic(name, node, sum, counters.Max(counter => counter.LastBatchMs));
    }

    private static IEnumerable<(string Topic, string Name, Throughput Count)> ListCounters(TopicTraffic traffic)
    {
        yield return (traffic.Sink, "total-messages", traffic.Written);
        yield return (traffic.Sink, "messages-per-sec", traffic.Written);
        foreach (var (topic, input) in traffic.Inputs)
        {
            yield return (topic, "consumer-total-messages", input.Records);
            yield return (topic, "consumer-messages-per-sec", input.Records);
            yield return (topic, "consumer-total-bytes", input.Bytes);
            yield return (topic, HostStatistic.Failed, input.Failed);
            yield return (topic, $"{HostStatistic.Failed}-per-sec", input.Failed);
        }
    }
}
