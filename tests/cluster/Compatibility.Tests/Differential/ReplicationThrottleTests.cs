using Milena.Client;
using Milena.Model;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>Compares the bytes that Kafka and Milena copy under each replication throttle in the same time.</summary>
[Trait("Set", "Full")]
public sealed class ReplicationThrottleTests(ITestOutputHelper output) : IDisposable
{
    private const string Topic = "throttled";
    private const string DirectoryThrottle = "replica.alter.log.dirs.io.max.bytes.per.second";
    private const int BytesPerSecond = 500_000;
    private const int RecordBytes = 100_000;
    private const int Records = 600;

    private static readonly TopicPartition Partition = new(Topic, 0);

    /// <summary>A throttle averages over eleven seconds, and may copy the bytes of such a period at once.</summary>
    private static readonly TimeSpan AveragingPeriod = TimeSpan.FromSeconds(11);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-throttles-");

    [SkippableTheory]
    [InlineData("leader.replication.throttled.rate", 1)]
    [InlineData("follower.replication.throttled.rate", 2)]
    [InlineData(DirectoryThrottle, 1)]
    public async Task Milena_copies_about_as_many_bytes_as_Kafka_under_a_throttle(string setting, int brokerId)
    {
        Skip.IfNot(TestProfile.IsNightly, "it watches four brokers for a minute; PROFILE=nightly has it");
        Skip.If(KafkaProcess.Libraries is null, "KAFKA_LIBS names no folder of Kafka's jars");
        using var kafka = new KafkaProcess(KafkaProcess.LongSession, $"log.dirs={ListDirectories("kafka")}");
        using var secondKafka = kafka.StartSecondBroker();
        var seed = $"127.0.0.1:{FreePorts.One()}";
        using var milena = new NodeProcess().Start(
            "--node-id", "1", "--join", seed, "--cluster-listen", seed, "--data", ListDirectories("milena"));
        using var secondMilena = new NodeProcess().Start("--node-id", "2", "--join", seed);

        var copied = await Task.WhenAll(
            CountCopiedBytesAsync(kafka.Port, setting, brokerId),
            CountCopiedBytesAsync(milena.Port, setting, brokerId));

        output.WriteLine($"Kafka: {copied[0]}, Milena: {copied[1]}");
        Assert.True(copied[0] > 0, "Kafka has copied nothing, or all at once.");
        Assert.InRange(copied[1], copied[0] * 0.7, copied[0] * 1.3);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private string ListDirectories(string system) => $"{_folder.FullName}/{system}-a,{_folder.FullName}/{system}-b";

    private static async Task<long> CountCopiedBytesAsync(int port, string setting, int brokerId)
    {
        await using var client = MilenaClient.Connect($"127.0.0.1:{port}");
        var admin = client.Admin;
        await CreateTopicOnFirstBrokerAsync(admin);
        await admin.AlterConfigAsync(ConfigResource.Broker(brokerId), setting, $"{BytesPerSecond}");
        using var broker = new ObservedBroker(port, processId: 0);
        broker.Append(Topic, partitions: 1, Batches.Plain(valueBytes: RecordBytes), Records);

        if (setting == DirectoryThrottle)
        {
            var directories = await admin.DescribeLogDirectoriesAsync([1], [Partition]);
            var target = directories[1].Single(directory => directory.Replicas.Count == 0);
            await admin.MoveReplicaAsync(new Replica(Partition, 1), target.Path);
        }
        else
        {
            await admin.ReassignPartitionAsync(Partition, [1, 2]);
        }

        // Real delays are needed, because a test cannot control Kafka's clock. Skip the initial burst, then measure.
        await Task.Delay(AveragingPeriod);
        var before = await SumReplicaSizesAsync(admin);
        await Task.Delay(4 * AveragingPeriod);
        return await SumReplicaSizesAsync(admin) - before;
    }

    private static async Task CreateTopicOnFirstBrokerAsync(AdminClient admin)
    {
        var settings = new Dictionary<string, string>
        {
            ["leader.replication.throttled.replicas"] = "*",
            ["follower.replication.throttled.replicas"] = "*",
            ["retention.ms"] = "-1",
        };
        await Wait.UntilAsync(async () => (await admin.DescribeClusterAsync()).Brokers.Count == 2);
        await admin.CreateTopicAsync(Topic, partitions: 1, replicationFactor: 1, settings);
        await admin.ReassignPartitionAsync(Partition, [1]);
        await Wait.UntilAsync(async () => (await admin.DescribeTopicAsync(Topic)).Partitions[0].Replicas is [1]);
    }

    private static async Task<long> SumReplicaSizesAsync(AdminClient admin)
    {
        var directories = await admin.DescribeLogDirectoriesAsync([1, 2], [Partition]);
        return directories[1].Concat(directories[2])
            .SelectMany(directory => directory.Replicas)
            .Sum(replica => replica.SizeBytes);
    }
}
