using System.Net;
using System.Net.Sockets;
using Confluent.Kafka;
using Milena.Metadata.Image;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests.TestBrokers;

[Trait("Set", "Full")]
public sealed class MilenaTestBrokerTests
{
    [Fact]
    public async Task NextChangeAsync_completes_on_metadata_changes_rebalances_commits_kills_and_restarts()
    {
        await using var broker = await MilenaTestBroker.StartAsync();
        var admin = broker.Client.Admin;
        var deadline = Wait.Token();
        await AssertSignalsChangeAsync(() => admin.CreateTopicAsync("orders", partitions: 1, cancellation: deadline));
        await broker.Client.SendAsync("orders", "alice", "2 apples", deadline);
        // Create the offsets topic now, so that only the group coordinator can signal the next two changes.
        await admin.ListGroupOffsetsAsync("billing", deadline);
        await using (var consumer = broker.Client.CreateConsumer<string, string>(
            ["orders"], "billing", new() { AutoCommitInterval = TimeSpan.Zero }))
        {
            await AssertSignalsChangeAsync(() => consumer.NextAsync(deadline).AsTask());
            await AssertSignalsChangeAsync(() => consumer.CommitAsync(deadline));
        }

        await AssertSignalsChangeAsync(() => broker.KillAsync());
        await AssertSignalsChangeAsync(() => broker.RestartAsync(cancellation: deadline));

        async Task AssertSignalsChangeAsync(Func<Task> cause)
        {
            var change = broker.NextChangeAsync();
            await cause();
            await change.InTime();
        }
    }

    [Fact]
    public async Task A_share_group_reads_records_sent_by_the_built_in_client()
    {
        await using var broker =
            await MilenaTestBroker.StartAsync(new TestBrokerOptions { Settings = NodeFixture.Settings });
        var deadline = Wait.Token();
        await broker.Client.Admin.AlterConfigAsync(
            Client.ConfigResource.Group("packers"), "share.auto.offset.reset", "earliest", deadline);
        await broker.Client.SendAsync("orders", "alice", "2 apples", deadline);
        await using var consumer = broker.Client.CreateShareConsumer<string, string>(["orders"], "packers");
        Assert.Equal("2 apples", (await consumer.NextAsync(deadline)).Value);
    }

    [Fact]
    public async Task Confluent_clients_and_the_built_in_client_use_the_same_broker()
    {
        await using var broker = await MilenaTestBroker.StartAsync();
        using var producer = new ProducerBuilder<string, string>(
            new ProducerConfig { BootstrapServers = broker.BootstrapServers }).Build();
        await producer.ProduceAsync("orders", new Message<string, string> { Key = "alice", Value = "2 apples" });
        await broker.Client.SendAsync("orders", "bob", "3 pears");
        using var consumer = new ConsumerBuilder<string, string>(
            new ConsumerConfig
            {
                BootstrapServers = broker.BootstrapServers,
                GroupId = "billing",
                AutoOffsetReset = AutoOffsetReset.Earliest,
            })
                .Build();
        consumer.Subscribe("orders");
        Assert.Equal("2 apples", consumer.Consume(Wait.Timeout)?.Message.Value);
        Assert.Equal("3 pears", consumer.Consume(Wait.Timeout)?.Message.Value);
        consumer.Close();
    }

    [Fact]
    public async Task The_options_configure_topics_settings_and_logging()
    {
        var lines = new System.Collections.Concurrent.ConcurrentQueue<string>();
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions
        {
            Settings = new Dictionary<string, string> { ["auto.create.topics.enable"] = "false" },
            Topics =
            [
                new TestTopic("orders", Partitions: 3)
                {
                    Settings = new Dictionary<string, string> { ["cleanup.policy"] = "compact" },
                },
                "bills"
            ],
            Log = lines.Enqueue,
        });
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.BootstrapServers })
            .Build();
        var topics = admin.GetMetadata(Wait.Timeout).Topics.ToDictionary(
            topic => topic.Topic, topic => topic.Partitions.Count);
        Assert.Equal(new Dictionary<string, int> { ["orders"] = 3, ["bills"] = 1 }, topics);
        var configs = await admin.DescribeConfigsAsync(
            [new() { Type = Confluent.Kafka.Admin.ResourceType.Topic, Name = "orders" }]);
        Assert.Equal("compact", configs[0].Entries["cleanup.policy"].Value);
        var client = broker.CreateClient(new ClientOptions { CallTimeout = TimeSpan.FromMilliseconds(200) });
        var error = await Assert.ThrowsAsync<ClientException>(
            async () => await client.Producer.CountPartitionsAsync("unknown"));
        Assert.Equal(Model.ErrorCode.UnknownTopicOrPartition, error.Code);
        await client.DisposeAsync();
        Assert.Contains(lines, line => line.StartsWith("node 1 Information Milena.", StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_invalid_setting_or_topic_name_fails_startup()
    {
        var setting = new TestBrokerOptions
        {
            Settings = new Dictionary<string, string> { ["log.retention.ms"] = "soon" },
        };
        Assert.Contains(
            "log.retention.ms",
            (await Assert.ThrowsAsync<ArgumentException>(() => MilenaTestBroker.StartAsync(setting))).Message,
            StringComparison.Ordinal);
        var topic = new TestBrokerOptions { Topics = ["a/b"] };
        Assert.Contains(
            "a/b",
            (await Assert.ThrowsAsync<ArgumentException>(() => MilenaTestBroker.StartAsync(topic))).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Topic_setup_tolerates_a_topic_that_already_exists()
    {
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = ["audit"] });
        await ClusterSetup.CreateTopicsAsync(broker.TestNodes, ["audit", "orders"], CancellationToken.None);
        Assert.Empty((await broker.Client.Admin.DescribeTopicsAsync(["audit", "orders"])).Errors);
    }

    [Fact]
    public async Task A_killed_broker_restarts_with_the_same_records_and_address()
    {
        await using var broker = await MilenaTestBroker.StartAsync();
        var address = broker.BootstrapServers;
        await broker.Client.SendAsync("orders", "alice", "2 apples");
        await broker.KillAsync();
        using (var probe = new TcpClient())
        {
            await Assert.ThrowsAsync<SocketException>(
                () => probe.ConnectAsync(IPAddress.Loopback, broker.TestNodes[0].Port));
        }

        await broker.RestartAsync();
        Assert.Equal(address, broker.BootstrapServers);
        await broker.Client.SendAsync("orders", "bob", "3 pears");
        var deadline = Wait.Token();
        await using var consumer = broker.Client.CreateConsumer<string, string>(["orders"], group: null);
        Assert.Equal("2 apples", (await consumer.NextAsync(deadline)).Value);
        Assert.Equal("3 pears", (await consumer.NextAsync(deadline)).Value);
    }

    [Fact]
    public async Task A_send_to_a_killed_broker_fails_after_the_delivery_timeout()
    {
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = ["orders"] });
        await using var client = broker.CreateClient(new ClientOptions { Time = broker.Clock });
        await client.SendAsync("orders", "alice", "2 apples");
        await broker.KillAsync();
        var sending = client.SendAsync("orders", "bob", "3 pears").AsTask();
        broker.Clock.Advance(new ClientOptions().Producer.DeliveryTimeout);
        await Assert.ThrowsAsync<ClientException>(() => sending.InTime());
    }

    [Fact]
    public async Task Each_of_three_nodes_can_be_killed_and_restarted_without_data_loss()
    {
        await using var broker = await MilenaTestBroker.StartAsync(
            new TestBrokerOptions { Nodes = 3, Topics = [new TestTopic("orders", Partitions: 3)] });
        for (var node = 1; node <= 3; node++)
        {
            await broker.KillAsync(node);
            for (var key = 0; key < 10; key++)
            {
                await broker.Client.SendAsync("orders", key, node);
            }

            await broker.RestartAsync(node);
        }

        var deadline = Wait.Token();
        await using var consumer = broker.Client.CreateConsumer<int, int>(["orders"], group: null);
        var read = new List<int>();
        while (read.Count < 30)
        {
            read.Add((await consumer.NextAsync(deadline)).Value);
        }

        Assert.Equal([10, 10, 10], read.CountBy(node => node).OrderBy(node => node.Key).Select(node => node.Value));
    }

    [Fact]
    public async Task An_isolated_node_loses_leadership_and_rejoins_the_ISR_when_the_network_heals()
    {
        await using var broker = await MilenaTestBroker.StartAsync(
            new TestBrokerOptions { Nodes = 3, Topics = [new TestTopic("orders", Partitions: 3)] });
        broker.CutOff(3);
        await WhenAllPartitionsAsync(partition => partition.Leader != 3 && !partition.Isr.Contains(3), "node 3 is out");
        for (var key = 0; key < 10; key++)
        {
            await broker.Client.SendAsync("orders", key, "2 apples");
        }

        broker.Heal(3);
        await WhenAllPartitionsAsync(partition => partition.Isr.Length == 3, "node 3 is in sync again");

        Task WhenAllPartitionsAsync(Func<PartitionRegistration, bool> condition, string what) => Wait.WhenAsync(
            broker.NextChangeAsync,
            () => FindTopicOnNode(broker, 1, "orders")?.Partitions.All(condition) == true,
            expected: what);
    }

    [Fact]
    public async Task WaitForMetadataAsync_waits_for_an_isolated_node_but_not_for_a_killed_one()
    {
        await using var broker =
            await MilenaTestBroker.StartAsync(new TestBrokerOptions { Nodes = 3, Settings = StableCluster.Settings });
        // The long session timeout keeps the isolated node in the cluster. If the other nodes removed it, it would
        // restart and count as not running.
        var laggingNode = (await broker.Client.Admin.DescribeQuorumAsync()).Leader == 3 ? 2 : 3;
        await IsolateNodeAndCreateTopicAsync("first");
        using (var cancelling = new CancellationTokenSource())
        {
            var cancelled = broker.WaitForMetadataAsync(cancelling.Token);
            await cancelling.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        }

        var waiting = broker.WaitForMetadataAsync();
        Assert.False(waiting.IsCompleted);
        broker.Heal(laggingNode);
        await waiting.InTime();
        Assert.All([1, 2, 3], node => Assert.NotNull(FindTopicOnNode(broker, node, "first")));

        await IsolateNodeAndCreateTopicAsync("second");
        waiting = broker.WaitForMetadataAsync();
        Assert.False(waiting.IsCompleted);
        await broker.KillAsync(laggingNode);
        await waiting.InTime();

        Task IsolateNodeAndCreateTopicAsync(string topic)
        {
            broker.CutOff(laggingNode);
            return ClusterSetup.CreateTopicsAsync(broker.TestNodes, [topic], Wait.Token());
        }
    }

    private static TopicImage? FindTopicOnNode(MilenaTestBroker broker, int node, string topic) =>
        broker.MetadataOf(node)?.TopicsById.Values.SingleOrDefault(known => known.Name == topic);
}
