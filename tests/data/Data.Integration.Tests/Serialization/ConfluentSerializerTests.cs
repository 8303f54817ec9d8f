using Avro;
using Avro.Generic;
using Confluent.Kafka;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using Milena.Client;
using Milena.Data.Integration.Tests.RegistryApi;
using Milena.Schemas;
using Milena.Schemas.Serdes;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>Milena's and Confluent's serializers read each other's data.</summary>
[Trait("Set", "Full")]
public sealed class ConfluentSerializerTests(MilenaFixture milena) : IClassFixture<MilenaFixture>, IAsyncLifetime
{
    private static readonly SerializationContext ValueContext = new(MessageComponentType.Value, "users", []);

    private RegistryInTest _server = null!;
    private SchemaRegistryClient _registry = null!;
    private CachedSchemaRegistryClient _confluent = null!;

    public async Task InitializeAsync()
    {
        _server = await RegistryInTest.StartAsync(milena.Broker);
        _registry = new(_server.Url);
        _confluent = new(new SchemaRegistryConfig { Url = _server.Url });
    }

    public async Task DisposeAsync()
    {
        _confluent.Dispose();
        _registry.Dispose();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Confluent_generic_records_are_read_into_current_and_newer_dotnet_types()
    {
        var schema = (RecordSchema)Avro.Schema.Parse(
            ParsedSchema.Parse(SchemaFormat.Avro, new PlainAvro<Versions.V1>(null).SchemaOf(default!).Definition.Text)
                .CanonicalText);
        var user = new GenericRecord(schema);
        user.Add("Name", "Alice");
        user.Add("Age", 30);
        var bytes = await new AvroSerializer<GenericRecord>(_confluent).SerializeAsync(user, ValueContext);
        Assert.Equal(new Versions.V1("Alice", 30), await _registry.Avro<Versions.V1>().ReadAsync(bytes));
        Assert.Equal(new Versions.V2(30, null, "Alice", 3), await _registry.Avro<Versions.V2>().ReadAsync(bytes));
        Assert.Equal("Alice", (await _registry.Avro<GenericRecord>().ReadAsync(bytes))["Name"]);
        Assert.Equal(bytes, await _registry.Avro<Versions.V1>().WriteAsync(new("Alice", 30)));
        Assert.Equal(bytes, await _registry.Avro<GenericRecord>().WriteAsync(user));
    }

    [Fact]
    public async Task The_Confluent_deserializer_reads_data_written_from_dotnet_types()
    {
        var bytes = await _registry.Avro<Everything>().WriteAsync(Everything.Sample);
        var record =
            await new AvroDeserializer<GenericRecord>(_confluent).DeserializeAsync(bytes, isNull: false, ValueContext);
        Assert.Equal(
            (Everything.Sample.Text, Everything.Sample.Day.ToDateTime(default)), (record["Text"], record["Day"]));
    }

    [Fact]
    public async Task Generated_Avro_classes_interoperate_in_both_directions()
    {
        var user = new GeneratedUser { Name = "Alice", Age = 30 };
        var bytes = await _registry.Avro<GeneratedUser>().WriteAsync(user);
        Assert.Equal(bytes, await new AvroSerializer<GeneratedUser>(_confluent).SerializeAsync(user, ValueContext));
        Assert.Equal(
            30,
            (await new AvroDeserializer<GeneratedUser>(_confluent).DeserializeAsync(bytes, isNull: false, ValueContext))
                .Age);
        Assert.Equal("Alice", (await _registry.Avro<GeneratedUser>().ReadAsync(bytes)).Name);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_schema_id_can_be_sent_in_a_header(bool isKey)
    {
        var serde = (IRecordSerde<Versions.V1>)_registry.Avro<Versions.V1>(new() { IdInHeader = true });
        var part = new RecordPart("users", isKey);
        await serde.PrepareToWriteAsync(new("Alice", 30), part);
        var data = new System.Buffers.ArrayBufferWriter<byte>();
        serde.Write(new("Alice", 30), data, ref part);
        var header = Assert.Single(part.Headers);
        Assert.Equal(isKey ? "__key_schema_id" : "__value_schema_id", header.Key);
        // The data has no ID prefix: only the name, one byte for its length and one for the age.
        Assert.Equal("Alice".Length + 2, data.WrittenCount);

        var context = new SerializationContext(
            isKey ? MessageComponentType.Key : MessageComponentType.Value,
            "users",
            new Headers { new Header(header.Key, header.Value) });
        Assert.Equal(
            "Alice",
            (await new AvroDeserializer<GenericRecord>(_confluent)
                .DeserializeAsync(data.WrittenMemory, isNull: false, context))["Name"]);
        Assert.Equal("Alice", (await _registry.Avro<Versions.V1>().ReadAsync(data.WrittenMemory, part)).Name);
    }

    [Fact]
    public async Task Json_interoperates_in_both_directions()
    {
        var user = new JsonUser { Name = "Alice", Tags = ["a"] };
        var bytes = await _registry.Json<JsonUser>().WriteAsync(user);
        Assert.Equal(
            "Alice",
            (await new JsonDeserializer<JsonUser>(_confluent).DeserializeAsync(bytes, isNull: false, ValueContext))
                .Name);
        var confluentBytes = await new JsonSerializer<JsonUser>(_confluent)
            .SerializeAsync(user, new SerializationContext(MessageComponentType.Value, "others", []));
        Assert.Equal("a", Assert.Single((await _registry.Json<JsonUser>().ReadAsync(confluentBytes)).Tags));
    }

    public sealed class JsonUser
    {
        public string Name { get; set; } = "";

        public string? Email { get; set; }

        public List<string> Tags { get; set; } = [];
    }
}
