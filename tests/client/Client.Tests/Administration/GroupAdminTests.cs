using Milena.Model;

namespace Milena.Client.Tests.Administration;

[Collection(MilenaServer.Collection)]
public sealed class GroupAdminOnMilenaTests(MilenaServer server) : GroupAdminTests(server);

[Collection(KafkaServer.Collection)]
[Trait("Set", "Full")]
public sealed class GroupAdminOnKafkaTests(KafkaServer server) : GroupAdminTests(server);

public abstract class GroupAdminTests(IAdminServer server) : AdministrationTest(server)
{
    [SkippableFact]
    public async Task A_group_is_described_with_its_members_and_deleted_when_they_are_gone()
    {
        await Admin.CreateTopicAsync("read", partitions: 2);
        await Client.Producer.SendAsync("read", null, [1], partition: 1);
        await using (var consumer = Client.CreateConsumer<string, byte[]>(["read"], "readers"))
        {
            await consumer.NextAsync(Deadline);
            var described = await Admin.DescribeGroupAsync("readers", includeAuthorizedOperations: true);
            Assert.Equal(
                ("readers", "Stable", "classic", "consumer", "range"),
                (described.Id, described.State, described.Type, described.ProtocolType, described.Assignor));
            var member = Assert.Single(described.Members);
            Assert.Equal("milena-client", member.ClientId);
            Assert.Equal(
                [new("read", 0), new TopicPartition("read", 1)],
                member.Partitions.OrderBy(partition => partition.Partition));
            Assert.Contains(AclOperation.Delete, described.AuthorizedOperations!);
            Assert.Contains(
                new GroupListing("readers", "Stable", "classic", "consumer"), await Admin.ListGroupsAsync());
            Assert.DoesNotContain(
                await Admin.ListGroupsAsync(states: ["Empty"], types: ["classic"]), group => group.Id == "readers");
            Assert.Equal(
                ErrorCode.NonEmptyGroup,
                (await Assert.ThrowsAsync<ClientException>(() => Admin.DeleteGroupAsync("readers"))).Code);
        }

        await Admin.DeleteGroupAsync("readers");
        Assert.Equal(
            ErrorCode.GroupIdNotFound,
            (await Assert.ThrowsAsync<ClientException>(() => Admin.DescribeGroupAsync("readers"))).Code);
    }

    [SkippableFact]
    public async Task Offsets_of_a_group_are_set_listed_and_deleted()
    {
        await Admin.CreateTopicAsync("offsets", partitions: 2);
        var first = new TopicPartition("offsets", 0);
        var second = new TopicPartition("offsets", 1);
        (await Admin.AlterGroupOffsetsAsync(
            "placed", new Dictionary<TopicPartition, long> { [first] = 7, [second] = 9 })).ThrowIfFailed();
        (await Admin.AlterGroupOffsetsAsync(
            "placed", new Dictionary<TopicPartition, CommittedOffset> { [second] = new(10, Metadata: "by hand") }))
            .ThrowIfFailed();
        var offsets = await Admin.ListGroupOffsetsAsync("placed");
        Assert.Equal(
            [(first, 7, ""), (second, 10L, "by hand")],
            offsets.OrderBy(offset => offset.Key.Partition)
                .Select(offset => (offset.Key, offset.Value.Offset, offset.Value.Metadata!)));

        (await Admin.DeleteGroupOffsetsAsync("placed", [first])).ThrowIfFailed();
        Assert.Equal([second], (await Admin.ListGroupOffsetsAsync("placed")).Keys);
        (await Admin.DeleteGroupsAsync(["placed"])).ThrowIfFailed();
        Assert.Empty(await Admin.ListGroupOffsetsAsync("placed"));
    }

    [SkippableFact]
    public async Task Offsets_of_an_active_group_cannot_be_altered_but_its_members_can_be_removed()
    {
        await Admin.CreateTopicAsync("busy", partitions: 1);
        await Client.SendAsync("busy", "key", "value");
        var partition = new TopicPartition("busy", 0);
        await using var consumer = Client.CreateConsumer<string, string>(["busy"], "workers");
        await consumer.NextAsync(Deadline);
        var offsets = new Dictionary<TopicPartition, long> { [partition] = 0 };
        var rejected = (await Admin.AlterGroupOffsetsAsync("workers", offsets)).Errors[partition];
        Assert.Equal(ErrorCode.UnknownMemberId, rejected.Code);
        Assert.Contains("has members", rejected.Message, StringComparison.Ordinal);

        var member = Assert.Single((await Admin.RemoveMembersAsync("workers")).Succeeded);
        var unknown = await Admin.RemoveMembersAsync("workers", instanceIds: ["nobody"]);
        Assert.Equal(ErrorCode.UnknownMemberId, unknown.Errors["nobody"].Code);
        // The consumer still runs, and joins again under another id at its next heartbeat.
        await Server.WhenAsync(
            async () =>
                !(await Admin.DescribeGroupAsync("workers")).Members.Any(description => description.Id == member),
            expected: "the member is removed");
    }

    [SkippableFact]
    public async Task A_missing_group_or_topic_fails_only_its_own_result()
    {
        await Admin.CreateTopicAsync("some", partitions: 1);
        (await Admin.AlterGroupOffsetsAsync("existing", new Dictionary<TopicPartition, long> { [new("some", 0)] = 0 }))
            .ThrowIfFailed();
        var described = await Admin.DescribeGroupsAsync(["existing", "missing"]);
        Assert.Equal(("Empty", 0), (described["existing"].State, described["existing"].Members.Count));
        Assert.Equal(ErrorCode.GroupIdNotFound, described.Errors["missing"].Code);
        Assert.Equal(ErrorCode.GroupIdNotFound, (await Admin.DeleteGroupsAsync(["missing"])).Errors["missing"].Code);
        var altered = await Admin.AlterGroupOffsetsAsync(
            "existing", new Dictionary<TopicPartition, long> { [new("no-such-topic", 0)] = 0, [new("some", 0)] = 1 });
        Assert.Equal([new TopicPartition("some", 0)], altered.Succeeded);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, altered.Errors[new("no-such-topic", 0)].Code);
    }
}
