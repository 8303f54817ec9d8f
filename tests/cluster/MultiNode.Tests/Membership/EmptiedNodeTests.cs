using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

/// <summary>Tests a node that restarts with an empty data directory.</summary>
[Trait("Set", "Full")]
public sealed class EmptiedNodeTests
{
    private const string Topic = "alone";
    private const sbyte Unclean = 1;

    [Fact]
    public async Task A_partition_whose_only_replica_was_wiped_has_no_leader_until_an_unclean_election()
    {
        await using var cluster = new InProcessCluster(1, 2);
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        await cluster.StartAsync(3);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 1).ErrorCode);
        Assert.Equal(ErrorCode.None, cluster.Reassign(1, Topic, 3));
        await cluster.WhenAsync(
            () => cluster.Describe(1, Topic) is { LeaderId: 3, ReplicaNodes: [3] }, () => "3 alone has the partition");
        await cluster.WhenMetadataIsAppliedAsync();
        await cluster.UntilProducedAsync(3, Topic);

        await cluster.StopAsync(3);
        Directory.Delete(cluster.FolderOf(3), recursive: true);
        using var logs = new CapturedLogs();
        await cluster.StartAsync(3, logs);
        Assert.Contains($"{Topic}-0", await logs.WhenLoggedAsync("accept the loss"), StringComparison.Ordinal);
        await cluster.WhenAsync(
            () => cluster.Describe(1, Topic).LeaderId == PartitionRegistration.NoLeader,
            () => "the partition has no leader");

        Assert.Equal(ErrorCode.None, ElectUncleanLeader(cluster));
        await cluster.WhenAsync(() => cluster.Describe(3, Topic).LeaderId == 3, () => "3 leads the partition");
        Assert.True(cluster.Fetch(3, Topic).Records.IsEmpty);
        await cluster.UntilProducedAsync(3, Topic);

        await cluster.StopAsync(3);
        await cluster.StartAsync(3);
        await cluster.WhenReadableAsync(3, Topic);
    }

    [Fact]
    public async Task The_stale_voter_entry_of_a_wiped_node_does_not_make_it_safe_to_stop_another_voter()
    {
        await using var cluster = new InProcessCluster(1);
        await StartThreeVotersAsync(cluster);
        await Wait.UntilAsync(
            () => cluster[1].Health.SafeToRestart().IsSafe && cluster[3].Health.SafeToRestart().IsSafe,
            () => "each of the others can be spared");
        var oldDirectoryId = cluster.VotersSeenBy(1)[2];

        await cluster.StopAsync(2);
        Directory.Delete(cluster.FolderOf(2), recursive: true);
        await cluster.StartAsync(2, more: ["--set", "controller.quorum.auto.join.enable=false"]);
        // Check both nodes: one leads the quorum, and the other must learn of the stale voter from the leader.
        foreach (var id in new[] { 1, 3 })
        {
            await Wait.UntilAsync(
                () => cluster[id].Health.SafeToRestart().Reasons.Any(
                    reason => reason.Contains(Uuid.ToText(oldDirectoryId), StringComparison.Ordinal)),
                () => $"node {id} is needed, and says why");
        }

        Assert.Equal(oldDirectoryId, cluster.VotersSeenBy(1)[2]);
    }

    [Fact]
    public async Task A_wiped_node_rejoins_the_quorum_automatically_so_another_voter_can_be_stopped()
    {
        await using var cluster = new InProcessCluster(1);
        using var logs = new CapturedLogs();
        await StartThreeVotersAsync(cluster, logs);
        var oldDirectoryId = cluster.VotersSeenBy(1)[2];

        await cluster.StopAsync(2);
        Directory.Delete(cluster.FolderOf(2), recursive: true);
        await cluster.StartAsync(2);
        await Wait.UntilAsync(
            () => cluster.VotersSeenBy(1) is { Count: 3 } voters && voters[2] != oldDirectoryId,
            () => "node 2 votes with its new directory");
        await logs.WhenLoggedAsync($"its old one, {Uuid.ToText(oldDirectoryId)}, no longer votes");
        await Wait.UntilAsync(() => cluster[3].Health.SafeToRestart().IsSafe, () => "node 3 can be spared");
        await cluster.StopAsync(3);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 2).ErrorCode);
    }

    private static async Task StartThreeVotersAsync(InProcessCluster cluster, ILoggerFactory? logs = null)
    {
        logs ??= NullLoggerFactory.Instance;
        await cluster.StartAsync(1, logs);
        await Task.WhenAll(cluster.StartAsync(2, logs), cluster.StartAsync(3, logs));
        await Wait.UntilAsync(() => cluster.VotersSeenBy(1).Count == 3, () => "all three vote");
    }

    private static ErrorCode ElectUncleanLeader(InProcessCluster cluster) =>
        cluster.Ask<ElectLeadersResponse>(1, ApiKey.ElectLeaders, 2, new ElectLeadersRequest
        {
            ElectionType = Unclean,
            TopicPartitions = [new() { Topic = Topic, Partitions = [0] }],
            TimeoutMs = 20_000,
        }).ReplicaElectionResults[0].PartitionResult[0].ErrorCode;
}
