using Milena.Client;
using Milena.Model;
using Milena.Security;
using static Milena.Data.Integration.Tests.Scheduling.ScheduledTopic;

namespace Milena.Data.Integration.Tests.Scheduling;

/// <summary>Tests the up-front validation of schedules and schedule topics by the broker and the client.</summary>
public sealed class ScheduleCheckTests(SchedulerNode node) : IClassFixture<SchedulerNode>
{
    private const string DeliverInOneHour = "milena.deliver.after=1h";

    private AdminClient Admin => node.Client.Admin;

    [Theory]
    [InlineData("needs one header")]
    [InlineData("this record has 2", DeliverInOneHour, "milena.deliver.at=2020-01-01T00:00:00Z")]
    [InlineData("not seconds", "milena.deliver.at=1900000000")]
    [InlineData("milliseconds since 1970", "milena.deliver.at=2020-01-01T00:00:00")]
    [InlineData("milliseconds since 1970", "milena.deliver.at=2020-01-01T00:00:00.123456789")]
    [InlineData("milliseconds since 1970", "milena.deliver.at")]
    [InlineData("with the unit", "milena.deliver.after=30")]
    [InlineData("with the unit", "milena.deliver.after=-1s")]
    [InlineData("with the unit", "milena.deliver.after=1.5h")]
    [InlineData("at most 366 days", "milena.deliver.after=367d")]
    [InlineData("at most 366 days", "milena.deliver.after=9223372036854775807d")]
    [InlineData("at most 366 days", "milena.deliver.at=9999-01-01T00:00:00Z")]
    public async Task A_schedule_needs_one_valid_time(string reason, params string[] headers)
    {
        var topic = await CreateAsync(node.Client);
        await AssertRejectedAsync(reason, topic.SendAsync("key", "value", headers));
    }

    [Fact]
    public async Task Key_size_missing_keys_and_timed_cancels_are_validated()
    {
        var topic = await CreateAsync(node.Client);
        await topic.SendAsync(new string('k', 1024), "value", "milena.deliver.after=366d");
        await AssertRejectedAsync(
            "may have 1024 bytes", topic.SendAsync(new string('k', 1025), "value", DeliverInOneHour));
        await AssertRejectedAsync("needs a key", topic.SendAsync(null, "value", DeliverInOneHour));
        await AssertRejectedAsync("cannot have a delivery time", topic.SendAsync("key", null, DeliverInOneHour));
    }

    [Fact]
    public async Task A_compressed_schedule_is_rejected_if_its_tombstone_would_be_too_large()
    {
        var topic = await CreateAsync(node.Client, settings: "max.message.bytes=600");
        await using var producer = node.Client.CreateProducer(
            new ProducerOptions { Compression = CompressionCodec.Zstd });
        var text = Serdes.For<string>();
        await AssertRejectedAsync(
            "The tombstone of",
            producer.ScheduleAsync(topic.Name, new string('k', 1000), "value", text, text, Now).AsTask());
    }

    [Theory]
    [InlineData("max.message.bytes", "1000", "max.message.bytes (1000) of the target")]
    [InlineData("cleanup.policy", "compact", "milena.deliver.key needs a value")]
    [InlineData("confluent.value.schema.validation", "true", "names no schema")]
    public async Task A_schedule_that_violates_the_target_topic_settings_is_rejected(
        string setting, string value, string reason)
    {
        var topic = await CreateAsync(node.Client);
        await topic.SendAsync("key", new string('v', 1000), DeliverInOneHour, "milena.deliver.key");
        await Admin.AlterConfigAsync(ConfigResource.Topic(topic.Target), setting, value);
        await AssertRejectedAsync(
            reason, topic.SendAsync("key", new string('v', 1000), DeliverInOneHour, "milena.deliver.key"));
    }

    [Fact]
    public async Task A_target_with_a_key_index_limits_keys_and_may_refuse_all_schedules()
    {
        var topic = await CreateAsync(node.Client);
        await Admin.AlterConfigAsync(ConfigResource.Topic(topic.Target), KeyIndexes.Setting, "true");
        await AssertRejectedAsync(
            "key index is 4096",
            topic.SendAsync("key", "value", DeliverInOneHour, $"milena.deliver.key={new string('k', 4097)}"));
        await Admin.AlterConfigAsync(ConfigResource.Topic(topic.Target), KeyIndexes.ConditionalOnlySetting, "true");
        await AssertRejectedAsync("only conditional appends", topic.SendAsync("key", "value", DeliverInOneHour));
    }

    [Fact]
    public async Task Only_cancels_are_accepted_after_the_target_is_deleted()
    {
        var topic = await CreateAsync(node.Client);
        await Admin.DeleteTopicAsync(topic.Target);
        await AssertRejectedAsync("does not exist", topic.SendAsync("key", "value", DeliverInOneHour));
        Assert.Equal(0, (await topic.SendAsync("key", null)).Offset);
    }

    [Fact]
    public async Task Schedules_and_cancels_need_the_right_to_write_to_the_target()
    {
        var topic = await CreateAsync(node.Client);
        await using var alice = node.ClientOf(Principal.User("alice"));
        await AllowAsync(topic.Name);
        await AssertRejectedAsync(
            nameof(ErrorCode.TopicAuthorizationFailed), alice.ScheduleAsync(topic.Name, "key", "denied", Now).AsTask());
        await AssertRejectedAsync(
            nameof(ErrorCode.TopicAuthorizationFailed), alice.CancelScheduleAsync(topic.Name, "key").AsTask());

        // SQL asks the same authorizer before it writes for a user.
        Assert.False(IsAllowed(Principal.User("alice"), Operation.Write, Resource.Topic(topic.Name)));

        await AllowAsync(topic.Target);
        await alice.ScheduleAsync(topic.Name, "key", "allowed", Now);
        Assert.Equal("allowed", (await topic.ReceiveAsync(1))[0].Value);

        async Task AllowAsync(string name) =>
            (await Admin.CreateAclsAsync([new(AclResourceType.Topic, name, "User:alice", AclOperation.Write)]))
                .ThrowIfFailed();
    }

    [Fact]
    public async Task The_scheduler_may_write_targets_and_neither_read_them_nor_use_other_topics()
    {
        var topic = await CreateAsync(node.Client);
        bool IsSchedulerAllowed(Operation operation, Resource resource) =>
            IsAllowed(Principal.Service("scheduler"), operation, resource);
        Assert.True(IsSchedulerAllowed(Operation.Write, Resource.Topic(topic.Target)));
        Assert.False(IsSchedulerAllowed(Operation.Read, Resource.Topic(topic.Target)));
        Assert.False(IsSchedulerAllowed(Operation.Delete, Resource.Topic(topic.Name)));
        Assert.False(IsSchedulerAllowed(Operation.Write, Resource.Topic("payroll")));
        Assert.False(IsSchedulerAllowed(Operation.Write, Resource.TransactionalId("payroll")));
    }

    [Fact]
    public async Task The_target_cleanup_policy_and_partition_count_are_fixed_at_creation()
    {
        var topic = await CreateAsync(node.Client);
        await Admin.CreateTopicAsync("filled", 1, 1, new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        await AssertRejectedAsync(
            "when a topic is created",
            Admin.AlterConfigAsync(ConfigResource.Topic("filled"), TargetSetting, topic.Target));
        await AssertRejectedAsync("when a topic is created", topic.SetAsync(TargetSetting, "filled"));
        await AssertRejectedAsync(
            "when a topic is created",
            Admin.AlterConfigsAsync(ConfigResource.Topic(topic.Name), [ConfigChange.Reset(TargetSetting)]));
        await AssertRejectedAsync("cleanup.policy=compact", topic.SetAsync("cleanup.policy", "compact,delete"));
        await AssertRejectedAsync("cannot change", Admin.CreatePartitionsAsync(topic.Name, 2));
        await AssertRejectedAsync(
            "no effect", Admin.AlterConfigAsync(ConfigResource.Topic("filled"), "milena.schedule.paused", "true"));
    }

    [Theory]
    [InlineData("must name a topic", "no name")]
    [InlineData("belongs to the cluster", "__consumer_offsets")]
    [InlineData("belongs to the cluster", "_schemas")]
    [InlineData("cannot itself be", "new")]
    [InlineData("cleanup.policy=compact", "orders", "cleanup.policy=delete")]
    [InlineData("at least 3600000", "orders", "delete.retention.ms=3599999")]
    [InlineData("settings of its target", "orders", "confluent.value.schema.validation=true")]
    [InlineData("settings of its target", "orders", "milena.key.index=true")]
    [InlineData("dead letters", "orders", "errors.deadletterqueue.group.enable=true")]
    public Task Creating_a_schedule_topic_with_invalid_settings_is_rejected(
        string reason, string target, params string[] settings) =>
        AssertRejectedAsync(reason, Admin.CreateTopicAsync("new", 1, 1, SettingsFor(target, settings)));

    [Fact]
    public async Task A_schedule_topic_cannot_target_another_schedule_topic()
    {
        await Admin.CreateTopicAsync("first", 1, 1, SettingsFor("second"));
        await AssertRejectedAsync("cannot itself be", Admin.CreateTopicAsync("second", 1, 1, SettingsFor("third")));
        await AssertRejectedAsync("cannot itself be", Admin.CreateTopicAsync("zeroth", 1, 1, SettingsFor("first")));

        // Topics in one request are validated independently, so this cycle is detected only when a record is written.
        NewTopic[] cycle =
            [new("ping") { Configs = SettingsFor("pong") }, new("pong") { Configs = SettingsFor("ping") }];
        (await Admin.CreateTopicsAsync(cycle)).ThrowIfFailed();
        await AssertRejectedAsync(
            "is itself a schedule topic", node.Client.ScheduleAsync("ping", "key", "value", Now).AsTask());
    }

    [Fact]
    public async Task The_client_refuses_to_schedule_in_an_ordinary_or_missing_topic()
    {
        var topic = await CreateAsync(node.Client);
        await AssertRejectedAsync(
            "is no schedule topic", node.Client.ScheduleAsync(topic.Target, "key", "value", Tomorrow).AsTask());
        await AssertRejectedAsync(
            "is no schedule topic", node.Client.CancelScheduleAsync(topic.Target, "key").AsTask());
        Assert.Empty(await topic.ReadAllAsync(topic.Target));

        await AssertRejectedAsync("mistyped", node.Client.ScheduleAsync("mistyped", "key", "value", Tomorrow).AsTask());
        Assert.Null(node.Node.Metadata.Current.FindTopic("mistyped"));
    }

    private bool IsAllowed(Principal principal, Operation operation, Resource resource) =>
        node.Node.Context.Cluster.Authorizer!.IsAllowed(principal, "127.0.0.1", operation, resource);

    private static async Task AssertRejectedAsync(string reason, Task call)
    {
        var error = await Assert.ThrowsAnyAsync<ClientException>(() => call);
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }
}
