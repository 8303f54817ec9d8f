using System.Buffers.Binary;
using System.Net.Http.Json;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Model;
using Milena.Node;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Services;

/// <summary>
/// Node 1 serves the registry, node 2 leads a topic with schema validation, and node 3 hosts the registry's topic.
/// </summary>
[Trait("Set", "Full")]
public sealed class RemoteSchemaValidationTests
{
    private const string Topic = "orders";

    [Fact]
    public async Task Schema_lookups_preserve_record_order_and_producers_get_a_retriable_error_while_schemas_are_unavailable()
    {
        await using var cluster = new InProcessCluster(1, 2, 3) { Modules = NodeModules.All };
        // With a single replica, the schemas become unavailable when node 3 stops.
        string[] singleReplica = ["--set", "offsets.topic.replication.factor=1"];
        await Task.WhenAll(
            cluster.StartAsync(1, more: ["--registry-listen", "127.0.0.1:0", .. singleReplica]),
            cluster.StartAsync(2, more: singleReplica),
            cluster.StartAsync(3, more: singleReplica));
        await cluster[1].WhenBrokersAreAsync(1, 2, 3);
        CreateTopic(cluster, "_schemas", on: 3, new() { Name = "cleanup.policy", Value = "compact" });
        CreateTopic(cluster, Topic, on: 2, new() { Name = "confluent.value.schema.validation", Value = "true" });

        var known = await RegisterAsync(cluster, "\"int\"");
        await using (var client = cluster[1].CreateClient())
        {
            await client.SendAsync(Topic, (byte[]?)null, FrameWithSchemaId(known));
            const int Records = 200;
            for (var record = 0; record < Records; record++)
            {
                // Every 50th record has a new schema that the leader must look up. Later records must not overtake it.
                var schema = record % 50 == 0
                    ? await RegisterAsync(cluster, $$"""{"type":"fixed","name":"F{{record}}","size":1}""")
                    : known;
                await client.PostAsync(Topic, record, FrameWithSchemaId(schema));
            }

            await client.Producer.FlushAsync();
            await using var consumer = client.CreateConsumer<int, byte[]>();
            consumer.Assign(new Dictionary<Milena.Model.TopicPartition, long> { [new(Topic, 0)] = 1 });
            for (var record = 0; record < Records; record++)
            {
                Assert.Equal(record, (await consumer.NextAsync()).Key);
            }
        }

        await cluster.StopAsync(3);
        Assert.Equal(ErrorCode.None, cluster.Produce(2, Topic, batch: Batch(known)));
        // Schema 99999 does not exist. Until the leader notices that node 3 is down, it treats its cache as complete.
        await Wait.UntilAsync(
            () => cluster.Produce(2, Topic, batch: Batch(99999)) == ErrorCode.NotEnoughReplicas,
            () => "the producer has to wait");
        await cluster.StartAsync(3);
        await Wait.UntilAsync(
            () => cluster.Produce(2, Topic, batch: Batch(99999)) == ErrorCode.InvalidRecord,
            () => "the schemas can be read again");
    }

    private static void CreateTopic(
        InProcessCluster cluster, string topic, int on, CreateTopicsRequest.CreatableTopicConfig config) =>
            Assert.Equal(ErrorCode.None, cluster.CreateTopic(
            1,
            new CreateTopicsRequest.CreatableTopic
            {
                Name = topic,
                NumPartitions = -1,
                ReplicationFactor = -1,
                Assignments = [new() { BrokerIds = [on] }],
                Configs = [config]
            }).ErrorCode);

    private static async Task<int> RegisterAsync(InProcessCluster cluster, string schema)
    {
        using var http = new HttpClient();
        await Wait.UntilAsync(() => IsCompatibilityOff(cluster, http), () => "the registry takes its setting");
        return await RegisteredSchemas.AddAsync(http, cluster, $"/subjects/{Topic}-value/versions", new { schema });
    }

    private static bool IsCompatibilityOff(InProcessCluster cluster, HttpClient http)
    {
        using var response = http.PutAsJsonAsync(
            new Uri(cluster[1].AddressOf(RegistryModule.Port)!, "/config"), new { compatibility = "NONE" })
            .GetAwaiter()
            .GetResult();
        return response.IsSuccessStatusCode;
    }

    private static byte[] Batch(int schema)
    {
        using var builder = new RecordBatchBuilder();
        return builder.Add(TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds(), default, FrameWithSchemaId(schema))
            .Build();
    }

    /// <summary>Returns the magic byte 0, the four-byte schema id, and one byte of data.</summary>
    private static byte[] FrameWithSchemaId(int id)
    {
        var bytes = new byte[6];
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(1), id);
        return bytes;
    }
}
