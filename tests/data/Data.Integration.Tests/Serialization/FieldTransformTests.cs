using System.Buffers;
using System.Text.Json;
using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>
/// A rule changes the fields that it means, wherever they stand, and all others are written as they were.
/// </summary>
public sealed class FieldTransformTests
{
    private const string Capitals = """{"domainRules": [{"name": "capitals", "type": "CEL_FIELD", "expr": "name == 'name'; value.upperAscii()"}]}""";

    private const string Times = """
        syntax = "proto3";
        import "google/protobuf/duration.proto";
        import "google/protobuf/timestamp.proto";
        message Stay {
          string name = 1;
          google.protobuf.Timestamp since = 2;
          google.protobuf.Duration length = 3;
          map<string, Stay> others = 4;
        }
        """;

    [Theory]
    [InlineData(
        SchemaFormat.Json,
        """{"type":"object","properties":{"name":{"type":"string"},"price":{"type":"number"}}}""",
        """{"name":"a","price":12345678901234567.89}""")]
    [InlineData(
        SchemaFormat.Json,
        """{"oneOf":[{"type":"object","properties":{"kind":{"const":"card"}}},{"type":"object","properties":{"kind":{"const":"person"},"name":{"type":"string"}}}]}""",
        """{"kind":"person","name":"a"}""")]
    [InlineData(
        SchemaFormat.Avro,
        """{"type":"record","name":"R","fields":[{"name":"name","type":"string"},{"name":"size","type":["int","long"]},{"name":"state","type":[{"type":"enum","name":"State","symbols":["NEW"]},"string"]}]}""",
        """{"name":"a","size":{"long":5},"state":{"State":"NEW"}}""")]
    [InlineData(
        SchemaFormat.Avro,
        """{"type":"record","name":"R","fields":[{"name":"name","type":"string"},{"name":"facts","type":{"type":"map","values":["int","long"]}},{"name":"sizes","type":{"type":"array","items":["float","double"]}}]}""",
        """{"name":"a","facts":{"x":{"long":5}},"sizes":[{"float":1.5},{"double":2.5}]}""")]
    [InlineData(SchemaFormat.Avro, """["null","string"]""", "null")]
    [InlineData(
        SchemaFormat.Protobuf,
        """syntax = "proto2"; message R { required string name = 1; required int32 count = 2; optional bool is_open = 3; optional bool is_new = 4; }""",
        """{"name":"a","count":0,"is_open":false}""")]
    [InlineData(
        SchemaFormat.Protobuf,
        Times,
        """{"name":"a","since":"2026-01-01T00:00:00.123456789Z","length":"1.001s","others":{"x":{"name":"a"}}}""")]
    public void Only_the_fields_that_are_meant_change(SchemaFormat format, string schema, string data)
    {
        var parsed = ParsedSchema.Parse(format, schema, isRegistered: true);
        using var rules = JsonDocument.Parse(Capitals);
        var registered = new RegisteredSchema(1, null, null, null, parsed)
        {
            Rules = SchemaRules.Of(null, rules.RootElement),
        };

        Assert.Equal(
            Write(data.Replace("\"a\"", "\"A\"", StringComparison.Ordinal)),
            DataRules.Of(registered, RuleMode.Write)!.Run(Write(data)).ToArray());

        byte[] Write(string text)
        {
            using var json = JsonDocument.Parse(text);
            var bytes = new ArrayBufferWriter<byte>();
            parsed.CreateJsonCodec().Write(json.RootElement, bytes);
            return bytes.WrittenSpan.ToArray();
        }
    }

    [Theory]
    [InlineData("""{"name":"a","more":7}""")]
    [InlineData("""{"name":"a","one":{"more":7}}""")]
    [InlineData("""{"list":[{"name":"a"},{},{"name":"a","one":{"name":"a","more":7}}]}""")]
    [InlineData("""{"named":{"z":{"name":"a"},"":{"name":"a","more":7}},"since":"1970-01-01T00:00:00Z"}""")]
    [InlineData("""{"name":"a","packed":{"@type":"type.googleapis.com/R","more":7}}""")]
    public void Protobuf_fields_that_the_schema_lacks_are_kept_or_the_record_is_refused(string data)
    {
        const string older = """
            syntax = "proto3";
            import "google/protobuf/timestamp.proto";
            import "google/protobuf/any.proto";
            message R {
              string name = 1; R one = 2; repeated R list = 3; map<string, R> named = 4;
              google.protobuf.Timestamp since = 5; google.protobuf.Any packed = 7;
            }
            """;
        var newer = ParsedSchema.Parse(
            SchemaFormat.Protobuf, older.Replace("= 5;", "= 5; int32 more = 6;", StringComparison.Ordinal));

        Assert.Equal(Write(data.Replace("\"a\"", "\"A\"", StringComparison.Ordinal)), Run(Capitals));
        var error = Assert.Throws<RuleException>(
            () => Run("""{"domainRules": [{"name": "same", "type": "JSONATA", "expr": "$"}]}"""));
        Assert.Contains("The field 6 of 'R' is not in the schema", error.Message, StringComparison.Ordinal);

        byte[] Run(string set)
        {
            using var rules = JsonDocument.Parse(set);
            var schema = new RegisteredSchema(1, null, null, null, ParsedSchema.Parse(SchemaFormat.Protobuf, older));
            return DataRules.Of(schema with { Rules = SchemaRules.Of(null, rules.RootElement) }, RuleMode.Write)!.Run(
                Write(data)).ToArray();
        }

        byte[] Write(string text)
        {
            using var json = JsonDocument.Parse(text);
            var bytes = new ArrayBufferWriter<byte>();
            newer.CreateJsonCodec().Write(json.RootElement, bytes);
            return bytes.WrittenSpan.ToArray();
        }
    }

    [Fact]
    public void An_empty_protobuf_message_is_transformed_and_migrated()
    {
        using var rules = JsonDocument.Parse(Capitals);
        var schema = ParsedSchema.Parse(SchemaFormat.Protobuf, """syntax = "proto3"; message R { string name = 1; }""");
        var first = new RegisteredSchema(1, null, "r", 1, schema);
        var second = new RegisteredSchema(2, null, "r", 2, schema) { Rules = SchemaRules.Of(null, rules.RootElement) };

        Assert.Empty(DataRules.Of(second, RuleMode.Write)!.Run(ReadOnlyMemory<byte>.Empty).ToArray());
        Assert.Empty(DataMigration.Of([first, second])!.Run(ReadOnlyMemory<byte>.Empty).ToArray());
    }

    /// <summary>The newest version has a rule for reading, and none that leads to it.</summary>
    [Theory]
    [InlineData(
        SchemaFormat.Json, """{"type":"object"}""", """{"type":"object","required":["size"]}""", """{"name":"a"}""")]
    [InlineData(
        SchemaFormat.Protobuf,
        """syntax = "proto2"; message R { optional string name = 1; }""",
        """syntax = "proto2"; message R { optional string name = 1; optional int32 size = 2; }""",
        "\n\u0001a")]
    public void Older_data_gets_no_fields_and_needs_none(SchemaFormat format, string older, string newer, string data)
    {
        using var rules = JsonDocument.Parse(Capitals);
        var first = new RegisteredSchema(1, null, "r", 1, ParsedSchema.Parse(format, older, isRegistered: true));
        var second = new RegisteredSchema(
            2, null, "r", 2, ParsedSchema.Parse(format, newer, isRegistered: true))
        { Rules = SchemaRules.Of(null, rules.RootElement) };
        var bytes = System.Text.Encoding.UTF8.GetBytes(data);

        Assert.Equal(bytes, DataMigration.Of([first, second])!.Run(bytes).ToArray());
    }
}
