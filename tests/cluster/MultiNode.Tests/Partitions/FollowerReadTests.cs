using Milena.Host.Configuration;
using Milena.Model;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>Consumers are served by the replica that is close to them (KIP-392).</summary>
public sealed class FollowerReadTests
{
    private const string Topic = "near";

    [Fact]
    public async Task A_leader_sends_a_consumer_to_a_replica_in_its_rack_which_serves_it()
    {
        await using var cluster = new InProcessCluster(1, 2, 3);
        await Task.WhenAll(StartAsync(cluster, 1), StartAsync(cluster, 2), StartAsync(cluster, 3));
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 3).ErrorCode);
        await cluster.UntilProducedAsync(1, Topic);
        var leader = cluster.Describe(1, Topic).LeaderId;
        var other = (leader % 3) + 1;

        var redirected = cluster.Fetch(leader, Topic, $"rack-{other}", maxWaitMs: 30_000);
        Assert.Equal(
            (ErrorCode.None, other, true),
            (redirected.ErrorCode, redirected.PreferredReadReplica, redirected.Records.IsEmpty));
        await cluster.WhenReadableAsync(other, Topic);

        foreach (var rack in new[] { "", "rack-elsewhere", $"rack-{leader}" })
        {
            var served = cluster.Fetch(leader, Topic, rack);
            Assert.Equal(
                (ErrorCode.None, -1, false), (served.ErrorCode, served.PreferredReadReplica, served.Records.IsEmpty));
        }

        // Before Fetch version 11, clients can read only from the leader.
        Assert.Equal(ErrorCode.NotLeaderOrFollower, cluster.Fetch(other, Topic, version: 10).ErrorCode);
    }

    [Fact]
    public async Task An_unknown_replica_selector_fails_startup()
    {
        await using var cluster = new InProcessCluster(1);
        var rejected = await Assert.ThrowsAsync<StartupException>(
            () => cluster.StartAsync(1, more: ["--set", "replica.selector.class=com.example.Mine"]));
        Assert.Contains("RackAwareReplicaSelector", rejected.Message, StringComparison.Ordinal);
    }

    private static Task StartAsync(InProcessCluster cluster, int id) => cluster.StartAsync(
        id,
        more:
        [
            "--set", $"broker.rack=rack-{id}", "--set",
            "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
        ]);
}
