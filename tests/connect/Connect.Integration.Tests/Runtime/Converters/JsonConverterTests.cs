using System.Text;
using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime.Converters;

/// <summary>Tests that the converter is byte-compatible with Kafka's JsonConverter.</summary>
public sealed class JsonConverterTests
{
    private static readonly Schema User = Schema.OfStruct(
        "User",
        new Field("id", Schema.Int64),
        new Field("name", Schema.String.Optional()),
        new Field("age", Schema.Int32.Optional().WithDefault(18)));

    [Fact]
    public void A_value_is_written_with_its_schema()
    {
        var alice = new Struct(User) { ["id"] = 1L, ["name"] = "Älice" };

        Assert.Equal(
            """{"schema":{"type":"struct","fields":[{"type":"int64","optional":false,"field":"id"},{"type":"string","optional":true,"field":"name"},{"type":"int32","optional":true,"default":18,"field":"age"}],"optional":false,"name":"User"},"payload":{"id":1,"name":"Älice","age":18}}""",
            Write(Create(), User, alice));
    }

    /// <remarks>SQL Server's temporal tables store the first of these values in every current row.</remarks>
    [Theory]
    [InlineData("9999-12-31T23:59:59.9999999Z", 253402300799999)]
    [InlineData("9999-12-31T23:59:59.999Z", 253402300799999)]
    [InlineData("1969-12-31T23:59:59.9999Z", -1)]
    [InlineData("0001-01-01T00:00:00Z", -62135596800000)]
    public void Extreme_timestamps_keep_millisecond_precision(string time, long expected)
    {
        var moment = DateTimeOffset.Parse(time, System.Globalization.CultureInfo.InvariantCulture).UtcDateTime;

        Assert.Equal($"{expected}", Write(Create(("schemas.enable", "false")), LogicalTypes.TimestampSchema, moment));
    }

    [Fact]
    public void Values_of_all_types_round_trip()
    {
        var schema = Schema.OfStruct(
            null,
            new Field("price", LogicalTypes.DecimalSchema(2)),
            new Field("day", LogicalTypes.DateSchema),
            new Field("time", LogicalTypes.TimeSchema),
            new Field("moment", LogicalTypes.TimestampSchema),
            new Field("bytes", Schema.Bytes),
            new Field("tags", Schema.OfArray(Schema.String)),
            new Field("counts", Schema.OfMap(Schema.Int32, Schema.Float64)),
            new Field("user", User.Optional()),
            new Field("single", Schema.Float32),
            new Field("small", Schema.Int8),
            new Field("short", Schema.Int16),
            new Field("flag", Schema.Boolean));
        var value = new Struct(schema)
        {
            ["price"] = BigDecimal.Parse("-12.50"),
            ["day"] = new DateOnly(1969, 12, 31),
            ["time"] = new TimeOnly(12, 30, 15, 250),
            ["moment"] = new DateTime(2026, 1, 31, 1, 2, 3, 4, DateTimeKind.Utc),
            ["bytes"] = new byte[] { 1, 2, 255 },
            ["tags"] = new List<object?> { "a", "b" },
            ["counts"] = new Dictionary<object, object?> { [1] = 0.5, [2] = double.NaN },
            ["single"] = 0.1f,
            ["small"] = (sbyte)-1,
            ["short"] = (short)300,
            ["flag"] = true,
        };
        foreach (var converter in new[] { Create(), Create(("decimal.format", "numeric")) })
        {
            var read = converter.Read(converter.Write(new SchemaAndValue(schema, value)));

            Assert.Equal(schema, read.Schema);
            Assert.Equal(value, read.Value);
        }
    }

    [Theory]
    [InlineData("BASE64", """{"price":"BOI="}""")]
    [InlineData("NUMERIC", """{"price":12.50}""")]
    public void Decimals_are_bytes_or_numbers(string format, string expected)
    {
        var schema = Schema.OfStruct(null, new Field("price", LogicalTypes.DecimalSchema(2)));

        Assert.Equal(
            expected,
            Write(
                Create(("schemas.enable", "false"), ("decimal.format", format)),
                schema,
                new Struct(schema) { ["price"] = BigDecimal.Parse("12.5") }));
    }

    [Fact]
    public void Without_schemas_numbers_are_int64_or_float64()
    {
        var read = Create(("schemas.enable", "false"))
            .Read("""{"a":1,"b":1.0,"c":[true,null,"x"],"d":{"e":1e2}}"""u8.ToArray());

        Assert.Null(read.Schema);
        var map = Assert.IsAssignableFrom<IReadOnlyDictionary<object, object?>>(read.Value);
        Assert.Equal(1L, map["a"]);
        Assert.Equal(1.0, map["b"]);
        Assert.Equal([true, null, "x"], Assert.IsAssignableFrom<IReadOnlyList<object?>>(map["c"]));
        Assert.Equal(100.0, Assert.IsAssignableFrom<IReadOnlyDictionary<object, object?>>(map["d"])["e"]);
    }

    [Theory]
    [InlineData(1.0, "1.0")]
    [InlineData(0.001, "0.001")]
    [InlineData(0.0001, "1.0E-4")]
    [InlineData(12345678.9, "1.23456789E7")]
    [InlineData(9999999.0, "9999999.0")]
    [InlineData(-1e300, "-1.0E300")]
    [InlineData(0.0, "0.0")]
    [InlineData(123.456, "123.456")]
    [InlineData(double.PositiveInfinity, "\"Infinity\"")]
    public void Floating_point_numbers_are_formatted_as_in_Java(double number, string expected) =>
        Assert.Equal(expected, Write(Create(("schemas.enable", "false")), Schema.Float64, number));

    [Fact]
    public void Null_is_a_tombstone_without_a_schema_and_an_envelope_with_one()
    {
        Assert.Null(Create().Write(default));
        Assert.Equal(
            """{"schema":{"type":"string","optional":true},"payload":null}""",
            Write(Create(), Schema.String.Optional(), null));
        Assert.Equal("null", Write(Create(("schemas.enable", "false")), Schema.String.Optional(), null));
        Assert.Equal(default, Create().Read(null));
        Assert.Throws<DataException>(() => Create().Write(new SchemaAndValue(Schema.String, null)));
    }

    [Fact]
    public void Null_is_replaced_by_the_default_unless_replacement_is_disabled()
    {
        var userWithNulls = new Struct(User) { ["id"] = 1L };

        Assert.Equal(
            """{"id":1,"name":null,"age":18}""", Write(Create(("schemas.enable", "false")), User, userWithNulls));
        Assert.Equal(
            """{"id":1,"name":null,"age":null}""",
            Write(Create(("schemas.enable", "false"), ("replace.null.with.default", "false")), User, userWithNulls));
    }

    [Fact]
    public void A_configured_schema_is_used_for_values_without_an_envelope()
    {
        var read = Create(("schema.content", """{"type":"struct","fields":[{"type":"int32","field":"a"}]}"""))
            .Read("""{"a":1}"""u8.ToArray());

        Assert.Equal(1, Assert.IsType<Struct>(read.Value)["a"]);
    }

    [Theory]
    [InlineData("{\"a\":1}", "schemas.enable=false")]
    [InlineData("{", "not JSON")]
    [InlineData("", "not JSON")]
    [InlineData("""{"schema":{"type":"int33"},"payload":1}""", "Unknown schema type: int33")]
    [InlineData("""{"schema":{"type":"int8"},"payload":300}""", "300")]
    [InlineData("""{"schema":{"type":"int8"},"payload":null}""", "INT8 is null")]
    [InlineData("""{"schema":{"type":"struct","fields":[{"type":"int8"}]},"payload":{}}""", "needs its name")]
    [InlineData(
        """{"schema":{"type":"int32","name":"org.apache.kafka.connect.data.Time"},"payload":86400001}""", "Time")]
    public void Invalid_input_is_rejected_with_a_reason(string json, string reason) =>
        Assert.Contains(
            reason,
            Assert.Throws<DataException>(() => Create().Read(Encoding.UTF8.GetBytes(json))).Message,
            StringComparison.Ordinal);

    [Theory]
    [InlineData("{\"text\":\"cut \\ud83d\"}", "{text=cut \uFFFD}")]
    [InlineData("{\"\\ude00\":\"\\ud83d\\ud83d\\ude00 \\\\ud83d\"}", "{\uFFFD=\uFFFD\U0001F600 \\ud83d}")]
    [InlineData("\uFEFF{\"a\":1}", "{a=1}")]
    [InlineData("{\"a\":1}\n\0", "{a=1}")]
    public void Irregular_JSON_that_Kafka_accepts_is_read_in_UTF_8_and_UTF_16(string json, string expected)
    {
        var converter = Create(("schemas.enable", "false"));

        Assert.Equal(expected, JavaText.Of(converter.Read(Encoding.UTF8.GetBytes(json)).Value));
        Assert.Equal(
            expected,
            JavaText.Of(converter.Read(Encoding.Unicode.GetBytes("\uFEFF" + json.TrimStart('\uFEFF'))).Value));
    }

    [Theory]
    [InlineData("int8", "2.0", "2")]
    [InlineData("int32", "-2e3", "-2000")]
    [InlineData("int64", "9223372036854775807.000", "9223372036854775807")]
    [InlineData("int32", "2.5", null)]
    [InlineData("int16", "4e4", null)]
    public void An_integer_may_have_any_notation_but_no_fraction(string type, string number, string? expected)
    {
        var json = Encoding.UTF8.GetBytes($$"""{"schema":{"type":"{{type}}"},"payload":{{number}}}""");

        if (expected is null)
        {
            Assert.Contains(
                number, Assert.Throws<DataException>(() => Create().Read(json)).Message, StringComparison.Ordinal);
        }
        else
        {
            Assert.Equal(expected, JavaText.Of(Create().Read(json).Value));
        }
    }

    [Fact]
    public void Invalid_UTF_8_throws_DataException() =>
        Assert.Throws<DataException>(() => Create(("schemas.enable", "false")).Read([(byte)'"', 0xFF, (byte)'"']));

    [Fact]
    public void Deeply_nested_values_are_rejected()
    {
        var deep = Encoding.UTF8.GetBytes(new string('[', 100_000));

        Assert.Throws<DataException>(() => Create(("schemas.enable", "false")).Read(deep));
    }

    private static JsonConverter Create(params (string Name, string Value)[] settings)
    {
        var converter = new JsonConverter();
        converter.Start(
            converter.Config.Parse(settings.ToDictionary(setting => setting.Name, setting => (string?)setting.Value)),
            isKey: false);
        return converter;
    }

    private static string Write(JsonConverter converter, Schema? schema, object? value) =>
        Encoding.UTF8.GetString(converter.Write(new SchemaAndValue(schema, value))!);
}
