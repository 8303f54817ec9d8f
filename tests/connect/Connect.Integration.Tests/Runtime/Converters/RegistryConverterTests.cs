using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Schemas;

namespace Milena.Connect.Integration.Tests.Runtime.Converters;

/// <summary>Tests behavior common to all converters that use a schema registry.</summary>
public sealed class RegistryConverterTests
{
    private static readonly Schema Address = Schema.OfStruct(
        "Address", new Field("city", Schema.String), new Field("zip", Schema.Int32.Optional()));

    private static readonly Schema Everything = Schema.OfStruct(
        "Everything",
        new Field("i8", Schema.Int8),
        new Field("i16", Schema.Int16),
        new Field("i32", Schema.Int32),
        new Field("i64", Schema.Int64),
        new Field("f32", Schema.Float32),
        new Field("f64", Schema.Float64),
        new Field("flag", Schema.Boolean),
        new Field("text", Schema.String),
        new Field("bytes", Schema.Bytes),
        new Field("price", LogicalTypes.DecimalSchema(2)),
        new Field("day", LogicalTypes.DateSchema),
        new Field("time", LogicalTypes.TimeSchema),
        new Field("moment", LogicalTypes.TimestampSchema),
        new Field("tags", Schema.OfArray(Schema.String)),
        new Field("numbers", Schema.OfArray(Schema.Int64)),
        new Field("counts", Schema.OfMap(Schema.String, Schema.Int32)),
        new Field("names", Schema.OfMap(Schema.Int32, Schema.String)),
        new Field("address", Address),
        new Field("former", Schema.OfArray(Address)),
        new Field("nothing", Schema.String.Optional()),
        new Field("something", Schema.Int64.Optional()));

    public static TheoryData<string> Formats => ["Avro", "Json", "Protobuf"];

    [Theory]
    [MemberData(nameof(Formats))]
    public async Task Values_of_all_types_are_read_as_they_were_written(string format)
    {
        var value = Sample();
        var converter = Start(format, new RegistryInMemory());
        var read = await converter.ReadAsync(await converter.WriteAsync(Everything, value));

        var result = Assert.IsType<Struct>(read.Value);
        foreach (var field in Everything.Fields)
        {
            // Compare as text: schemas read from Protobuf also carry field numbers, so the structs are not equal.
            Assert.Equal(JavaText.Of(value[field.Name]), JavaText.Of(result[field.Name]));
            Assert.Equal(value[field.Name]?.GetType().Name, result[field.Name]?.GetType().Name);
        }

        if (format != "Protobuf")
        {
            Assert.Equal(Everything, read.Schema);
            Assert.Equal(value, result);
        }
    }

    [Theory]
    [MemberData(nameof(Formats))]
    public async Task The_schema_is_registered_once_for_a_topic(string format)
    {
        var registry = new RegistryInMemory();
        var converter = Start(format, registry);
        await converter.WriteAsync(Everything, Sample());
        var bytes = await converter.WriteAsync(Everything, Sample());

        Assert.Equal("orders-value", Assert.Single(registry.All).Subject);
        Assert.Equal([0, 0, 0, 0, 1], bytes[..5]);
    }

    [Theory]
    [InlineData("TopicNameStrategy", "orders-value")]
    [InlineData("RecordNameStrategy", "Everything")]
    [InlineData("TopicRecordNameStrategy", "orders-Everything")]
    public async Task The_subject_name_follows_the_configured_strategy(string strategy, string subject)
    {
        var registry = new RegistryInMemory();
        await registry.Start<AvroConverter>(
            ("value.subject.name.strategy", $"io.confluent.kafka.serializers.subject.{strategy}"))
            .WriteAsync(Everything, Sample());
        Assert.Equal(subject, Assert.Single(registry.All).Subject);
    }

    [Theory]
    [MemberData(nameof(Formats))]
    public async Task Null_stays_null(string format)
    {
        var converter = Start(format, new RegistryInMemory());
        Assert.Null(await converter.WriteAsync(Everything, null));
        Assert.Equal(default, await converter.ReadAsync(null));
    }

    [Theory]
    [MemberData(nameof(Formats))]
    public async Task Corrupt_data_throws_DataException(string format)
    {
        var converter = Start(format, new RegistryInMemory());
        var bytes = await converter.WriteAsync(Everything, Sample());

        await Assert.ThrowsAsync<DataException>(() => converter.ReadAsync(bytes[..^4]));
        Assert.Contains(
            "does not begin with the id of a schema",
            (await Assert.ThrowsAsync<DataException>(() => converter.ReadAsync([1, 2, 3]))).Message,
            StringComparison.Ordinal);

        // Change the schema id to one that is not registered.
        bytes[4] = 9;
        Assert.Contains(
            "Schema not found",
            (await Assert.ThrowsAsync<DataException>(() => converter.ReadAsync(bytes))).Message,
            StringComparison.Ordinal);
    }

    /// <remarks>The CLI, the REST proxy and validating brokers check records against the registered schema.</remarks>
    [Theory]
    [InlineData("BASE64")]
    [InlineData("NUMERIC")]
    public async Task Written_Json_validates_against_its_registered_schema(string decimals)
    {
        var registry = new RegistryInMemory();
        var bytes = await registry.Start<JsonSchemaConverter>(
            ("decimal.format", decimals), ("json.fail.invalid.schema", "true"))
            .WriteAsync(Everything, Sample());
        Assert.True(Assert.Single(registry.All).Schema.IsData(bytes.AsSpan(5)));
    }

    [Fact]
    public async Task NaN_is_a_string_in_JSON_unless_the_converter_validates()
    {
        var registry = new RegistryInMemory();
        var bytes = await registry.Start<JsonSchemaConverter>().WriteAsync(Schema.Float64, double.NaN);
        Assert.Equal("\"NaN\""u8, bytes.AsSpan(5));
        var validating = registry.Start<JsonSchemaConverter>(("json.fail.invalid.schema", "true"));
        await Assert.ThrowsAsync<DataException>(() => validating.WriteAsync(Schema.Float64, double.NaN));
    }

    [Theory]
    [InlineData("\"none\"", "null", "none")]
    [InlineData("{}", "\"some\"", "some")]
    public async Task A_JSON_oneOf_may_have_a_default(string otherwise, string json, string expected)
    {
        var registry = new RegistryInMemory();
        await registry.RegisterAsync("orders-value", new(SchemaFormat.Json, $$"""
            {"oneOf":[{"type":"string"},{"type":"boolean"}],"default":{{otherwise}}}
            """));
        var read = await registry.Start<JsonSchemaConverter>()
            .ReadAsync([0, 0, 0, 0, 1, .. System.Text.Encoding.UTF8.GetBytes(json)]);
        Assert.Equal(expected, Assert.IsType<Struct>(read.Value)[0]);
    }

    [Fact]
    public async Task An_unreachable_registry_causes_a_retriable_error()
    {
        var registry = new RegistryInMemory { Failure = new RegistryException(0, "Connection refused") };
        var converter = registry.Start<AvroConverter>();
        await Assert.ThrowsAsync<RetriableException>(() => converter.WriteAsync(Schema.String, "a"));
        registry.Failure = null;
        Assert.Equal("a", (await converter.ReadAsync(await converter.WriteAsync(Schema.String, "a"))).Value);
    }

    [Fact]
    public async Task An_unregistered_schema_is_rejected_when_auto_registration_is_off()
    {
        var converter = new RegistryInMemory().Start<AvroConverter>(("auto.register.schemas", "false"));
        await Assert.ThrowsAsync<DataException>(() => converter.WriteAsync(Everything, Sample()));
    }

    [Fact]
    public async Task With_use_latest_version_data_is_written_with_the_latest_schema()
    {
        var registry = new RegistryInMemory();
        var converter = registry.Start<AvroConverter>(("use.latest.version", "true"));
        await registry.RegisterAsync(
            "orders-value",
            new SchemaDefinition(
                SchemaFormat.Avro, """{"type":"record","name":"Address","fields":[{"name":"zip","type":"long"}]}"""));
        var address = new Struct(Address) { ["city"] = "Bern", ["zip"] = 3000 };
        Assert.Equal(
            "Struct{zip=3000}",
            (await converter.ReadAsync(await converter.WriteAsync(Address, address))).Value!.ToString());

        await registry.RegisterAsync(
            "orders-value",
            new SchemaDefinition(
                SchemaFormat.Avro,
                """{"type":"record","name":"Address","fields":[{"name":"country","type":"string","default":"CH"},{"name":"city","type":"string"}]}"""));
        Assert.Equal(
            "Struct{country=CH,city=Bern}",
            (await converter.ReadAsync(await converter.WriteAsync(Address, address))).Value!.ToString());
    }

    [Fact]
    public void The_registry_url_is_required_when_the_worker_has_no_registry()
    {
        var converter = new AvroConverter();
        var settings = converter.Config.Parse(new Dictionary<string, string?>());
        Assert.Contains(
            "schema.registry.url",
            Assert.Throws<ConfigException>(() => converter.Start(settings, isKey: true)).Message,
            StringComparison.Ordinal);
    }

    private static Converter Start(string format, RegistryInMemory registry) => format switch
    {
        "Avro" => registry.Start<AvroConverter>(),
        "Json" => registry.Start<JsonSchemaConverter>(),
        _ => registry.Start<ProtobufConverter>(("optional.for.nullables", "true")),
    };

    private static Struct Sample()
    {
        var bern = new Struct(Address) { ["city"] = "Bern" };
        return new Struct(Everything)
        {
            ["i8"] = (sbyte)-5,
            ["i16"] = (short)300,
            ["i32"] = -70_000,
            ["i64"] = long.MaxValue,
            ["f32"] = 0.1f,
            ["f64"] = -1e100,
            ["flag"] = true,
            ["text"] = "Grüße 🐟",
            ["bytes"] = new byte[] { 0, 1, 255 },
            ["price"] = BigDecimal.Parse("-12345678901234567890123456789012345.60"),
            ["day"] = new DateOnly(1969, 12, 31),
            ["time"] = new TimeOnly(12, 34, 56, 789),
            ["moment"] = new DateTime(1969, 7, 20, 20, 17, 40, 123, DateTimeKind.Utc),
            ["tags"] = new List<object?> { "a", "" },
            ["numbers"] = new List<object?> { 1L, -1L, 0L },
            ["counts"] = new Dictionary<object, object?> { ["a"] = 1, ["b"] = 0 },
            ["names"] = new Dictionary<object, object?> { [7] = "seven" },
            ["address"] = bern,
            ["former"] = new List<object?> { new Struct(Address) { ["city"] = "Chur", ["zip"] = 7000 }, bern },
            ["something"] = 0L,
        };
    }
}
