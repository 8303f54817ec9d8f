using Akka.Actor;
using Milena.Client;
using Milena.Host;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Keys;

/// <summary>
/// Checks key reads and key versions against a reference model during leader changes and reassignments.
/// </summary>
[Trait("Set", "Full")]
public sealed class KeyClusterTests(KeyClusterTests.Nodes nodes) : IClassFixture<KeyClusterTests.Nodes>
{
    private InProcessCluster Cluster => nodes.Cluster;

    [Fact]
    public async Task Clients_over_remoting_and_over_tcp_see_the_appends_of_each_other_seed_1()
    {
        var model = new KeyModel("transports", seed: 1);
        await using var overTcp = MilenaClient.Connect(Cluster.BootstrapServers);
        await using var overAkka = MilenaClient.Connect($"akka.tcp://milena@127.0.0.1:{Cluster.ClusterPortOf(1)}");
        await CreateTopicAsync(overTcp, model, [1, 2], [2, 3], [3, 1]);
        foreach (var writer in new[] { overAkka, overTcp })
        {
            await model.WriteAsync(writer);
            await model.CheckAsync(overTcp);
            await model.CheckAsync(overAkka);
        }
    }

    [Fact]
    public async Task All_keys_survive_a_failover_and_the_return_of_the_old_leader_seed_2()
    {
        var model = new KeyModel("failover", seed: 2) { Settings = { ["min.insync.replicas"] = "1" } };
        await using var client = MilenaClient.Connect(Cluster.BootstrapServers);
        await CreateTopicAsync(client, model, [3, 2]);
        await model.WriteAsync(client);

        await Cluster.StopAsync(3);
        try
        {
            await model.CheckAsync(client);
            await model.WriteAsync(client);
        }
        finally
        {
            Cluster.ForgetCleanStop(3);
            await Cluster.StartAsync(3, more: nodes.Arguments);
        }

        await MoveAsync(client, model, 3);
        await model.CheckAsync(client);
    }

    [Fact]
    public async Task A_partition_that_moves_to_another_broker_and_back_keeps_its_keys_seed_3()
    {
        var model = new KeyModel("moved", seed: 3, isConditionalOnly: true);
        await using var client = MilenaClient.Connect(Cluster.BootstrapServers);
        await CreateTopicAsync(client, model, [1]);
        await model.WriteAsync(client);
        foreach (var broker in new[] { 2, 1 })
        {
            await Task.WhenAll(model.WriteAsync(client), MoveAsync(client, model, broker));
            await model.CheckAsync(client);
        }
    }

    [Fact]
    public async Task Tiered_records_are_read_by_key_also_from_a_leader_that_never_had_their_segments_seed_4()
    {
        var model = new KeyModel("tiered", seed: 4)
        {
            Settings = { ["remote.storage.enable"] = "true", ["local.retention.ms"] = "1" },
        };
        await using var client = MilenaClient.Connect(Cluster.BootstrapServers);
        await CreateTopicAsync(client, model, [1]);
        await model.WriteAsync(client);
        var tiered = await WhenAllIsTieredAsync(1, model);
        await model.CheckAsync(client);

        await MoveAsync(client, model, 2);
        Assert.Equal(tiered, Cluster[2].Replicas.Find(new TopicPartition(model.Topic, 0))!.Log.LogStartOffset);
        await model.CheckAsync(client);
        await model.WriteAsync(client);
        await model.CheckAsync(client);

        // The third leader must read segments that the first two leaders uploaded.
        await WhenAllIsTieredAsync(2, model);
        await MoveAsync(client, model, 3);
        await model.CheckAsync(client);
    }

    [Fact]
    public async Task A_key_is_reported_empty_only_after_the_followers_have_deleted_its_records()
    {
        var model = new KeyModel("expired", seed: 6);
        await using var client = Cluster[1].CreateClient();
        await CreateTopicAsync(client, model, [1, 2]);
        var partition = new TopicPartition(model.Topic, 0);
        for (var round = 0; round < 20; round++)
        {
            var version = await client.Keys.AppendAsync(model.Topic, "key", KeyVersion.None, "event");
            // Advance the log start as retention does: unlike DeleteRecords, without waiting for the followers.
            var moved = new TaskCompletionSource<(ErrorCode, long)>(TaskCreationOptions.RunContinuationsAsynchronously);
            Cluster[1].Replicas.Find(partition)!.Actor.Tell(
                new ReplicaActor.MoveLogStart(version + 1, moved), ActorRefs.NoSender);
            Assert.Equal((ErrorCode.None, version + 1), await moved.Task.WaitAsync(Wait.Timeout));

            Assert.Empty((await client.Keys.ReadLatestAsync<string, string>(model.Topic, "key")).Records);

            Assert.Equal(version + 1, Cluster[2].Replicas.Find(partition)!.Log.LogStartOffset);
        }
    }

    [Theory]
    [InlineData("conditional")]
    [InlineData("plain")]
    public async Task A_deposed_leader_with_stale_metadata_does_not_return_a_stale_version(string writer)
    {
        var controller = Cluster.Ask<DescribeQuorumResponse>(1, ApiKey.DescribeQuorum, 2, new DescribeQuorumRequest
        {
            Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new()] }],
        }).Topics[0].Partitions[0].LeaderId;
        var (oldLeader, newLeader) = controller == 1 ? (2, 1) : (1, controller);
        var model = new KeyModel($"deposed-{writer}", seed: 5);
        await using var client = Cluster[newLeader].CreateClient();
        await CreateTopicAsync(client, model, [oldLeader, newLeader]);
        var version = await client.Keys.AppendAsync(model.Topic, "key", KeyVersion.None, "old");
        var topicId = Cluster[newLeader].Metadata.Current.FindTopic(model.Topic)!.Id;

        // A client could pick the blocked broker, which would not respond, so send each request to a specific node.
        using var hold = new MetadataHold(Cluster[oldLeader]);
        Cluster.CreateTopic(
            newLeader,
            new()
            {
                Name = $"held-{writer}",
                NumPartitions = -1,
                ReplicationFactor = -1,
                Assignments = [new() { BrokerIds = [newLeader] }],
            });
        await hold.Began.InTime();
        Assert.Equal(ErrorCode.None, Cluster.Reassign(newLeader, model.Topic, newLeader));
        var key = "key"u8.ToArray();
        using var batch = new RecordBatchBuilder();
        batch.Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), key, "new"u8.ToArray());
        var append = new AppendToKeysRequest
        {
            TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
            Appends = [new() { TopicId = topicId, ExpectedVersion = version, Records = new Records(batch.Build()) }],
        };
        await Wait.UntilAsync(
            () => ErrorCode.None == (writer == "plain"
                ? Cluster.Produce(newLeader, model.Topic, batch: batch.Build())
                : Cluster.Ask<AppendToKeysResponse>(newLeader, ApiKey.AppendToKeys, 0, append).Results[0].ErrorCode),
            () => "the new leader acknowledges an append");

        var read = Cluster.Ask<ReadKeyResponse>(
            oldLeader, ApiKey.ReadKey, 0, new ReadKeyRequest { TopicId = topicId, Key = key });
        Assert.True(
            read.ErrorCode != ErrorCode.None,
            $"The old leader returns version {read.Version} after a newer one was acknowledged.");
    }

    /// <param name="replicas">The replica assignment of each partition, with the leader first.</param>
    private async Task CreateTopicAsync(MilenaClient client, KeyModel model, params int[][] replicas)
    {
        (await client.Admin.CreateTopicsAsync(
            [new NewTopic(model.Topic) { Replicas = replicas, Configs = model.Settings }])).ThrowIfFailed();
        await Cluster.WhenMetadataIsAppliedAsync();
    }

    /// <summary>Completes when the broker has the only replica of the first partition, and leads it.</summary>
    private async Task MoveAsync(MilenaClient client, KeyModel model, int broker)
    {
        await client.Admin.ReassignPartitionAsync(new TopicPartition(model.Topic, 0), [broker]);
        await Cluster[broker].WhenAsync(
            image => image.FindTopic(model.Topic)?.Partitions[0] is { Replicas.Length: 1 } partition
                && partition.Leader == broker);
        await Cluster.WhenLeadersServeAsync(broker, model.Topic);
    }

    /// <returns>The log end offset.</returns>
    private async Task<long> WhenAllIsTieredAsync(int leader, KeyModel model)
    {
        var replica = Cluster[leader].Replicas.Find(new TopicPartition(model.Topic, 0))!;
        var end = replica.HighWatermark;
        await Wait.UntilAsync(
            () => replica.Log.LogStartOffset == end, () => $"the records below {end} have left the disk");
        return end;
    }

    /// <summary>
    /// Keeps a node from applying metadata after the next change, as a busy machine may for a moment.
    /// </summary>
    private sealed class MetadataHold : IDisposable
    {
        private readonly TaskCompletionSource _began = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _released = new();

        public MetadataHold(MilenaNode node) => node.Metadata.Observe(_ =>
        {
            _began.TrySetResult();
            _released.Task.GetAwaiter().GetResult();
        });

        public Task Began => _began.Task;

        public void Dispose() => _released.SetResult();
    }

    /// <summary>Three nodes with tiered storage in a folder.</summary>
    public sealed class Nodes : IAsyncLifetime
    {
        private readonly DirectoryInfo _store = Directory.CreateTempSubdirectory("milena-key-tier-");

        public InProcessCluster Cluster { get; private set; } = null!;

        internal string[] Arguments =>
        [
            "--set", "remote.log.storage.system.enable=true",
            "--set", $"milena.tier.url={new Uri(_store.FullName).AbsoluteUri}",
            "--set", "remote.log.manager.task.interval.ms=50",
            "--set", "log.retention.check.interval.ms=50",
            "--set", "milena.disk.reserve.bytes=0",
            // After a restart or an election, a new leader rejects writes for 1.5 fetch timeouts.
            "--set", "broker.session.timeout.ms=40000",
            "--set", "controller.quorum.fetch.timeout.ms=5000",
        ];

        public async Task InitializeAsync() => Cluster = await InProcessCluster.StartedAsync(3, Arguments);

        public async Task DisposeAsync()
        {
            await Cluster.DisposeAsync();
            _store.Delete(recursive: true);
        }
    }
}
