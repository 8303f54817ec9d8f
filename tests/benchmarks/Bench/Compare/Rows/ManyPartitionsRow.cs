using System.Diagnostics;
using Confluent.Kafka;

namespace Milena.Bench.Compare;

/// <summary>
/// The time until every partition has acknowledged a record: after their creation, and after the node was killed.
/// </summary>
/// <remarks>
/// This benchmark uses new clusters, because data left by other benchmarks would add to memory and recovery time.
/// </remarks>
internal sealed class ManyPartitionsRow(string name) : NewClusterRow(name)
{
    private const int Topics = 50;
    private const int PartitionsPerTopic = 100;
    private const int TopicsPerRequest = 10;

    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Downtime = TimeSpan.FromSeconds(1);

    public override Dictionary<string, double> MeasureRound(MeasuredCluster cluster, CompareOptions options)
    {
        var topics = Enumerable.Range(0, options.ScaleCount(Topics)).Select(topic => $"many-{topic}").ToList();
        var figures = new Dictionary<string, double>();
        cluster.StartNodes();
        cluster.LeaveIdle(SettlingTime * options.Scale);

        var creationStart = Stopwatch.GetTimestamp();
        foreach (var chunk in topics.Chunk(TopicsPerRequest))
        {
            new ClusterAdmin(cluster).CreateTopics(chunk, PartitionsPerTopic);
        }

        figures[Units.Creation] = WriteToAllPartitions(cluster, topics, creationStart).TotalSeconds;

        cluster.LeaveIdle(SettlingTime * options.Scale);
        var cpuBefore = cluster.CpuSeconds;
        cluster.LeaveIdle(IdleTime * options.Scale);
        figures[Units.IdleCpu] = cluster.CpuSeconds - cpuBefore;
        figures[Units.Memory] = cluster.ResidentMebibytes;
        figures[Units.Files] = cluster.OpenFiles;

        cluster.KillNodes();
        cluster.LeaveIdle(Downtime);
        var restart = Stopwatch.GetTimestamp();
        cluster.LaunchNodes();
        figures[Units.Start] = WriteToAllPartitions(cluster, topics, restart).TotalSeconds;

        // The next system's turn must not pay for these dirty pages.
        cluster.KillNodes();
        cluster.SyncDisk();
        return figures;
    }

    private static TimeSpan WriteToAllPartitions(MeasuredCluster cluster, List<string> topics, long start)
    {
        var partitions = topics.SelectMany(
            topic => Enumerable.Range(0, PartitionsPerTopic).Select(index => new TopicPartition(topic, index)));
        var settings = new ProducerConfig
        {
            LingerMs = 50,
            ReconnectBackoffMaxMs = 200,

            // On a slow machine, Kafka reports the last topics as unknown for longer than the default of 30 s.
            TopicMetadataPropagationMaxMs = (int)TimeSpan.FromMinutes(10).TotalMilliseconds,
        };
        return FirstRecords.WriteToAll(cluster, [.. partitions], settings, start);
    }
}
