using System.Diagnostics;
using Confluent.Kafka;

namespace Milena.Bench.Compare;

/// <summary>
/// Measures when partitions become writable: a new producer retries until every partition has acknowledged a record.
/// </summary>
internal static class FirstRecords
{
    private const int DeliveryTimeoutMs = 280_000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    /// <param name="start">The timestamp from which the time counts.</param>
    /// <returns>The time until the last acknowledgement.</returns>
    /// <exception cref="BenchException">A partition has not taken its record.</exception>
    public static TimeSpan WriteToAll(
        MeasuredCluster cluster, IReadOnlyList<TopicPartition> partitions, ProducerConfig settings, long start)
    {
        settings.BootstrapServers = cluster.Bootstrap;
        settings.MessageTimeoutMs = DeliveryTimeoutMs;
        settings.EnableBackgroundPoll = false;
        using var producer = new ProducerBuilder<Null, string>(settings).SetLogHandler((_, _) => { }).Build();
        var reports = new List<DeliveryReport<Null, string>>();
        foreach (var partition in partitions)
        {
            producer.Produce(partition, new Message<Null, string> { Value = "x" }, reports.Add);
        }

        while (reports.Count < partitions.Count)
        {
            cluster.EnsureRunning();
            producer.Poll(PollInterval);
        }

        var elapsed = Stopwatch.GetElapsedTime(start);
        if (reports.Find(report => report.Error.IsError) is { } failed)
        {
            throw new BenchException(
                $"{failed.TopicPartition} took no record: {failed.Error.Reason}", BenchException.Failed);
        }

        return elapsed;
    }
}
