using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Mirrors;

[Collection(TwoClusters.Name)]
public sealed class MirrorIdentityTests(TwoClusters clusters)
{
    private MilenaClient Source => clusters.Source.Client;

    private MilenaClient Target => clusters.Target.Client;

    [Fact]
    public async Task A_consumer_with_a_source_leader_epoch_resumes_at_its_offset_or_at_the_cutover_offset()
    {
        var partition = new TopicPartition("epochs", 0);
        await Source.Admin.CreateTopicAsync("epochs", 1);
        await SendAsync(Source, "0", "1", "2");
        await clusters.StartAsync("epochs", "epochs");
        await clusters.WhenCaughtUpAsync("epochs");
        Assert.Equal("1", await ReadAsync(offset: 1, leaderEpoch: 7));

        // This consumer is ahead of the mirror.
        var ahead = ReadAsync(offset: 4, leaderEpoch: 7);
        await SendAsync(Source, "3", "4");
        Assert.Equal("4", await ahead);

        await clusters.PauseAsync("epochs");
        await Target.Admin.SwitchMirrorAsync("epochs", ["epochs"], now: true, Wait.Timeout);
        await Target.Admin.StopMirrorAsync("epochs");
        await SendAsync(Target, "new 5", "new 6", "new 7", "new 8");
        foreach (var leaderEpoch in new[] { 0, 1, 7 })
        {
            Assert.Equal("2", await ReadAsync(offset: 2, leaderEpoch));
            Assert.Equal("new 5", await ReadAsync(offset: 8, leaderEpoch));
        }

        Assert.Equal(
            "new 8",
            await ReadAsync(
                offset: 8, (await Target.Admin.DescribeTopicsAsync(["epochs"]))["epochs"].Partitions[0].LeaderEpoch));

        static async Task SendAsync(MilenaClient client, params string[] values)
        {
            foreach (var value in values)
            {
                await client.SendAsync("epochs", "key", value);
            }
        }

        async Task<string?> ReadAsync(long offset, int leaderEpoch)
        {
            await using var client = clusters.Target.CreateClient();
            await using var consumer = client.CreateConsumer<string, string>();
            consumer.Assign(partition);
            consumer.Seek(partition, offset, leaderEpoch);
            return (await consumer.NextBatchAsync())[0].Value;
        }
    }

    [Fact]
    public async Task A_different_batch_with_a_known_producer_id_is_not_deduplicated_even_in_unmirrored_topics()
    {
        await using var target = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = ["before"] });
        Assert.Equal(0, new WireLog(target.BootstrapServers, "before").Append(BatchOf("local")));

        await Source.Admin.CreateTopicAsync("same-id", 1);
        await target.Client.Admin.StartMirrorAsync("same-id", TwoClusters.SettingsOf(clusters.Source, "same-id"));
        await target.Client.Admin.CreateTopicAsync("after", 1);

        foreach (var topic in new[] { "after", "before" })
        {
            var log = new WireLog(target.BootstrapServers, topic);
            Assert.Equal(0, log.Append(BatchOf("local")));
            // A replica does not announce that it has its new settings.
            Wait.Until(
                () => log.Produce(BatchOf("other")).ErrorCode == ErrorCode.OutOfOrderSequenceNumber,
                () => $"{topic} rejects the batch");
            Assert.Equal(0, log.Append(BatchOf("local")));
        }

        static byte[] BatchOf(string value)
        {
            using var builder = new RecordBatchBuilder { ProducerId = 0, ProducerEpoch = 0, BaseSequence = 0 };
            builder.Add(
                DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), "key"u8.ToArray(), Encoding.UTF8.GetBytes(value));
            return builder.Build();
        }
    }

    [Fact]
    public async Task New_producer_and_schema_ids_avoid_the_sources_range_even_after_the_mirror_stops()
    {
        await using var target =
            await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = ["local"], SchemaRegistry = true });
        using var registry = new HttpClient { BaseAddress = new Uri(target.SchemaRegistryUrl), Timeout = Wait.Timeout };
        Assert.Equal(1, await RegisterAsync("int"));
        var before = await ProduceAsync();
        Assert.All(before, id => Assert.InRange(id, 0, 999));

        await Source.Admin.CreateTopicAsync("counted", 1);
        await target.Client.Admin.StartMirrorAsync("counted", TwoClusters.SettingsOf(clusters.Source, "counted"));
        await target.Client.Admin.StopMirrorAsync("counted", deleteTopics: true);
        await target.WaitForMetadataAsync();

        // The broker still has a block of earlier ids, and the transactional id has one of them.
        var after = (await ProduceAsync()).Except(before).ToList();
        Assert.Equal(2, after.Count);
        Assert.All(after, id => Assert.True(id > uint.MaxValue));

        // It began at epoch 1, and the commit has added one.
        Assert.Equal(2, (await target.Client.Admin.DescribeTransactionsAsync(["kept"]))["kept"].ProducerEpoch);
        Assert.True(await RegisterAsync("long") > 10_000_000);

        async Task<List<long>> ProduceAsync()
        {
            await using var client = target.CreateClient();
            await client.SendAsync("local", "key", "idempotent");
            await using var producer = client.CreateProducer(new ProducerOptions { TransactionalId = "kept" });
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync("local", "key"u8.ToArray(), "transactional"u8.ToArray());
            await transaction.CommitAsync();
            return
            [
                .. (await client.Admin.DescribeProducersAsync([new("local", 0)]))[new("local", 0)].Select(
                    state => state.ProducerId),
            ];
        }

        async Task<int> RegisterAsync(string type)
        {
            using var response = await registry.PostAsJsonAsync(
                $"subjects/{type}/versions", new JsonObject { ["schema"] = $"\"{type}\"" });
            return (int)(await response.Content.ReadFromJsonAsync<JsonObject>())!["id"]!;
        }
    }
}
