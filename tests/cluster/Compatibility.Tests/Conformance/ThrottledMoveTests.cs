using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// Throttled partition moves between nodes (KIP-73) and between log directories (KIP-113), started by Kafka's tool.
/// </summary>
[Trait("Set", "Full")]
public sealed class ThrottledMoveTests : IDisposable
{
    private const string Topic = "moved";
    private const string Topics = "org.apache.kafka.tools.TopicCommand";
    private const string Reassign = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand";
    private const sbyte TopicType = 2;
    private const sbyte BrokerType = 4;
    private const int BatchBytes = 250_000;
    private const int Batches = 24;
    private const int BytesPerSecond = 1_000_000;

    /// <summary>
    /// The burst allowed above the limit: one response of <c>replica.fetch.max.bytes</c> or one chunk of a copy,
    /// and a margin because file sizes are sampled late.
    /// </summary>
    private const int AllowedBurstBytes = 1_200_000;

    private readonly NodeProcess[] _nodes;
    private readonly int[] _clusterPorts = [.. Enumerable.Range(0, 3).Select(_ => FreePorts.InARow(2))];
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-throttled-");

    public ThrottledMoveTests() =>
        _nodes = [.. Enumerable.Range(1, 3).Select(id => new NodeProcess(string.Join(',', DirectoriesOf(id))))];

    private string Servers => string.Join(',', _nodes.Select(node => node.Address));

    public void Dispose()
    {
        foreach (var node in _nodes)
        {
            node.Dispose();
        }

        _folder.Delete(recursive: true);
    }

    [SkippableFact]
    public void A_move_between_nodes_honors_the_throttle_and_verify_removes_the_throttle()
    {
        Skip.IfNot(TestProfile.IsNightly, "it runs Kafka's tools for a minute; PROFILE=nightly has it");
        var libraries = StartClusterAndFillTopic("1:2");
        var plan = WriteReassignmentPlan("""{"topic":"moved","partition":0,"replicas":[3,2]}""");
        using var move = new Move(() => GetPartitionBytes(DirectoriesOf(3)));
        Run(libraries, Reassign, "--reassignment-json-file", plan, "--execute", "--throttle", $"{BytesPerSecond}");
        Assert.Equal($"{BytesPerSecond}", GetBrokerConfig(1, "leader.replication.throttled.rate"));
        Assert.Equal($"{BytesPerSecond}", GetBrokerConfig(3, "follower.replication.throttled.rate"));
        Assert.Equal("0:1,0:2", GetTopicConfig("leader.replication.throttled.replicas"));
        Assert.Equal("0:3", GetTopicConfig("follower.replication.throttled.replicas"));
        move.AwaitEnd();
        AwaitVerified(libraries, plan, @"moved-0 is completed");
        Assert.All(
            [1, 2, 3],
            broker =>
                Assert.Null(
                    GetBrokerConfig(broker, "leader.replication.throttled.rate")
                        ?? GetBrokerConfig(broker, "follower.replication.throttled.rate")));
        Assert.Equal(
            "",
            GetTopicConfig("leader.replication.throttled.replicas")
                + GetTopicConfig("follower.replication.throttled.replicas"));
        Assert.Matches(@"Replicas: 3,2\s", Run(libraries, Topics, "--describe", "--topic", Topic));
    }

    [SkippableFact]
    public void A_move_between_log_directories_honors_the_throttle_and_verify_removes_the_throttle()
    {
        Skip.IfNot(TestProfile.IsNightly, "it runs Kafka's tools for a minute; PROFILE=nightly has it");
        var libraries = StartClusterAndFillTopic("1:2");
        var targetDirectory = DirectoriesOf(1).Single(path => !Directory.Exists(Path.Combine(path, $"{Topic}-0")));
        var plan = WriteReassignmentPlan(
            $$"""{"topic":"moved","partition":0,"replicas":[1,2],"log_dirs":["{{targetDirectory}}","any"]}""");
        using var move = new Move(() => GetPartitionBytes(targetDirectory));
        Run(libraries, Reassign, "--reassignment-json-file", plan, "--execute", "--replica-alter-log-dirs-throttle", $"{BytesPerSecond}");
        Assert.Equal($"{BytesPerSecond}", GetBrokerConfig(1, "replica.alter.log.dirs.io.max.bytes.per.second"));
        move.AwaitEnd();
        AwaitVerified(libraries, plan, @"moved-0-1 completed successfully");
        Assert.Null(GetBrokerConfig(1, "replica.alter.log.dirs.io.max.bytes.per.second"));
        Assert.True(Directory.Exists(Path.Combine(targetDirectory, $"{Topic}-0")));
    }

    private string[] DirectoriesOf(int id) =>
        [Path.Combine(_folder.FullName, $"{id}", "first"), Path.Combine(_folder.FullName, $"{id}", "second")];

    /// <returns>The folder of Kafka's jars.</returns>
    private string StartClusterAndFillTopic(string replicas)
    {
        var libraries = KafkaTools.Libraries();
        Task.WaitAll([.. Enumerable.Range(0, 3).Select(index => Task.Run(() => _nodes[index].Start(
            "--node-id", $"{index + 1}", "--cluster-listen", $"127.0.0.1:{_clusterPorts[index]}", "--join",
            string.Join(',', _clusterPorts.Select(port => $"127.0.0.1:{port}")))))]);
        Run(libraries, Topics, "--create", "--topic", Topic, "--replica-assignment", replicas);
        using var client = new WireClient("127.0.0.1", _nodes[0].Port);
        for (var batch = 0; batch < Batches; batch++)
        {
            var response = (ProduceResponse)client.Ask(ApiKey.Produce, 12, new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = 10_000,
                TopicData =
                [
                    new()
                    {
                        Name = Topic,
                        PartitionData =
                        [
                            new() { Records = new Records(Support.Batches.Plain(valueBytes: BatchBytes)) },
                        ],
                    }
                ],
            })!;
            Assert.Equal(ErrorCode.None, response.Responses[0].PartitionResponses[0].ErrorCode);
        }

        return libraries;
    }

    private string WriteReassignmentPlan(string partition)
    {
        var path = Path.Combine(_folder.FullName, "plan.json");
        File.WriteAllText(path, $$"""{"version":1,"partitions":[{{partition}}]}""");
        return path;
    }

    private void AwaitVerified(string libraries, string plan, string pattern) =>
        Wait.Until(
            () => Regex.IsMatch(Run(libraries, Reassign, "--reassignment-json-file", plan, "--verify"), pattern),
            expected: pattern);

    private string? GetBrokerConfig(int broker, string name) =>
        DescribeConfig(broker, BrokerType, broker.ToString(CultureInfo.InvariantCulture), name);

    private string? GetTopicConfig(string name) => DescribeConfig(1, TopicType, Topic, name);

    /// <returns>Null if the response has no value for the config.</returns>
    private string? DescribeConfig(int brokerId, sbyte type, string resource, string name)
    {
        using var client = new WireClient("127.0.0.1", _nodes[brokerId - 1].Port);
        var response = (DescribeConfigsResponse)client.Ask(ApiKey.DescribeConfigs, 4, new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = type, ResourceName = resource, ConfigurationKeys = [name] }],
        })!;
        Assert.Equal(ErrorCode.None, response.Results[0].ErrorCode);
        return response.Results[0].Configs.SingleOrDefault()?.Value;
    }

    private string Run(string libraries, string tool, params string[] arguments) =>
        KafkaTools.Run(libraries, tool, Servers, arguments);

    /// <summary>Sums the segment sizes of the replica or its future copy. Null while neither folder exists.</summary>
    private static long? GetPartitionBytes(params string[] directories)
    {
        string[] folders = [.. directories.SelectMany(path => Directory.GetDirectories(path, $"{Topic}-0*"))];
        try
        {
            return folders.Length == 0
                ? null
                : folders.SelectMany(folder => Directory.GetFiles(folder, "*.log"))
                    .Sum(file => new FileInfo(file).Length);
        }
        catch (IOException) when (!Array.TrueForAll(folders, Directory.Exists))
        {
            // The future copy's folder was just renamed to the replica's name. Try again.
            return GetPartitionBytes(directories);
        }
    }

    /// <summary>
    /// Samples a move's progress and asserts that it stays within the throttle. Create it before the move.
    /// </summary>
    private sealed class Move : IDisposable
    {
        private readonly CancellationTokenSource _end = new(Wait.Timeout);
        private readonly Task _watching;

        public Move(Func<long?> bytes) => _watching = Task.Run(() => WatchAsync(bytes));

        public void AwaitEnd() => _watching.GetAwaiter().GetResult();

        public void Dispose()
        {
            _end.Cancel();
            _end.Dispose();
        }

        private async Task WatchAsync(Func<long?> bytes)
        {
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
            var clock = Stopwatch.StartNew();
            var began = TimeSpan.Zero;
            for (var moved = 0L; moved < Batches * BatchBytes;)
            {
                Assert.True(await timer.WaitForNextTickAsync(_end.Token));
                var sampledAt = clock.Elapsed;
                if (bytes() is not { } currentBytes)
                {
                    began = sampledAt;
                    continue;
                }

                moved = currentBytes;
                var elapsed = clock.Elapsed - began;
                Assert.True(
                    moved <= (BytesPerSecond * Math.Max(1, elapsed.TotalSeconds)) + AllowedBurstBytes,
                    $"{moved} bytes have moved within {elapsed}.");
            }
        }
    }
}
