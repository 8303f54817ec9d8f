using Microsoft.Extensions.Logging.Abstractions;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Model;
using Milena.Node;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>How a node without a broker treats the topics of its services.</summary>
[Trait("Set", "Full")]
public sealed class ServiceTopicTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-service-topics-");

    [Fact]
    public async Task A_topic_with_a_name_that_the_controller_does_not_know_gains_replicas()
    {
        await using var cluster = await InProcessCluster.StartedAsync(2, "--set", "offsets.topic.num.partitions=1");
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, "shop-status", replicationFactor: 1).ErrorCode);

        await using var node = await StartAsync(
            cluster, "--roles", "connect", "--connect-listen", "127.0.0.1:0",
            "--set", "connect.status.storage.topic=shop-status");

        await cluster.WhenAsync(
            () => cluster[1].Metadata.Current.FindTopic("shop-status")!.Partitions[0].Replicas.Length == 2,
            () => "the topic has two replicas");
    }

    [Fact]
    public async Task The_node_is_not_ready_while_a_topic_has_no_leader()
    {
        await using var cluster = await InProcessCluster.StartedAsync(1, "--set", "offsets.topic.replication.factor=1");
        await cluster.StartAsync(2);
        await cluster[1].WhenBrokersAreAsync([1, 2]);
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = "connect-status",
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [new() { PartitionIndex = 0, BrokerIds = [2] }],
        };
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, topic).ErrorCode);
        await cluster.StopAsync(2);

        await using var node = await StartAsync(cluster, "--roles", "connect", "--connect-listen", "127.0.0.1:0");

        await Wait.UntilAsync(
            () => node.Health.NotReady() is ["The topic connect-status of its service connect lacks a leader"]);
    }

    [Fact]
    public async Task The_registry_loads_only_after_that_of_another_product_has_left()
    {
        await using var cluster = await InProcessCluster.StartedAsync(
            1, "--set", "offsets.topic.num.partitions=1", "--set", "group.initial.rebalance.delay.ms=0");
        var memberId = await JoinAsForeignRegistryAsync(cluster);
        MilenaNode? node = null;

        // A check that times out on a busy machine lets the registry load, so the start is repeated.
        await Wait.UntilAsync(async () =>
        {
            await (node?.DisposeAsync() ?? ValueTask.CompletedTask);
            node = await StartAsync(cluster, "--roles", "registry", "--registry-listen", "127.0.0.1:0");
            await Wait.UntilAsync(async () => IsLoaded(node) || (await ListWarningsAsync(node)).Count > 0);
            return !IsLoaded(node);
        });

        await using var waiting = node!;
        Assert.Contains("Another product's schema registry is active", Assert.Single(await ListWarningsAsync(waiting)));
        var leave = new LeaveGroupRequest { GroupId = "schema-registry", MemberId = memberId };
        Assert.Equal(ErrorCode.None, cluster.Ask<LeaveGroupResponse>(1, ApiKey.LeaveGroup, 1, leave).ErrorCode);
        await Wait.UntilAsync(() => IsLoaded(waiting));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static IServiceEndpoint GetRegistry(MilenaNode node) => node.Context.EndpointOf(RegistryModule.Port.Key)!;

    private static bool IsLoaded(MilenaNode node) => GetRegistry(node).Routes.Any();

    private static Task<IReadOnlyList<string>> ListWarningsAsync(MilenaNode node) =>
        ((IHealthCheck)GetRegistry(node)).FindWarningsAsync(Wait.Timeout, Wait.Token());

    private static async Task<string> JoinAsForeignRegistryAsync(InProcessCluster cluster)
    {
        var find = new FindCoordinatorRequest { Key = "schema-registry" };
        var join = new JoinGroupRequest
        {
            GroupId = "schema-registry",
            ProtocolType = "sr",
            SessionTimeoutMs = 600_000,
            RebalanceTimeoutMs = 600_000,
            Protocols = [new() { Name = "v0" }],
        };
        var joined = await Wait.UntilAsync(
            () =>
            {
                // The first request creates the offsets topic.
                cluster.Ask<FindCoordinatorResponse>(1, ApiKey.FindCoordinator, 1, find);
                return Task.FromResult(cluster.Ask<JoinGroupResponse>(1, ApiKey.JoinGroup, 3, join));
            },
            response => response.ErrorCode == ErrorCode.None);
        return joined.MemberId;
    }

    private Task<MilenaNode> StartAsync(InProcessCluster cluster, params string[] options)
    {
        string[] arguments = ["--bootstrap-server", cluster.BootstrapServers, "--data", _folder.FullName, .. options];
        var configuration = NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, arguments), []);
        return MilenaNode.StartAsync(configuration, NullLoggerFactory.Instance, TimeProvider.System, Wait.Token());
    }
}
