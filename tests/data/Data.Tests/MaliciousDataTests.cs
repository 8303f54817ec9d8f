using Milena.Schemas;
using Milena.Support;

namespace Milena.Data.Tests;

/// <summary>Short data that declares huge sizes is rejected before it costs time or memory.</summary>
public sealed class MaliciousDataTests
{
    /// <summary>
    /// The data declares a count or length that is 2^60 or negative, also for items that take no bytes.
    /// </summary>
    [Theory]
    [InlineData("""{"type":"array","items":"null"}""", "80808080808080808020")]
    [InlineData("""{"type":"array","items":{"type":"record","name":"R","fields":[]}}""", "80808080808080808020")]
    [InlineData("""{"type":"array","items":"int"}""", "80808080808080808020")]
    [InlineData("""{"type":"map","values":"null"}""", "80808080808080808020")]
    [InlineData("\"string\"", "80808080808080808020")]
    [InlineData("\"bytes\"", "01")]
    [InlineData("""{"type":"array","items":"null"}""", "FFFFFFFFFFFFFFFFFF01")]
    public void Huge_or_negative_counts_and_lengths_are_rejected(string text, string data)
    {
        var schema = ParsedSchema.Parse(SchemaFormat.Avro, text);
        Assert.False(schema.IsData(Convert.FromHexString(data)));
        Assert.Throws<FormatException>(() => schema.Read(Convert.FromHexString(data)));
    }

    [Fact]
    public void Exponential_expansion_of_empty_records_is_rejected()
    {
        // Each level doubles the previous one, so empty data would expand to 2^40 values.
        var type = "\"null\"";
        for (var i = 0; i < 40; i++)
        {
            type = $$"""{"type":"record","name":"R{{i}}","fields":[{"name":"a","type":{{type}} },{"name":"b","type":"{{(i == 0 ? "null" : $"R{i - 1}")}}"}]}""";
        }

        var schema = ParsedSchema.Parse(SchemaFormat.Avro, type);
        Assert.False(schema.IsData([]));
        Assert.Throws<FormatException>(() => schema.Read([]));
    }

    [Fact]
    public void Exponential_expansion_of_defaults_is_rejected()
    {
        var type = """{"type":"record","name":"R","fields":[{"name":"s","type":"string","default":"text"}]}""";
        for (var i = 0; i < 40; i++)
        {
            type = $$"""{"type":"record","name":"R{{i}}","fields":[{"name":"a","type":{{type}},"default":{} },{"name":"b","type":"{{(i == 0 ? "R" : $"R{i - 1}")}}","default":{} }]}""";
        }

        Assert.Contains(
            "more than",
            Assert.Throws<FormatException>(() => ParsedSchema.Parse(SchemaFormat.Avro, type).Write("{}")).Message);
    }

    [Theory]
    [InlineData(
        SchemaFormat.Avro, """{"type":"record","name":"R","fields":[{"name":"r","type":["null","R"]}]}""", "02")]
    [InlineData(
        SchemaFormat.Avro,
        """{"type":"record","name":"R","fields":[{"name":"r","type":{"type":"array","items":"R"}}]}""",
        "02")]
    [InlineData(SchemaFormat.Protobuf, "message M { repeated group G = 1 { repeated M m = 1; } }", "0B")]
    [InlineData(SchemaFormat.Json, "{}", "5B")]
    public void Depth_is_bounded(SchemaFormat format, string text, string level)
    {
        var schema = ParsedSchema.Parse(format, text);
        var data = Convert.FromHexString(string.Concat(Enumerable.Repeat(level, 1_000_000)));
        Assert.False(schema.IsData(data));
        Assert.Throws<FormatException>(() => schema.Read(data));
    }

    [Theory]
    [InlineData(SchemaFormat.Avro, "\"double\"", "%")]
    [InlineData(SchemaFormat.Avro, "\"string\"", "%")]
    [InlineData(SchemaFormat.Avro, """["string","bytes"]""", "%")]
    [InlineData(SchemaFormat.Avro, """{"type":"map","values":"int"}""", "{%:1}")]
    [InlineData(SchemaFormat.Protobuf, "message M { optional bytes a = 1; }", """{"a":%}""")]
    [InlineData(SchemaFormat.Protobuf, "message M { optional double a = 1; }", """{"a":%}""")]
    [InlineData(
        SchemaFormat.Protobuf,
        "import \"google/protobuf/any.proto\"; message M { optional google.protobuf.Any a = 1; }",
        """{"a":{%:1}}""")]
    [InlineData(SchemaFormat.Json, """{"type":"number"}""", "%")]
    [InlineData(SchemaFormat.Json, "{}", "%")]
    public void Unpaired_surrogates_are_rejected(SchemaFormat format, string text, string json) =>
        Assert.Throws<FormatException>(
            () => ParsedSchema.Parse(format, text).Write(json.Replace("%", "\"\\uD800\"", StringComparison.Ordinal)));

    [Fact]
    public void IsData_does_not_allocate()
    {
        var avro = ParsedSchema.Parse(
            SchemaFormat.Avro,
            """{"type":"record","name":"R","fields":[{"name":"s","type":["null","string"]},{"name":"a","type":{"type":"array","items":"double"}},{"name":"r","type":["null","R"]}]}""");
        var protobuf = ParsedSchema.Parse(
            SchemaFormat.Protobuf, "syntax = \"proto3\"; message M { string s = 1; repeated double a = 2; M r = 3; }");
        const string json = """{"s":"text","a":[1,2,3],"r":{"s":"x","a":[],"r":null}}""";
        var avroData = avro.Write(json);
        var protobufData = protobuf.Write(json);
        int[] indexes = [0];
        // The first calls fill caches and run the JIT compiler.
        Assert.Equal(
            0, Allocation.Of(() => Assert.True(avro.IsData(avroData) & protobuf.IsData(protobufData, indexes))));
    }
}
