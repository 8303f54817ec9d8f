using Milena.Client;
using Milena.Commands;
using Milena.Host.Configuration;
using Milena.Host.Recovery;
using Milena.Model;
using Milena.Storage;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Recovery;

[Trait("Set", "Full")]
public sealed class RecoverCommandTests
{
    private const string Topic = "orders";

    [Fact]
    public async Task One_survivor_of_three_continues_with_its_records_and_a_former_voter_is_fenced()
    {
        await using var cluster = await StartWithRecordAsync();
        await cluster.StopAsync(1);
        var refusal = await Assert.ThrowsAsync<CommandException>(() => RecoverAsync(cluster, 1, "--yes"));
        Assert.StartsWith("Voter 2 runs with its disk", refusal.Message);
        await Task.WhenAll(cluster.StopAsync(2), cluster.StopAsync(3));
        refusal = await Assert.ThrowsAsync<CommandException>(() => RecoverAsync(cluster, 1));
        Assert.Contains("--yes", refusal.Message);
        Assert.False(cluster.HasFolder(1, "metadata.before.recovery.1"));

        Assert.Contains("lost nodes  2, 3", await RecoverAsync(cluster, 1, "--forget", "--yes"));

        await cluster.StartAsync(1);
        await cluster.WhenReadableAsync(1, Topic);
        await cluster.UntilProducedAsync(1, Topic);
        refusal = await Assert.ThrowsAsync<CommandException>(() => RecoverAsync(cluster, 1, "--yes"));
        Assert.Contains("Stop the node first", refusal.Message);

        var former = await cluster.StartAsync(2);
        Assert.Contains("recovered without this node", (await former.Ended.InTime()).Reason);
        await cluster.StopAsync(2);
        var fenced = await Assert.ThrowsAsync<StartupException>(() => cluster.StartAsync(2));
        Assert.Contains("recovered without this node", fenced.Message);
        Assert.True(cluster.HasFolder(2, $"{Topic}-0"));
    }

    [Fact]
    public async Task A_sole_voter_with_a_damaged_log_keeps_the_topics_that_only_its_disk_knows()
    {
        await using var cluster = await InProcessCluster.StartedAsync();
        var segment = LogFiles.Path(Path.Combine(cluster.FolderOf(1), "__cluster_metadata-0"), 0, LogFiles.LogSuffix);
        var bytesWithoutTopic = new FileInfo(segment).Length;
        cluster.CreateTopic(1, Topic, replicationFactor: 1);
        await cluster.UntilProducedAsync(1, Topic);
        await cluster.StopAsync(1);
        await File.WriteAllBytesAsync(segment, (await File.ReadAllBytesAsync(segment))[..((int)bytesWithoutTopic + 9)]);
        var failure = await Assert.ThrowsAsync<StartupException>(() => cluster.StartAsync(1));
        Assert.Contains("milena cluster recover", failure.Message);

        Assert.Contains("were written, and cannot be read", await RecoverAsync(cluster, 1, "--yes"));

        await cluster.StartAsync(1);
        await cluster.WhenReadableAsync(1, Topic);
        await cluster.UntilProducedAsync(1, Topic);
    }

    [Fact]
    public async Task A_group_continues_where_an_emptied_partition_does_and_keeps_its_later_commits()
    {
        await using var cluster = await InProcessCluster.StartedAsync(1, "--set", "offsets.topic.num.partitions=2");
        cluster.CreateTopic(1, Topic, replicationFactor: 1);
        await cluster.UntilProducedAsync(1, Topic);
        await CommitAsync(1);
        await cluster.StopAsync(1);
        Directory.Delete(Path.Combine(cluster.FolderOf(1), $"{Topic}-0"), recursive: true);
        foreach (var checkpoint in Directory.GetFiles(cluster.FolderOf(1), "*-checkpoint"))
        {
            File.Delete(checkpoint);
        }

        await RecoverAsync(cluster, 1, "--yes");

        await cluster.StartAsync(1);
        await cluster.UntilProducedAsync(1, Topic);
        Assert.Equal(0, await ReadCommitAsync());
        await CommitAsync(1);
        await cluster.StopAsync(1);
        await cluster.StartAsync(1);
        Assert.Equal(1, await ReadCommitAsync());

        async Task CommitAsync(long offset)
        {
            await using var client = cluster[1].CreateClient();
            await client.Admin.AlterGroupOffsetsAsync(
                "billing", new Dictionary<TopicPartition, long> { [new(Topic, 0)] = offset });
        }

        async Task<long> ReadCommitAsync()
        {
            await using var client = cluster[1].CreateClient();
            return Assert.Single(await client.Admin.ListGroupOffsetsAsync("billing")).Value.Offset;
        }
    }

    [Fact]
    public async Task A_running_node_without_a_vote_is_not_given_up()
    {
        await using var cluster = new InProcessCluster(1);
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        await cluster.StopAsync(1);

        var refusal = await Assert.ThrowsAsync<CommandException>(() => RecoverAsync(cluster, 1, "--yes"));

        Assert.StartsWith("Node 2 runs with its disk", refusal.Message);
    }

    [SkippableFact]
    public async Task Two_survivors_keep_the_newest_records_and_topics_and_a_replacement_copies_them()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts three nodes twice.");
        await using var cluster = await StartWithRecordAsync();
        await cluster.StopAsync(1);
        await cluster.UntilProducedAsync(2, Topic);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(2, "later", replicationFactor: 2).ErrorCode);
        await cluster.WhenMetadataIsAppliedAsync();
        await Task.WhenAll(cluster.StopAsync(2), cluster.StopAsync(3));
        Directory.Delete(cluster.FolderOf(3), recursive: true);
        string[] exports = [cluster.FolderOf(1) + ".json", cluster.FolderOf(2) + ".json"];
        await RecoverAsync(cluster, 1, "--export", exports[0]);
        await RecoverAsync(cluster, 2, "--export", exports[1]);
        string[] options = ["--survivors", string.Join(',', exports), "--yes"];

        Assert.Contains("Node 2 has the metadata", await RecoverAsync(cluster, 1, options));
        Assert.Contains("recovered already", await RecoverAsync(cluster, 1, options));
        await RecoverAsync(cluster, 2, options);

        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2), cluster.StartAsync(3));
        await cluster.WhenAsync(() => cluster.Describe(1, Topic) is { LeaderId: > 0, IsrNodes.Count: 3 });
        await Wait.UntilAsync(
            () => cluster.Fetch(cluster.Describe(1, Topic).LeaderId, Topic).HighWatermark >= 2,
            () => "both records are served");
        Assert.NotNull(cluster[1].Metadata.Current.FindTopic("later"));
        await Wait.UntilAsync(() => cluster.VotersSeenBy(1).Count == 3, () => "all three vote");
    }

    private static async Task<InProcessCluster> StartWithRecordAsync()
    {
        var cluster = await InProcessCluster.StartedAsync(3);
        var topic = new Protocol.CreateTopicsRequest.CreatableTopic
        {
            Name = Topic,
            NumPartitions = 1,
            ReplicationFactor = 3,
            Configs = [new() { Name = "min.insync.replicas", Value = "2" }],
        };
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, topic).ErrorCode);
        await cluster.UntilProducedAsync(1, Topic);
        await cluster.WhenAsync(() => cluster.Describe(1, Topic).IsrNodes.Count == 3);
        return cluster;
    }

    private static async Task<string> RecoverAsync(InProcessCluster cluster, int id, params string[] more)
    {
        using var output = new StringWriter();
        string[] arguments =
            ["--data", cluster.FolderOf(id), "--cluster-listen", $"127.0.0.1:{cluster.ClusterPortOf(id)}", .. more];
        Assert.Equal(0, await new RecoverCommand([]).RunAsync(arguments, new Terminal(output, output)));
        return output.ToString();
    }
}
