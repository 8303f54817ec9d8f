using Milena.Host;
using Milena.Host.Configuration;
using Milena.Model;
using Milena.Node;
using Milena.Protocol;
using Milena.Support;

namespace Milena.MultiNode.Tests.Membership;

public sealed class FailureDetectorTests
{
    private const string Topic = "orders";

    private static readonly string[] LongTimeoutSettings =
    [
        "--set", "broker.session.timeout.ms=90000", "--set", "controller.quorum.fetch.timeout.ms=50000",
        "--set", "controller.quorum.election.timeout.ms=1500", "--set", "controller.quorum.request.timeout.ms=2000",
        "--set", "replica.lag.time.max.ms=120000", "--set", "auto.leader.rebalance.enable=false",
    ];

    /// <summary>
    /// Exceeds the default timeouts for elections, fencing and unresponsive followers. In the nightly profile it also
    /// exceeds the timeouts that make a node restart.
    /// </summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(
        Environment.GetEnvironmentVariable("PROFILE") == "nightly" ? 15 : 4.5);

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task A_pause_shorter_than_the_configured_timeouts_changes_no_leader_and_no_controller()
    {
        Skip.If(OperatingSystem.IsWindows(), "processes are paused by a signal");
        using NodeProcess first = new(), second = new(), third = new();
        NodeProcess[] nodes = [first, second, third];
        var addresses = Array.ConvertAll(nodes, _ => $"127.0.0.1:{FreePorts.InARow(2)}");
        await Task.WhenAll(nodes.Select((node, index) => Task.Run(() => node.Start(
            [
                "--node-id", $"{index}", "--cluster-listen", addresses[index], "--join", string.Join(',', addresses),
                .. LongTimeoutSettings,
            ]))));

        // With this minimum, no follower leaves the ISR only because this machine's disk is slow.
        var minInSync = new CreateTopicsRequest.CreatableTopicConfig { Name = "min.insync.replicas", Value = "3" };
        var topic = new CreateTopicsRequest
        {
            Topics = [new() { Name = Topic, NumPartitions = 6, ReplicationFactor = 3, Configs = [minInSync] }],
        };
        Until(
            () => Ask<CreateTopicsResponse>(first, ApiKey.CreateTopics, 7, topic).Topics[0].ErrorCode
                == ErrorCode.TopicAlreadyExists,
            "a topic");
        Until(
            () => nodes.All(node => PartitionsAt(node).Count(partition => partition.IsrNodes.Count == 3) == 6),
            "all replicas are in sync");
        ProduceToAll(nodes);
        var controller = DescribeController(first);
        var before = DescribePartitionStates(first);

        // Pause the controller, and then another node.
        foreach (var paused in new[] { controller.Id, (controller.Id + 1) % 3 })
        {
            nodes[paused].Pause(true);
            await Task.Delay(Pause);
            var during = DescribePartitionStates(nodes[(paused + 1) % 3]);
            nodes[paused].Pause(false);
            Assert.Equal(before, during);
            ProduceToAll(nodes);
        }

        Assert.All(
            nodes,
            node => Assert.Equal((controller, before), (DescribeController(node), DescribePartitionStates(node))));
    }

    [Fact]
    public void Broker_timeouts_extend_Akka_timeouts_that_are_not_set_explicitly()
    {
        const string pause = "akka.cluster.failure-detector.acceptable-heartbeat-pause";
        var akka = AkkaSettings.Of(Configure([.. LongTimeoutSettings, "--set", "broker.heartbeat.interval.ms=2000"]));
        Assert.Equal(TimeSpan.FromSeconds(90), akka.GetTimeSpan(pause));
        Assert.Equal(TimeSpan.FromSeconds(2), akka.GetTimeSpan("akka.cluster.failure-detector.heartbeat-interval"));
        Assert.Equal(TimeSpan.FromSeconds(90.5), akka.GetTimeSpan("akka.remote.dot-netty.tcp.connection-timeout"));
        Assert.Equal(TimeSpan.FromSeconds(1.5), AkkaSettings.Of(Configure([])).GetTimeSpan(pause));
        Assert.Equal(
            TimeSpan.FromSeconds(7),
            AkkaSettings.Of(Configure([.. LongTimeoutSettings, "--set", $"{pause}=7s"])).GetTimeSpan(pause));
    }

    private static NodeConfiguration Configure(string[] arguments) =>
        NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, ["start", .. arguments]), []);

    private static void Until(Func<bool> condition, string what) => Wait.Until(condition, () => what);

    private static void ProduceToAll(NodeProcess[] nodes)
    {
        for (var index = 0; index < 6; index++)
        {
            var request = new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = 30_000,
                TopicData =
                [
                    new()
                    {
                        Name = Topic,
                        PartitionData = [new() { Index = index, Records = new Records(Batches.Plain()) }],
                    },
                ],
            };
            Until(
                () => nodes.Any(
                    node => Ask<ProduceResponse>(node, ApiKey.Produce, 9, request).Responses[0].PartitionResponses[0].ErrorCode
                        == 0),
                $"partition {index} takes a record");
        }
    }

    private static (int Id, int Epoch) DescribeController(NodeProcess node)
    {
        var request = new DescribeQuorumRequest
        {
            Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new()] }],
        };
        DescribeQuorumResponse response = null!;
        Until(
            () => (response = Ask<DescribeQuorumResponse>(node, ApiKey.DescribeQuorum, 2, request)).Topics
                is [{ Partitions: [{ ErrorCode: 0 }] }],
            "the quorum's leader responds");
        return (response.Topics[0].Partitions[0].LeaderId, response.Topics[0].Partitions[0].LeaderEpoch);
    }

    private static string DescribePartitionStates(NodeProcess node) =>
        string.Join("; ", PartitionsAt(node).OrderBy(partition => partition.PartitionIndex)
            .Select(
                partition => $"leader {partition.LeaderId} in epoch {partition.LeaderEpoch}, {partition.IsrNodes.Count} in sync"));

    private static List<MetadataResponse.MetadataResponsePartition> PartitionsAt(NodeProcess node) =>
        Ask<MetadataResponse>(node, ApiKey.Metadata, 12, new MetadataRequest { Topics = [new() { Name = Topic }] })
            .Topics[0].Partitions;

    private static TResponse Ask<TResponse>(NodeProcess node, ApiKey key, short version, IRequestMessage request)
        where TResponse : class, IResponseMessage
    {
        using var client = new WireClient(node.Host, node.Port);
        return (TResponse?)client.Ask(key, version, request)
            ?? throw new IOException($"The node closed the connection after {key}. Its log:\n{node.Output}");
    }
}
