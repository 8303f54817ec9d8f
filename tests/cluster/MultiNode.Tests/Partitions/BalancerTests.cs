using System.Net;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Host.Configuration;
using Milena.Host.Health;
using Milena.Metadata.Controller.Balancing;
using Milena.Model;
using Milena.Platform;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>Tests that the balancer moves replicas onto a new node and off a decommissioned node.</summary>
[Trait("Set", "Full")]
public sealed class BalancerTests
{
    private const string Topic = "shared";
    private const int Partitions = 8;

    [Fact]
    public async Task Adding_and_decommissioning_nodes_under_load_rebalances_replicas_without_losing_records()
    {
        await using var cluster = await InProcessCluster.StartedAsync(3);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 3, Partitions).ErrorCode);
        SetBrokerConfig(cluster, null, "milena.balancer.enable", "true");
        SetBrokerConfig(cluster, null, "milena.balancer.settle.ms", "500");
        SetBrokerConfig(cluster, null, "milena.balancer.partitions.in.flight", "3");
        await using var load = new TopicUnderLoad(cluster, Topic, Partitions, askedAt: 1);
        await load.WhenMoreAreAcknowledgedAsync(20);

        await cluster.StartAsync(4);
        await cluster.WhenAsync(
            () => Enumerable.Range(1, 4).All(id => CountReplicas(cluster, id) == 6)
                && cluster.Reassignments(1).Topics.Count == 0,
            () => "each node holds a fourth of 24 replicas");
        await load.WhenMoreAreAcknowledgedAsync(20);

        SetBrokerConfig(cluster, 3, "milena.broker.decommission", "true");
        await using var endpoints =
            await HealthEndpoints.StartAsync(new HostPort("127.0.0.1", 0), NullLoggerFactory.Instance);
        endpoints.Node = cluster[2].Health;
        await cluster.WhenAsync(() => IsEmpty(endpoints, 3), () => "node 3 is empty");
        // Node 2 reported that node 3 is empty. Node 1's metadata may lag slightly.
        await cluster.WhenAsync(() => CountReplicas(cluster, 3) == 0, () => "node 1 knows it too");
        await Wait.UntilAsync(
            () => Enumerable.Range(0, Partitions).All(index => !cluster.HasFolder(3, $"{Topic}-{index}")),
            () => "its replicas are deleted");
        await load.WhenMoreAreAcknowledgedAsync(20);
        await cluster.StopAsync(3);
        await load.WhenMoreAreAcknowledgedAsync(20);
        Assert.Equal(0, await load.LostAsync(askedAt: 1));
    }

    [Fact]
    public async Task A_decommission_moves_nothing_to_a_disk_without_room_and_says_so()
    {
        await using var cluster = await InProcessCluster.StartedAsync(2);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 1, Partitions).ErrorCode);
        SetBrokerConfig(cluster, null, "milena.balancer.settle.ms", "0");
        SetBrokerConfig(cluster, 1, DiskReserve.Setting, $"{1L << 60}");

        SetBrokerConfig(cluster, 2, "milena.broker.decommission", "true");

        await cluster.WhenAsync(
            () => DecommissionProgress.Of(cluster[2].Metadata.Current) is [{ WithoutRoom: Partitions / 2 }],
            () => "node 2 knows that its replicas find no room");
        Assert.Equal(Partitions / 2, CountReplicas(cluster, 2));
    }

    private static void SetBrokerConfig(InProcessCluster cluster, int? broker, string name, string value) =>
        Assert.Equal(ErrorCode.None, cluster.ConfigureBroker(1, broker, name, value));

    private static int CountReplicas(InProcessCluster cluster, int id) =>
        cluster.DescribeAll(1, Topic).Count(partition => partition.ReplicaNodes.Contains(id));

    private static bool IsEmpty(HealthEndpoints endpoints, int id)
    {
        using var client = new HttpClient();
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(endpoints.Address, "decommission"));
        using var response = client.Send(request);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        var brokers = JsonDocument.Parse(response.Content.ReadAsStream()).RootElement.GetProperty("brokers");
        // The list is empty until the queried node has applied the decommission setting.
        return brokers.GetArrayLength() == 1
            && brokers[0].GetProperty("id").GetInt32() == id
            && brokers[0].GetProperty("empty").GetBoolean();
    }
}
