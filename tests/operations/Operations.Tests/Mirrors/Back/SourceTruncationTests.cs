using Milena.Client;
using Milena.Model;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Mirrors.Back;

/// <summary>Tests the request by which a failback removes records from its source.</summary>
public sealed class SourceTruncationTests
{
    private const string Topic = "orders";

    [Fact]
    public async Task A_truncation_needs_Delete_on_the_topic()
    {
        await using var source = await MilenaTestBroker.StartAsync(new TestBrokerOptions
        {
            Topics = [Topic],
            Settings = new Dictionary<string, string>
            {
                ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                ["allow.everyone.if.no.acl.found"] = "true",
            },
        });
        var admin = source.Client.Admin;
        var topic = await admin.DescribeTopicAsync(Topic);
        var writes = new AclRule(AclResourceType.Topic, Topic, "User:*", AclOperation.Write);
        (await admin.CreateAclsAsync([writes])).ThrowIfFailed();

        var error = await Assert.ThrowsAnyAsync<ClientException>(() => TruncateAsync(source, topic, savedEnd: 2));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, error.Code);

        (await admin.CreateAclsAsync([writes with { Operation = AclOperation.Delete }])).ThrowIfFailed();
        await TruncateAsync(source, topic, savedEnd: 2);
    }

    [SkippableFact]
    public async Task A_replica_that_was_down_drops_the_records_before_it_can_lead()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts three nodes, and restarts one.");
        await using var source = await MilenaTestBroker.StartAsync(new() { Nodes = 3 });
        var admin = source.Client.Admin;
        await admin.CreateTopicAsync(Topic, 1, 3);
        await Backlogs.SendAsync(source.Client.Producer, Topic, "kept");
        await Backlogs.SendAsync(source.Client.Producer, Topic, "removed");
        var topic = await admin.DescribeTopicAsync(Topic);
        var follower = topic.Partitions[0].Replicas.First(id => id != topic.Partitions[0].Leader);
        await source.KillAsync(follower);

        topic = await admin.DescribeTopicAsync(Topic);
        await TruncateAsync(source, topic, savedEnd: 2);
        await source.RestartAsync(follower);
        await Wait.WhenAsync(source.NextChangeAsync, AreAllInSyncAgainAsync);

        var logs = source.RunningNodes().Select(node => node.Replicas.Find(new TopicPartition(Topic, 0))!.Log);
        Assert.Equal([1L, 1, 1], logs.Select(log => log.LogEndOffset));

        async Task<bool> AreAllInSyncAgainAsync()
        {
            var partition = (await admin.DescribeTopicAsync(Topic)).Partitions[0];
            return partition.LeaderEpoch > topic.Partitions[0].LeaderEpoch && partition.InSyncReplicas.Count == 3;
        }
    }

    private static Task TruncateAsync(MilenaTestBroker source, TopicDescription topic, long savedEnd)
    {
        var truncations = new Dictionary<int, PartitionTruncation>
        {
            [0] = new(topic.Partitions[0].LeaderEpoch, Offset: 1, savedEnd),
        };
        return source.Client.Admin.TruncateForMirrorAsync(
            "old", topic, truncations, validateOnly: false, CancellationToken.None);
    }
}
