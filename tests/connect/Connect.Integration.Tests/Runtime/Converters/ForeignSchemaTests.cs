using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Schemas;

namespace Milena.Connect.Integration.Tests.Runtime.Converters;

/// <summary>Schemas that no converter has written, some of them hostile.</summary>
public sealed class ForeignSchemaTests
{
    private readonly RegistryInMemory _registry = new();

    [Theory]
    [InlineData("""{"type":"object","title":"A","properties":{"a":{"$ref":"#"}}}""")]
    [InlineData("""{"title":"A","allOf":[{"$ref":"#"},{"type":"string"}]}""")]
    [InlineData("""{"title":"A","oneOf":[{"type":"null"},{"type":"array","items":{"$ref":"#"}}]}""")]
    public async Task Json_schemas_that_hold_themselves_are_refused(string schema) =>
        Assert.Contains(
            "holds itself",
            (await Assert.ThrowsAsync<DataException>(
                () => ReadAsync<JsonSchemaConverter>(SchemaFormat.Json, schema, "{}"u8.ToArray()))).Message,
            StringComparison.Ordinal);

    [Fact]
    public async Task Messages_that_hold_themselves_are_refused() =>
        Assert.Contains(
            "holds itself",
            (await Assert.ThrowsAsync<DataException>(
                () => ReadAsync<ProtobufConverter>(
                    SchemaFormat.Protobuf, "syntax = \"proto3\"; message A { repeated A a = 1; }", [0]))).Message,
            StringComparison.Ordinal);

    [Fact]
    public async Task Types_that_hold_two_of_the_next_cost_no_more_than_one()
    {
        // Written out, the last message would stand there 2^100 times.
        var messages = string.Concat(
            Enumerable.Range(0, 100).Select(i => $"message M{i} {{ M{i + 1} a = 1; M{i + 1} b = 2; }}\n"));
        var read = await ReadAsync<ProtobufConverter>(
            SchemaFormat.Protobuf, $"syntax = \"proto3\";\n{messages}message M100 {{ int32 i = 1; }}", [0]);
        Assert.Equal("Struct{}", JavaText.Of(read.Value));
    }

    [Theory]
    [InlineData("""{"type":"object","properties":{"a":{"type":["integer","null"]}}}""", """{"a":5}""", "Struct{a=5}")]
    [InlineData("""{"type":"object","additionalProperties":{"type":"number"}}""", """{"a":5}""", "{a=5.0}")]
    [InlineData(
        """{"definitions":{"B":{"type":"object","properties":{"b":{"type":"string"}}}},"allOf":[{"$ref":"#/definitions/B"},{"type":"object","properties":{"c":{"type":"boolean"}}}]}""",
        """{"b":"x","c":true}""",
        "Struct{b=x,c=true}")]
    [InlineData("""{"type":"string","enum":["S","M"]}""", "\"M\"", "M")]
    [InlineData(
        """{"type":"object","properties":{"a":{"anyOf":[{"type":"integer"},{"type":"string"}]}}}""",
        """{"a":"x"}""",
        "Struct{a=Struct{io.confluent.connect.json.OneOf.field.1=x}}")]
    public async Task Json_schemas_of_other_programs_are_read(string schema, string json, string expected) =>
        Assert.Equal(
            expected,
            JavaText.Of(
                (await ReadAsync<JsonSchemaConverter>(
                    SchemaFormat.Json, schema, System.Text.Encoding.UTF8.GetBytes(json))).Value));

    [Fact]
    public async Task A_oneof_is_a_struct_with_one_value()
    {
        const string schema = "syntax = \"proto3\"; message Pay { oneof how { string card = 1; int64 cash = 2; } Kind kind = 3; enum Kind { NONE = 0; GIFT = 1; } }";
        var read = await ReadAsync<ProtobufConverter>(SchemaFormat.Protobuf, schema, [0, 0x10, 5, 0x18, 1]);
        Assert.Equal("Struct{how_0=Struct{cash=5},kind=GIFT}", JavaText.Of(read.Value));

        var converter = _registry.Start<ProtobufConverter>();
        Assert.Equal([0, 0x10, 5, 0x18, 1], (await converter.WriteAsync(read.Schema, read.Value, "others"))[5..]);
        Assert.Equal(
            "Struct{how_0=Struct{cash=5},kind=GIFT}",
            JavaText.Of(
                (await converter.ReadAsync(await converter.WriteAsync(read.Schema, read.Value, "others"))).Value));
    }

    private async Task<SchemaAndValue> ReadAsync<T>(SchemaFormat format, string schema, byte[] data)
        where T : SchemaConverter, new()
    {
        var registered = await _registry.RegisterAsync("given", new SchemaDefinition(format, schema));
        return await _registry.Start<T>().ReadAsync([0, 0, 0, 0, (byte)registered.Id, .. data]);
    }
}
