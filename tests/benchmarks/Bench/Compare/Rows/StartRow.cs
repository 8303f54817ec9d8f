using System.Diagnostics;
using Confluent.Kafka;

namespace Milena.Bench.Compare;

/// <summary>
/// Measures the time from launching a new node until it acknowledges a record for an auto-created topic.
/// </summary>
internal sealed class StartRow(string name) : NewClusterRow(name)
{
    public override bool IsRepeated => true;

    public override Dictionary<string, double> MeasureRound(MeasuredCluster cluster, CompareOptions options)
    {
        // The client's default pauses would count as start time.
        var settings = new ProducerConfig
        {
            LingerMs = 0,
            ReconnectBackoffMs = 5,
            ReconnectBackoffMaxMs = 20,
            RetryBackoffMs = 10,
            TopicMetadataRefreshFastIntervalMs = 20,
            AllowAutoCreateTopics = true,
        };
        cluster.FormatStorage();
        var start = Stopwatch.GetTimestamp();
        cluster.LaunchNodes();
        var elapsed = FirstRecords.WriteToAll(cluster, [new TopicPartition("first", Partition.Any)], settings, start);
        return new() { [Units.Start] = elapsed.TotalSeconds };
    }
}
