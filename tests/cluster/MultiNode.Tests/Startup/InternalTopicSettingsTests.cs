using Milena.Client;
using Milena.Host.Configuration;
using Milena.Model;
using Milena.Node;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>Tests internal topic settings whose values are valid for a Kafka broker, but invalid for a topic.</summary>
public sealed class InternalTopicSettingsTests
{
    [Fact]
    public async Task Invalid_values_are_corrected_and_logged_so_that_groups_and_transactions_work()
    {
        string[] settings =
        [
            "offsets.topic.num.partitions=1", "offsets.topic.segment.bytes=1000", "offsets.topic.compression.codec=9",
            "transaction.state.log.num.partitions=1", "transaction.state.log.segment.bytes=1",
            "share.coordinator.state.topic.num.partitions=1", "share.coordinator.state.topic.segment.bytes=1048575",
            "share.coordinator.state.topic.compression.codec=-1",
            "log.retention.bytes=1",
        ];
        using var logs = new CapturedLogs();
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        await using var cluster = new InProcessCluster(1);
        var node =
            await cluster.StartAsync(1, logs, more: [.. settings.SelectMany(setting => new[] { "--set", setting })]);
        Assert.Equal(ErrorCode.None, cluster.FindCoordinator(1, "jobs").ErrorCode);
        var transactionCoordinatorRequest = new FindCoordinatorRequest { Key = "id", KeyType = 1 };
        Assert.Equal(
            ErrorCode.None,
            cluster.Ask<FindCoordinatorResponse>(1, ApiKey.FindCoordinator, 3, transactionCoordinatorRequest)
                .ErrorCode);

        // A share group writes to both the offsets topic and the share state topic.
        await using var client = node.CreateClient();
        cluster.CreateTopic(1, "jobs", 1);
        await client.Admin.AlterConfigAsync(
            ConfigResource.Group("jobs"), "share.auto.offset.reset", "earliest", timeout.Token);
        await client.SendAsync("jobs", "key", "job", cancellation: timeout.Token);
        await using var consumer = client.CreateShareConsumer<string, string>(["jobs"], "jobs");
        Assert.Equal("job", (await consumer.NextAsync(timeout.Token)).Value);
        Assert.Equal("-1", cluster.SettingOf(1, TopicNames.ShareGroupState, "retention.bytes"));
        Assert.Contains(
            "The setting offsets.topic.segment.bytes is 1048576 instead of 1000: no topic has smaller segments",
            logs.Messages);
    }

    [Fact]
    public void The_partition_count_is_capped_at_the_topic_creation_limit()
    {
        var configuration = NodeConfiguration.Load(
            CommandLine.Parse(NodeModules.All, ["start", "--set", "offsets.topic.num.partitions=10001"]), []);
        Assert.Equal(10_000, configuration.Kafka.GetInt("offsets.topic.num.partitions"));
    }

    [Fact]
    public async Task A_failure_to_create_an_internal_topic_is_logged_once()
    {
        using var logs = new CapturedLogs();
        await using var cluster = new InProcessCluster(1);
        await cluster.StartAsync(1, logs);
        // This name collides with __consumer_offsets, because '.' and '_' count as the same character.
        cluster.CreateTopic(1, "__consumer.offsets", 1);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, cluster.FindCoordinator(1, "jobs").ErrorCode);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, cluster.FindCoordinator(1, "jobs").ErrorCode);
        Assert.Single(
            logs.Messages,
            message =>
                message.StartsWith("The internal topic __consumer_offsets cannot be made", StringComparison.Ordinal));
    }
}
