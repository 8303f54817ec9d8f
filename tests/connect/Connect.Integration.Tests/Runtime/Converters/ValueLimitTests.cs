using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Schemas;

namespace Milena.Connect.Integration.Tests.Runtime.Converters;

public sealed class ValueLimitTests
{
    private readonly RegistryInMemory _registry = new();

    [Theory]
    [InlineData("timestamp-millis", -2)]
    [InlineData("local-timestamp-millis", -2)]
    [InlineData("timestamp-micros", -1235)]
    [InlineData("local-timestamp-micros", -1235)]
    [InlineData("timestamp-nanos", -1234500)]
    public async Task A_timestamp_is_written_in_the_unit_of_the_registered_schema(string logicalType, long expected)
    {
        await _registry.RegisterAsync(
            "orders-value", new(SchemaFormat.Avro, $$"""{"type":"long","logicalType":"{{logicalType}}"}"""));
        var converter = _registry.Start<AvroConverter>(("use.latest.version", "true"));

        var written = await converter.WriteAsync(LogicalTypes.TimestampSchema, DateTime.UnixEpoch.AddTicks(-12345));

        Assert.Equal(
            (await _registry.Start<AvroConverter>().WriteAsync(Schema.Int64, expected, "numbers"))[5..], written[5..]);
    }

    [Fact]
    public async Task A_timestamp_beyond_the_year_9999_is_written_in_the_unit_of_the_registered_schema()
    {
        const long milliseconds = 300_000_000_000_000;
        await _registry.RegisterAsync("orders-value", new(
            SchemaFormat.Avro,
            """{"type":"record","name":"R","fields":[{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}}]}"""));
        var converter = _registry.Start<AvroConverter>(("use.latest.version", "true"));
        var schema = Schema.OfStruct("R", new Field("at", LogicalTypes.TimestampSchema));

        var read =
            await converter.ReadAsync(await converter.WriteAsync(schema, new Struct(schema) { ["at"] = milliseconds }));

        Assert.Equal(milliseconds * 1000, ((Struct)read.Value!)["at"]);
    }

    [Fact]
    public async Task A_timestamp_beyond_the_year_9999_in_a_list_is_written_in_the_unit_of_the_registered_schema()
    {
        const long milliseconds = 300_000_000_000_000;
        await _registry.RegisterAsync("orders-value", new(SchemaFormat.Avro, """
            {"type":"record","name":"R","fields":[{"name":"at","type":{"type":"array","items":{"type":"long","logicalType":"timestamp-micros"}}}]}
            """));
        var converter = _registry.Start<AvroConverter>(("use.latest.version", "true"));
        var schema = Schema.OfStruct("R", new Field("at", Schema.OfArray(LogicalTypes.TimestampSchema)));
        var value = new Struct(schema) { ["at"] = new object?[] { DateTime.UnixEpoch.AddSeconds(1), milliseconds } };

        var read = await converter.ReadAsync(await converter.WriteAsync(schema, value));

        Assert.Equal([1_000_000L, milliseconds * 1000], (IReadOnlyList<object?>)((Struct)read.Value!)["at"]!);
    }

    [Fact]
    public async Task A_date_is_not_written_as_a_timestamp()
    {
        await _registry.RegisterAsync(
            "orders-value", new(SchemaFormat.Avro, """{"type":"long","logicalType":"timestamp-millis"}"""));
        var converter = _registry.Start<AvroConverter>(("use.latest.version", "true"));

        var rejected = await Assert.ThrowsAsync<DataException>(
            () => converter.WriteAsync(LogicalTypes.DateSchema, new DateOnly(2026, 1, 2)));

        Assert.Contains("2026-01-02", rejected.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("optional.for.nullables")]
    [InlineData("wrapper.for.nullables")]
    public async Task Protobuf_message_fields_stay_optional_with_either_nullable_setting(string setting)
    {
        var registered = await _registry.RegisterAsync("given", new(SchemaFormat.Protobuf, """
            syntax = "proto3";
            import "google/protobuf/timestamp.proto";
            import "google/protobuf/wrappers.proto";
            message M { google.protobuf.Timestamp at = 1; google.protobuf.StringValue note = 2; N inner = 3; message N { int32 x = 1; } }
            """));

        var read =
            await _registry.Start<ProtobufConverter>((setting, "true")).ReadAsync([0, 0, 0, 0, (byte)registered.Id, 0]);

        Assert.Equal("Struct{}", JavaText.Of(read.Value));
        ((Struct)read.Value!).Validate();
    }

    [Fact]
    public async Task A_Protobuf_value_that_overflows_Int8_is_rejected()
    {
        var converter = _registry.Start<ProtobufConverter>();
        var schema = Schema.OfStruct("M", new Field("n", Schema.Int8));
        var written = await converter.WriteAsync(schema, new Struct(schema) { ["n"] = (sbyte)1 });

        // Replace the value with 300, encoded as a varint.
        var rejected =
            await Assert.ThrowsAsync<DataException>(() => converter.ReadAsync([.. written[..^1], 0xAC, 0x02]));

        Assert.Contains("300", rejected.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(SchemaFormat.Avro, "0", "\"logicalType\":\"decimal\"")]
    [InlineData(SchemaFormat.Protobuf, "65", "\"65\"")]
    public async Task A_high_precision_decimal_is_described_in_the_registered_schema(
        SchemaFormat format, string precision, string expected)
    {
        var parameters = new Dictionary<string, string> { ["scale"] = "30", ["connect.decimal.precision"] = precision };
        var schema = Schema.OfStruct(
            "M", new Field("n", LogicalTypes.DecimalSchema(30) with { Parameters = parameters }));

        await Start(format).WriteAsync(schema, new Struct(schema) { ["n"] = (BigDecimal)1.1m });

        Assert.Contains(expected, Assert.Single(_registry.All).Schema.CanonicalText, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(SchemaFormat.Avro)]
    [InlineData(SchemaFormat.Protobuf)]
    public async Task An_invalid_field_name_is_rejected_with_a_suggested_fix(SchemaFormat format)
    {
        var schema = Schema.OfStruct("M", new Field("Order Date", Schema.Int32));

        var rejected = await Assert.ThrowsAsync<DataException>(
            () => Start(format).WriteAsync(schema, new Struct(schema) { ["Order Date"] = 1 }));

        Assert.Matches("no field 'Order Date'.*ReplaceField", rejected.Message);
    }

    [Theory]
    [InlineData("false", "false", "x")]
    [InlineData("true", "false", "x")]
    [InlineData("false", "true", "x")]
    [InlineData("true", "true", null)]
    public async Task Null_stays_null_where_both_converters_ignore_defaults(
        string writer, string reader, string? expected)
    {
        var schema = Schema.OfStruct("M", new Field("n", Schema.String.Optional().WithDefault("x")));
        var written = await _registry.Start<AvroConverter>(("ignore.default.for.nullables", writer))
            .WriteAsync(schema, new Struct(schema));

        var read = await _registry.Start<AvroConverter>(("ignore.default.for.nullables", reader)).ReadAsync(written);

        Assert.Equal(expected, ((Struct)read.Value!)["n"]);
    }

    [Fact]
    public async Task Decimals_in_a_Protobuf_map_keep_their_scale()
    {
        var converter = _registry.Start<ProtobufConverter>();
        var schema = Schema.OfStruct(
            "M", new Field("prices", Schema.OfMap(Schema.String, LogicalTypes.DecimalSchema(2))));
        var value = new Struct(schema) { ["prices"] = new Dictionary<object, object?> { ["tea"] = (BigDecimal)3.50m } };

        var read = await converter.ReadAsync(await converter.WriteAsync(schema, value));

        Assert.Equal("Struct{prices={tea=3.50}}", JavaText.Of(read.Value));
    }

    private Converter Start(SchemaFormat format) =>
        format == SchemaFormat.Avro ? _registry.Start<AvroConverter>() : _registry.Start<ProtobufConverter>();
}
