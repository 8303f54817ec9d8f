using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Client.Tests.Administration;

/// <summary>
/// Admin calls that need several brokers: routing to a specific broker, reassignments and membership changes.
/// </summary>
[Trait("Set", "Full")]
public sealed class AdminRoutingTests
{
    [Fact]
    public async Task Calls_are_routed_to_the_responsible_leaders_coordinators_and_brokers()
    {
        await using var cluster = await InProcessCluster.StartedAsync(
            3,
            [
                "--set", "offsets.topic.num.partitions=6", "--set", "group.initial.rebalance.delay.ms=0",
                .. StableCluster.Arguments,
            ]);
        await using var client = MilenaClient.Connect(cluster.BootstrapServers);
        var admin = client.Admin;

        // A new topic can be described immediately, whichever broker gets the request.
        var created = await admin.CreateTopicAsync("spread", partitions: 6, replicationFactor: 2);
        var described = await admin.DescribeTopicAsync("spread");
        await cluster.WhenMetadataIsAppliedAsync();
        Assert.Equal((created.Id, 6), (described.Id, described.Partitions.Count));
        Assert.Equal(3, described.Partitions.Select(partition => partition.Leader).Distinct().Count());
        Assert.Equal(6, (await admin.ListOffsetsAsync("spread", OffsetSpec.Latest)).Count);
        Assert.Equal(
            [1, 2, 3],
            (await admin.DescribeLogDirectoriesAsync(
                partitions: [new("spread", 0), new("spread", 1), new("spread", 2)])).Succeeded.Order());

        // These group ids hash to offsets partitions with different leaders, so the groups have different coordinators.
        var groups = Enumerable.Range(0, 12).Select(number => $"group-{number}").ToList();
        await Task.WhenAll(
            groups.Select(
                async group =>
                    (await admin.AlterGroupOffsetsAsync(
                        group, new Dictionary<TopicPartition, long> { [new("spread", 1)] = 1 })).ThrowIfFailed()));
        Assert.Equal(groups.Order(StringComparer.Ordinal), (await admin.ListGroupsAsync()).Select(group => group.Id));
        var groupsDescribed = await admin.DescribeGroupsAsync(groups);
        groupsDescribed.ThrowIfFailed();
        Assert.True(groupsDescribed.Values.Values.Select(group => group.Coordinator).Distinct().Count() > 1);
        (await admin.DeleteGroupsAsync(groups)).ThrowIfFailed();
        Assert.Empty(await admin.ListGroupsAsync());

        // A partition moves, and its new preferred leader takes over.
        var partition = new TopicPartition("spread", 0);
        var replicas = described.Partitions[0].Replicas;
        int[] target = [Enumerable.Range(1, 3).Single(id => !replicas.Contains(id)), replicas[0]];
        await admin.ReassignPartitionAsync(partition, target);
        await cluster.WhenMetadataIsAppliedAsync();
        await Wait.WhenAsync(
            cluster.NextChange, async () => !(await admin.ListReassignmentsAsync()).ContainsKey(partition));
        (await admin.ElectLeadersAsync([partition])).ThrowIfFailed();
        async Task<bool> HasMoved()
        {
            var moved = (await admin.DescribeTopicAsync("spread")).Partitions[0];
            return moved.Leader == target[0]
                && moved.Replicas.SequenceEqual(target);
        }

        await Wait.WhenAsync(cluster.NextChange, HasMoved, expected: "its preferred leader leads");

        // Remove a voter from the quorum. The cluster restores three voters automatically.
        await Wait.UntilAsync(async () => (await admin.DescribeQuorumAsync()).Voters.Count == 3, expected: "all vote");
        var quorum = await admin.DescribeQuorumAsync();
        var voter = quorum.Voters.First(replica => replica.Id != quorum.Leader);
        await admin.RemoveVoterAsync(voter.Id, voter.DirectoryId);

        // Stop that broker and unregister it.
        await cluster.StopAsync(voter.Id);
        await Wait.WhenAsync(
            cluster.NextChange,
            async () => (await admin.DescribeClusterAsync(includeFenced: true)).Brokers.Any(
                broker => broker.Id == voter.Id && broker.IsFenced),
            expected: "the broker is fenced");
        await admin.UnregisterBrokerAsync(voter.Id);
        await Wait.WhenAsync(
            cluster.NextChange,
            async () => (await admin.DescribeClusterAsync(includeFenced: true)).Brokers.Count == 2,
            expected: "the broker is forgotten");
    }
}
