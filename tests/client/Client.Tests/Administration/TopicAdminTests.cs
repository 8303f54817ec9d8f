using Milena.Model;

namespace Milena.Client.Tests.Administration;

[Collection(MilenaServer.Collection)]
public sealed class TopicAdminOnMilenaTests(MilenaServer server) : TopicAdminTests(server);

[Collection(KafkaServer.Collection)]
[Trait("Set", "Full")]
public sealed class TopicAdminOnKafkaTests(KafkaServer server) : TopicAdminTests(server);

public abstract class TopicAdminTests(IAdminServer server) : AdministrationTest(server)
{
    [SkippableFact]
    public async Task A_topic_is_created_listed_described_and_deleted()
    {
        var created = await Admin.CreateTopicAsync(
            "orders", partitions: 3, configs: new Dictionary<string, string> { ["retention.ms"] = "3600000" });
        Assert.Equal(("orders", 3, 1), (created.Name, created.Partitions, created.ReplicationFactor));
        Assert.Equal("3600000", created.Configs!["retention.ms"]);
        await Server.WhenAsync(
            async () =>
                (await Admin.ListTopicsAsync()).Contains(new TopicListing("orders", created.Id, IsInternal: false)),
            expected: "the topic is listed");

        var described = await Admin.DescribeTopicAsync("orders");
        var broker = (await Admin.DescribeClusterAsync()).Brokers.Single().Id;
        Assert.Equal((created.Id, false, null), (described.Id, described.IsInternal, described.AuthorizedOperations));
        Assert.Equal([0, 1, 2], described.Partitions.Select(partition => partition.Partition));
        Assert.All(described.Partitions, partition => Assert.Equal([broker], partition.Replicas));

        await Admin.DeleteTopicAsync("orders");
        await Server.WhenAsync(
            async () => (await Admin.ListTopicsAsync()).All(topic => topic.Name != "orders"),
            expected: "the topic is gone");
        var gone = await Assert.ThrowsAsync<ClientException>(() => Admin.DescribeTopicAsync("orders"));
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, gone.Code);
    }

    [SkippableFact]
    public async Task Deleting_by_a_stale_topic_id_does_not_delete_the_recreated_topic()
    {
        var first = await Admin.CreateTopicAsync("again", partitions: 1);
        await Admin.DeleteTopicAsync(first.Id);
        var second = await Admin.CreateTopicAsync("again", partitions: 1);
        Assert.Equal(
            ErrorCode.UnknownTopicId,
            (await Assert.ThrowsAsync<ClientException>(() => Admin.DeleteTopicAsync(first.Id))).Code);
        await Server.WhenAsync(
            async () =>
                (await Admin.ListTopicsAsync()).Contains(new TopicListing("again", second.Id, IsInternal: false)),
            expected: "the second one is there");
    }

    [SkippableFact]
    public async Task A_failing_topic_does_not_affect_other_topics_in_the_same_call()
    {
        await Admin.CreateTopicAsync("there-already", partitions: 1);
        var created = await Admin.CreateTopicsAsync(
            [
                new NewTopic("there-already", 1),
                new NewTopic("new-one", 2),
                new NewTopic("a name!", 1),
                new NewTopic("wide", 1, ReplicationFactor: 9)
            ]);
        Assert.Equal(["new-one"], created.Succeeded);
        Assert.Equal(2, created["new-one"].Partitions);
        Assert.Equal(
            [
                ("a name!", ErrorCode.InvalidTopicException),
                ("there-already", ErrorCode.TopicAlreadyExists),
                ("wide", ErrorCode.InvalidReplicationFactor)
            ],
            created.Errors.Select(error => (error.Key, error.Value.Code))
                .OrderBy(error => error.Key, StringComparer.Ordinal));
        Assert.StartsWith(
            "Cannot create the topic 'there-already': ",
            created.Errors["there-already"].Message,
            StringComparison.Ordinal);
        var combinedError = Assert.Throws<ClientException>(created.ThrowIfFailed);
        Assert.All(
            created.Errors.Keys, name => Assert.Contains($"'{name}'", combinedError.Message, StringComparison.Ordinal));

        var deleted = await Admin.DeleteTopicsAsync(["new-one", "never-there"]);
        Assert.Equal(["new-one"], deleted.Succeeded);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, deleted.Errors["never-there"].Code);
    }

    [SkippableFact]
    public async Task ValidateOnly_creates_no_topic_or_partition()
    {
        var validated = await Admin.CreateTopicsAsync([new NewTopic("perhaps", 2)], validateOnly: true);
        validated.ThrowIfFailed();
        Assert.DoesNotContain(await Admin.ListTopicsAsync(), topic => topic.Name == "perhaps");
        await Admin.CreateTopicAsync("perhaps", partitions: 2);
        (await Admin.CreatePartitionsAsync([new NewPartitions("perhaps", 5)], validateOnly: true)).ThrowIfFailed();
        Assert.Equal(2, (await Admin.DescribeTopicAsync("perhaps")).Partitions.Count);
    }

    [SkippableFact]
    public async Task Partitions_can_be_added_with_explicit_replicas_but_not_removed()
    {
        var broker = (await Admin.DescribeClusterAsync()).Brokers.Single().Id;
        await Admin.CreateTopicsAsync([new NewTopic("placed") { Replicas = [[broker], [broker]] }]);
        await Admin.CreatePartitionsAsync("placed", total: 3);
        (await Admin.CreatePartitionsAsync([new NewPartitions("placed", 4) { Replicas = [[broker]] }])).ThrowIfFailed();
        await Server.WhenAsync(
            async () => (await Admin.DescribeTopicAsync("placed")).Partitions.Count == 4,
            expected: "the topic has four partitions");
        var fewer = await Assert.ThrowsAsync<ClientException>(() => Admin.CreatePartitionsAsync("placed", total: 2));
        Assert.Equal(ErrorCode.InvalidPartitions, fewer.Code);
    }

    [SkippableFact]
    public async Task Authorized_operations_are_reported_only_on_request()
    {
        await Admin.CreateTopicAsync("allowed", partitions: 1);
        var operations =
            (await Admin.DescribeTopicAsync("allowed", includeAuthorizedOperations: true)).AuthorizedOperations!;
        Assert.Superset(
            new HashSet<AclOperation>
            {
                AclOperation.Read,
                AclOperation.Write,
                AclOperation.Delete,
                AclOperation.AlterConfigs,
            },
            operations.ToHashSet());
        Assert.DoesNotContain(AclOperation.ClusterAction, operations);
        Assert.Contains(
            AclOperation.ClusterAction,
            (await Admin.DescribeClusterAsync(includeAuthorizedOperations: true)).AuthorizedOperations!);
        Assert.Null((await Admin.DescribeClusterAsync()).AuthorizedOperations);
    }

    [SkippableFact]
    public async Task A_duplicate_topic_name_in_one_call_throws_ArgumentException() =>
        await Assert.ThrowsAsync<ArgumentException>(
            () => Admin.CreateTopicsAsync([new NewTopic("twice", 1), new NewTopic("twice", 2)]));
}
