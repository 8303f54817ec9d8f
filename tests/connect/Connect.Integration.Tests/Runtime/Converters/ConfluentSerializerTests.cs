using Avro;
using Avro.Generic;
using Confluent.Kafka;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Testing;

namespace Milena.Connect.Integration.Tests.Runtime.Converters;

/// <summary>
/// Tests that Connect's converters interoperate with Confluent's .NET serializers through a real registry.
/// </summary>
public sealed class ConfluentSerializerTests(ConfluentSerializerTests.Registry milena)
    : IClassFixture<ConfluentSerializerTests.Registry>, IDisposable
{
    private readonly CachedSchemaRegistryClient _registry =
        new(new SchemaRegistryConfig { Url = milena.Broker.SchemaRegistryUrl });

    public void Dispose() => _registry.Dispose();

    [Fact]
    public async Task Avro_records_are_compatible_in_both_directions()
    {
        var schema = (RecordSchema)Avro.Schema.Parse(
            """{"type":"record","name":"User","fields":[{"name":"name","type":"string"},{"name":"age","type":["null","int"],"default":null}]}""");
        var user = new GenericRecord(schema);
        user.Add("name", "Alice");
        user.Add("age", 30);
        var context = new SerializationContext(MessageComponentType.Value, "avro-users", []);
        var bytes = await new AvroSerializer<GenericRecord>(_registry).SerializeAsync(user, context);

        using var converter = Start<AvroConverter>();
        var read = await converter.ReadAsync(bytes);
        Assert.Equal("Struct{name=Alice,age=30}", JavaText.Of(read.Value));

        var written = await converter.WriteAsync(read.Schema, read.Value, "avro-others");
        Assert.Equal(
            30,
            (await new AvroDeserializer<GenericRecord>(_registry)
                .DeserializeAsync(written, isNull: false, context))["age"]);
    }

    [Fact]
    public async Task Json_records_are_compatible_in_both_directions()
    {
        var context = new SerializationContext(MessageComponentType.Value, "json-users", []);
        var bytes = await new JsonSerializer<JsonUser>(_registry)
            .SerializeAsync(
                new JsonUser { Name = "Alice", Tags = ["a"], Address = new JsonAddress { Zip = 3000 } }, context);

        using var converter = Start<JsonSchemaConverter>();
        var read = await converter.ReadAsync(bytes);
        Assert.Equal("Struct{Name=Alice,Tags=[a],Address=Struct{Zip=3000}}", JavaText.Of(read.Value));

        var written = await converter.WriteAsync(read.Schema, read.Value, "json-others");
        Assert.Equal(
            3000,
            (await new JsonDeserializer<JsonUser>(_registry).DeserializeAsync(written, isNull: false, context))
                .Address!.Zip);
    }

    private T Start<T>()
        where T : SchemaConverter, new()
    {
        var converter = new T();
        converter.Start(
            converter.Config.Parse(
                new Dictionary<string, string?> { ["schema.registry.url"] = milena.Broker.SchemaRegistryUrl }),
            isKey: false);
        return converter;
    }

    public sealed class Registry() : MilenaFixture(new TestBrokerOptions { SchemaRegistry = true });

    public sealed class JsonUser
    {
        public string Name { get; set; } = "";

        public string? Email { get; set; }

        public List<string> Tags { get; set; } = [];

        public JsonAddress? Address { get; set; }
    }

    public sealed class JsonAddress
    {
        public int Zip { get; set; }
    }
}
