using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Throughput metrics of the persistent queries in this process. To export them with OpenTelemetry, call
/// <c>AddMeter(SqlMetrics.Name)</c>.
/// </summary>
/// <remarks>
/// The instruments have the names of ksqlDB's <c>ksql-engine-query-stats</c>, with one value for each query instead of
/// their sum.
/// </remarks>
public static class SqlMetrics
{
    /// <summary>The id of the query that each application runs.</summary>
    private static readonly ConcurrentDictionary<StreamsApplication, string> Queries = new();
    private static readonly Meter Meter = CreateMeter();

    /// <summary>The name of the meter.</summary>
    public static string Name => Meter.Name;

    internal static void Add(StreamsApplication application, string query) => Queries[application] = query;

    internal static void Remove(StreamsApplication application) => Queries.TryRemove(application, out _);

    private static Meter CreateMeter()
    {
        var meter = new Meter("Milena.Sql");
        AddInstruments("consumed", "Records that a query has read", thread => thread.Processed);
        AddInstruments("produced", "Records that a query has written", thread => thread.Produced);
        return meter;

        void AddInstruments(string direction, string description, Func<StreamThread, Throughput> getThroughput)
        {
            var name = $"ksql.ksql-engine-query-stats.messages-{direction}";
            meter.CreateObservableCounter(
                $"{name}-total",
                () => MeasureEachQuery(thread => getThroughput(thread).Total),
                "{record}",
                $"{description}.");
            meter.CreateObservableGauge(
                $"{name}-per-sec",
                () => MeasureEachQuery(thread => getThroughput(thread).GetRatePerSecond()),
                "{record}/s",
                $"{description}, a second.");
        }
    }

    private static IEnumerable<Measurement<double>> MeasureEachQuery(Func<StreamThread, double> read) =>
        Queries.Select(
            query => new Measurement<double>(
                query.Key.Threads.Sum(read), new KeyValuePair<string, object?>("query", query.Value)));
}
