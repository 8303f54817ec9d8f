using System.Buffers.Binary;
using System.Net.Http.Json;
using System.Text.Json;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Model;
using Milena.Node;
using Milena.Protocol;
using Milena.SchemaRegistry;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Services;

/// <summary>Tests topics that accept only records with registered schemas.</summary>
public sealed class SchemaValidationTests(SchemaValidationTests.Node node) : IClassFixture<SchemaValidationTests.Node>
{
    private const string Prefix = "io.confluent.kafka.serializers.subject.";

    public sealed class Node : IAsyncLifetime
    {
        private readonly HttpClient _http = new();

        public InProcessCluster Cluster { get; private set; } = null!;

        public MilenaClient Client { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            Cluster = await InProcessCluster.StartedAsync(NodeModules.All, 1, "--registry-listen", "127.0.0.1:0");
            Client = Cluster[1].CreateClient();
        }

        public async Task<string> CreateTopicAsync(params (string Name, string Value)[] settings)
        {
            var topic = $"orders-{Guid.NewGuid():N}";
            await Client.Admin.CreateTopicAsync(
                topic, 1, 1, settings.ToDictionary(setting => setting.Name, setting => setting.Value));
            return topic;
        }

        public async Task<int> RegisterAsync(string subject, string schema, string schemaType = "AVRO")
        {
            return await RegisteredSchemas.AddAsync(
                _http, Cluster, $"/subjects/{subject}/versions", new { schema, schemaType });
        }

        public async Task DisposeAsync()
        {
            _http.Dispose();
            await Client.DisposeAsync();
            await Cluster.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_value_is_accepted_only_if_its_schema_is_registered_under_the_topics_subject()
    {
        var topic = await node.CreateTopicAsync(("confluent.value.schema.validation", "true"));
        var otherSubjectId = await node.RegisterAsync($"{topic}-other", """{"type":"fixed","name":"F","size":3}""");
        var id = await node.RegisterAsync($"{topic}-value", "\"long\"");
        Assert.Equal(0, (await SendAsync(topic, null, FrameWithSchemaId(id))).Offset);
        Assert.Contains(
            $"The value names schema 99999, which is not registered under the subject {topic}-value.",
            await AssertRejectedAsync(topic, null, FrameWithSchemaId(99999)));
        Assert.Contains(
            $"schema {otherSubjectId}, which is not registered",
            await AssertRejectedAsync(topic, null, FrameWithSchemaId(otherSubjectId)));
        Assert.Contains("The value names no schema", await AssertRejectedAsync(topic, null, "plain text"u8.ToArray()));
        // Tombstones are not validated, and key validation is off.
        Assert.Equal(1, (await SendAsync(topic, "any key"u8.ToArray(), null)).Offset);
    }

    [Fact]
    public async Task A_schema_is_accepted_right_after_registration_and_rejected_after_its_subject_is_deleted()
    {
        var topic = await node.CreateTopicAsync(("confluent.value.schema.validation", "true"));
        for (var version = 1; version <= 5; version++)
        {
            var id = await node.RegisterAsync(
                $"{topic}-value",
                $$"""{"type":"record","name":"R{{topic[7..]}}","aliases":["a{{version}}"],"fields":[]}""");
            Assert.Equal(version - 1, (await SendAsync(topic, null, FrameWithSchemaId(id))).Offset);
        }

        using var http = new HttpClient { BaseAddress = node.Cluster[1].AddressOf(RegistryModule.Port) };
        var newest = (await http.GetFromJsonAsync<JsonElement>(
            new Uri($"/subjects/{topic}-value/versions/latest", UriKind.Relative)))
            .GetProperty("id").GetInt32();
        (await http.DeleteAsync(new Uri($"/subjects/{topic}-value", UriKind.Relative))).Dispose();
        // The registry instance that validates records sees the deletion slightly later than the HTTP one.
        string? error = null;
        await Wait.UntilAsync(
            () => (error = FindError(topic, FrameWithSchemaId(newest))) is not null,
            () => "the schema is not known any more");
        Assert.Contains("not registered", error);
    }

    [Theory]
    [InlineData("RecordNameStrategy", "com.acme.{0}")]
    [InlineData("TopicRecordNameStrategy", "{1}-com.acme.{0}")]
    public async Task The_subject_can_be_derived_from_the_record_name(string strategy, string subject)
    {
        var topic = await node.CreateTopicAsync(
            ("confluent.key.schema.validation", "true"), ("confluent.key.subject.name.strategy", Prefix + strategy));
        var name = $"K{Guid.NewGuid():N}";
        var id = await node.RegisterAsync(
            string.Format(null, subject, name, topic),
            $$"""{"type":"record","name":"{{name}}","namespace":"com.acme","fields":[]}""");
        var other = await node.RegisterAsync(
            $"{topic}-key", $$"""{"type":"record","name":"{{name}}2","namespace":"com.acme","fields":[]}""");
        Assert.Equal(0, (await SendAsync(topic, FrameWithSchemaId(id), "any value"u8.ToArray())).Offset);
        Assert.Contains("The key names schema", await AssertRejectedAsync(topic, FrameWithSchemaId(other), null));
    }

    [Fact]
    public async Task A_schema_may_be_named_in_a_header()
    {
        var topic = await node.CreateTopicAsync(("confluent.value.schema.validation", "true"));
        var id = await node.RegisterAsync($"{topic}-value", "\"double\"");
        await using var client = node.Cluster[1].CreateClient();
        await using var registry = new LocalRegistry();
        registry.Open(client);
        byte[] header = [1, .. (await registry.GetAsync(id)).Guid!.Value.ToByteArray(bigEndian: true)];
        Assert.Equal(
            0,
            (await node.Client.SendAsync(
                topic, (byte[]?)null, "bare data"u8.ToArray(), [new("__value_schema_id", header)])).Offset);

        // Corrupt the GUID, so that it no longer identifies a schema.
        header[5]++;
        var rejected = await Assert.ThrowsAsync<ClientException>(
            () => node.Client.SendAsync(
                topic, (byte[]?)null, "bare data"u8.ToArray(), [new("__value_schema_id", header)]).AsTask());
        Assert.Equal(ErrorCode.InvalidRecord, rejected.Code);
    }

    [Theory]
    [InlineData(
        "AVRO", """{"type":"record","name":"User","fields":[{"name":"name","type":"string"}]}""", "06416461", "064164")]
    [InlineData("PROTOBUF", "message User { string name = 1; }", "000A03416461", "000A034164")]
    [InlineData("JSON", """{"type":"object","required":["a"]}""", "7B2261223A317D", "7B2262223A317D")]
    public async Task Full_validation_checks_the_payload_against_its_schema(
        string type, string schema, string right, string wrong)
    {
        var topic =
            await node.CreateTopicAsync(
                ("confluent.value.schema.validation", "true"), ("milena.schema.validation", "full"));
        var id = await node.RegisterAsync($"{topic}-value", schema, type);
        byte[] frame = FrameWithSchemaId(id)[..5];
        Assert.Equal(0, (await SendAsync(topic, null, [.. frame, .. Convert.FromHexString(right)])).Offset);
        Assert.Contains(
            $"The value is no data of schema {id}",
            await AssertRejectedAsync(topic, null, [.. frame, .. Convert.FromHexString(wrong)]));
    }

    [Fact]
    public async Task The_Confluent_producer_gets_an_error_for_the_invalid_record_of_a_compressed_batch_and_continues()
    {
        var topic = await node.CreateTopicAsync(("confluent.value.schema.validation", "true"));
        var id = await node.RegisterAsync($"{topic}-value", "\"float\"");
        var config = new Confluent.Kafka.ProducerConfig
        {
            BootstrapServers = node.Cluster.BootstrapServers,
            EnableIdempotence = true,
            LingerMs = 50,
            CompressionType = Confluent.Kafka.CompressionType.Zstd
        };
        using var producer = new Confluent.Kafka.ProducerBuilder<byte[]?, byte[]>(config).Build();
        Task<Confluent.Kafka.DeliveryResult<byte[]?, byte[]>> Produce(int schema) =>
            producer.ProduceAsync(topic, new() { Value = FrameWithSchemaId(schema) });
        await Produce(id);
        var sent = new[] { id, 99999, id }.Select(Produce).ToList();
        var rejected = await Assert.ThrowsAsync<Confluent.Kafka.ProduceException<byte[]?, byte[]>>(() => sent[1]);
        Assert.Equal(Confluent.Kafka.ErrorCode.InvalidRecord, rejected.Error.Code);
        await Task.WhenAll(sent).ContinueWith(_ => { }, TaskScheduler.Default);
        Assert.True((await Produce(id)).Offset >= 1);
    }

    [Fact]
    public async Task Without_acknowledgements_a_rejection_closes_the_connection()
    {
        var topic = await node.CreateTopicAsync(("confluent.value.schema.validation", "true"));
        using var client = new WireClient("127.0.0.1", node.Cluster[1].Bound[0].Port);
        Assert.Null(client.Ask(ApiKey.Produce, 9, new ProduceRequest
        {
            TimeoutMs = 30_000,
            TopicData = [new() { Name = topic, PartitionData = [new() { Records = new Records(Batches.Plain()) }] }],
        }));
    }

    [Fact]
    public async Task Validation_settings_are_described_only_when_set_or_requested()
    {
        var with = await node.CreateTopicAsync(("confluent.value.schema.validation", "true"));
        var without = await node.CreateTopicAsync();
        Assert.True(
            (await node.Client.Admin.DescribeConfigsAsync(ConfigResource.Topic(with)))
                .ContainsKey("confluent.value.schema.validation"));
        Assert.DoesNotContain(
            await node.Client.Admin.DescribeConfigsAsync(ConfigResource.Topic(without)),
            config => config.Key.StartsWith("confluent.", StringComparison.Ordinal));
        Assert.Equal("id", node.Cluster.SettingOf(1, without, "milena.schema.validation"));
        var error =
            await Assert.ThrowsAsync<ClientException>(
                () => node.CreateTopicAsync(("milena.schema.validation", "full")));
        Assert.Contains("set confluent.value.schema.validation", error.Message);
    }

    private async Task<RecordPosition> SendAsync(string topic, byte[]? key, byte[]? value) =>
        await node.Client.SendAsync(topic, key, value);

    private async Task<string> AssertRejectedAsync(string topic, byte[]? key, byte[]? value)
    {
        var rejected = await Assert.ThrowsAsync<ClientException>(() => SendAsync(topic, key, value));
        Assert.Equal(ErrorCode.InvalidRecord, rejected.Code);
        return rejected.Message;
    }

    /// <returns>The error message, or null if the record is accepted.</returns>
    private string? FindError(string topic, byte[] value)
    {
        try
        {
            node.Client.SendAsync(topic, (byte[]?)null, value).AsTask().GetAwaiter().GetResult();
            return null;
        }
        catch (ClientException rejected)
        {
            return rejected.Message;
        }
    }

    /// <summary>Returns the magic byte 0, the four-byte schema id, and one byte of data.</summary>
    private static byte[] FrameWithSchemaId(int id)
    {
        var bytes = new byte[6];
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(1), id);
        return bytes;
    }
}
