using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// Moves partitions between the log directories of a running node, through requests and through Kafka's tools.
/// </summary>
[Trait("Set", "Full")]
public sealed class MovingDirectoryTests : IDisposable
{
    private const string Topic = "moved";
    private const int Partitions = 3;
    private const int RecordsPerBatch = 50;
    private const string LogDirs = "org.apache.kafka.tools.LogDirsCommand";
    private const string Reassign = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-moving-");

    private string First => Path.Combine(_folder.FullName, "first");

    private string Second => Path.Combine(_folder.FullName, "second");

    private string Both => $"{First},{Second}";

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Partitions_move_to_the_requested_directory_and_stay_there_after_a_restart()
    {
        using (var node = new NodeProcess(Both).Start())
        {
            using var client = new WireClient("127.0.0.1", node.Port);
            client.CreateTopic(Topic, Partitions);
            Produce(client);
            Assert.All(MoveReplicas(client, Second, 0, 1, 2), error => Assert.Equal(ErrorCode.None, error));
            AwaitPartitionsInDirectory(client, Second);
            Produce(client);
            Assert.Equal(Enumerable.Repeat(2L * RecordsPerBatch, Partitions), ListEndOffsets(client));
            Assert.Equal([ErrorCode.ReplicaNotAvailable], MoveReplicas(client, Second, Partitions));
            Assert.Equal([ErrorCode.LogDirNotFound], MoveReplicas(client, Path.Combine(_folder.FullName, "third"), 0));
            node.Stop();
        }

        using var restarted = new NodeProcess(Both).Start();
        using var newClient = new WireClient("127.0.0.1", restarted.Port);
        newClient.AwaitLeaders(Topic, Partitions);
        Assert.Equal(Enumerable.Repeat(2L * RecordsPerBatch, Partitions), ListEndOffsets(newClient));
        AwaitPartitionsInDirectory(newClient, Second);
        Assert.Empty(Directory.GetDirectories(First, $"{Topic}*"));
    }

    [SkippableFact]
    public void Kafka_tools_execute_verify_and_describe_a_move()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts Java many times; PROFILE=nightly has it");
        var libraries = KafkaTools.Libraries();
        using var node = new NodeProcess(Both).Start();
        using var client = new WireClient("127.0.0.1", node.Port);
        client.CreateTopic(Topic, Partitions);
        Produce(client);
        var plan = Path.Combine(_folder.FullName, "plan.json");
        var partitions = Enumerable.Range(0, Partitions)
            .Select(
                partition =>
                    $$"""{"topic":"{{Topic}}","partition":{{partition}},"replicas":[1],"log_dirs":["{{First}}"]}""");
        File.WriteAllText(plan, $$"""{"version":1,"partitions":[{{string.Join(',', partitions)}}]}""");
        var executed = KafkaTools.Run(libraries, Reassign, node.Address, "--reassignment-json-file", plan, "--execute");
        Assert.Contains($"{First} for replica {Topic}-0", executed);
        AwaitPartitionsInDirectory(client, First);
        var verified = KafkaTools.Run(libraries, Reassign, node.Address, "--reassignment-json-file", plan, "--verify");
        Assert.All(
            Enumerable.Range(0, Partitions),
            partition =>
                Assert.Contains($"Reassignment of replica {Topic}-{partition}-1 completed successfully.", verified));
        var described = KafkaTools.Run(libraries, LogDirs, node.Address, "--describe", "--topic-list", Topic);
        Assert.Matches($$"""\{"partitions":\[\],"error":null,"logDir":"{{Second}}"\}""", described);
        Assert.Matches($$"""\{"partition":"{{Topic}}-0","size":\d+,"offsetLag":0,"isFuture":false\}""", described);
        Produce(client);
        Assert.Equal(Enumerable.Repeat(2L * RecordsPerBatch, Partitions), ListEndOffsets(client));
    }

    private static void Produce(WireClient client)
    {
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 60_000,
            TopicData =
            [
                new()
                {
                    Name = Topic,
                    PartitionData =
                    [
                        .. Enumerable.Range(0, Partitions).Select(
                            index => new ProduceRequest.PartitionProduceData
                            {
                                Index = index,
                                Records = new Records(Batches.Plain(RecordsPerBatch, 1000)),
                            })
                    ]
                }
            ],
        };
        var response = (ProduceResponse)client.Ask(ApiKey.Produce, 12, request)!;
        Assert.All(
            response.Responses[0].PartitionResponses, partition => Assert.Equal(ErrorCode.None, partition.ErrorCode));
    }

    private static IEnumerable<ErrorCode> MoveReplicas(WireClient client, string path, params int[] partitions) =>
        ((AlterReplicaLogDirsResponse)client.Ask(ApiKey.AlterReplicaLogDirs, 2, new AlterReplicaLogDirsRequest
        {
            Dirs = [new() { Path = path, Topics = [new() { Name = Topic, Partitions = [.. partitions] }] }],
        })!).Results[0].Partitions.Select(partition => partition.ErrorCode);

    private static IEnumerable<long> ListEndOffsets(WireClient client) =>
        ((ListOffsetsResponse)client.Ask(ApiKey.ListOffsets, 7, new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Name = Topic,
                    Partitions =
                    [
                        .. Enumerable.Range(0, Partitions)
                            .Select(
                                index => new ListOffsetsRequest.ListOffsetsPartition
                                {
                                    PartitionIndex = index,
                                    Timestamp = -1,
                                })
                    ]
                }
            ],
        })!).Topics[0].Partitions.Select(partition => partition.Offset);

    private static void AwaitPartitionsInDirectory(WireClient client, string path) =>
        Wait.Until(() => AreAllPartitionsInDirectory(client, path), () => path);

    private static bool AreAllPartitionsInDirectory(WireClient client, string path)
    {
        var described = (DescribeLogDirsResponse)client.Ask(
            ApiKey.DescribeLogDirs, 4, new DescribeLogDirsRequest { Topics = null })!;
        Assert.All(described.Results, result => Assert.Equal(ErrorCode.None, result.ErrorCode));
        Assert.All(described.Results, result => Assert.InRange(result.UsableBytes, 1, result.TotalBytes));
        return described.Results.TrueForAll(result => result.LogDir == path
            ? result.Topics is [{ Partitions: { Count: Partitions } partitions }]
                && partitions.TrueForAll(partition => !partition.IsFutureKey)
            : result.Topics.Count == 0);
    }
}
