using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Schemas;

namespace Milena.Data.Tests;

[Trait("Set", "Full")]
public sealed class JsonSchemaDataTests
{
    public static TheoryData<string, string, string, string> Rejected() => new()
    {
        {
            """{"type":"object","properties":{"a":{"type":"array","items":{"minimum":0}}}}""",
            """{"a":[1]}""",
            """{"a":[1,-1]}""",
            "/a/1: -1 is less than 0 (minimum)."
        },
        { """{"type":["integer","null"]}""", "1.0", "1.5", "/: 1.5 is not of the type null, integer (type)." },
        { """{"required":["a"]}""", """{"a":null}""", "{}", "/: the property 'a' is missing (required)." },
        {
            """{"properties":{"a":{}},"additionalProperties":false}""",
            """{"a":1}""",
            """{"b":1}""",
            "/b: the schema has no such property (additionalProperties)."
        },
        {
            """{"$schema":"http://json-schema.org/draft-04/schema#","maximum":5,"exclusiveMaximum":true}""",
            "4.9",
            "5",
            "exclusiveMaximum"
        },
        {
            """{"items":[{"type":"string"}],"additionalItems":false}""",
            """["a"]""",
            """["a",1]""",
            "/1: nothing is allowed here"
        },
        { """{"enum":[1,{"b":[2],"a":"x"}]}""", """{"a":"x","b":[2.0]}""", "\"1\"", "(enum)" },
        { """{"uniqueItems":true}""", """[1,"1"]""", "[1,1.0]", "/1: 1.0 stands more than once (uniqueItems)." },
        { """{"maxLength":1}""", "\"\\uD83D\\uDE00\"", "\"ab\"", "(maxLength)" },
        { """{"pattern":"^\\d+$"}""", "\"12\"", "\"1\\n\"", "(pattern)" },
        { """{"multipleOf":0.01}""", "19.99", "19.999", "(multipleOf)" },
        { """{"dependencies":{"a":["b"],"c":{"required":["d"]}}}""", """{"a":1,"b":2}""", """{"c":1}""", "'d'" },
        { """{"oneOf":[{"type":"integer"},{"minimum":2}]}""", "1", "3", "fits several of the alternatives (oneOf)" },
        {
            """{"$schema":"https://json-schema.org/draft/2020-12/schema","allOf":[{"properties":{"a":{}}}],"unevaluatedProperties":false}""",
            """{"a":1}""",
            """{"a":1,"b":2}""",
            "/b: "
        },
        {
            """{"$ref":"#/definitions/n","definitions":{"n":{"properties":{"next":{"$ref":"#/definitions/n"}},"maxProperties":1}}}""",
            """{"next":{"next":{}}}""",
            """{"next":{"next":{"a":1,"b":2}}}""",
            "/next/next: there are 2 properties"
        },
        { "false", "", "1", "nothing is allowed here" },
    };

    [Theory]
    [MemberData(nameof(Rejected))]
    public void Invalid_data_is_rejected_with_its_path_and_the_violated_keyword(
        string text, string valid, string invalid, string message)
    {
        var schema = ParsedSchema.Parse(SchemaFormat.Json, text);
        if (valid.Length > 0)
        {
            Assert.Equal(Conversions.Normalized(valid), Conversions.Normalized(schema.Read(schema.Write(valid))));
        }

        Assert.Contains(message, Assert.Throws<FormatException>(() => schema.Write(invalid)).Message);
        Assert.Contains(
            message,
            Assert.Throws<FormatException>(() => schema.Read(System.Text.Encoding.UTF8.GetBytes(invalid))).Message);
    }

    [Fact]
    public void Writing_keeps_number_notation_and_adds_no_escapes() =>
        Assert.Equal("""{"a":1.50,"b":"ä<","c":12345678901234567890}""", System.Text.Encoding.UTF8.GetString(
            ParsedSchema.Parse(SchemaFormat.Json, "{}")
                .Write("""{ "a": 1.50, "b": "\u00e4<", "c": 12345678901234567890 }""")));

    [Theory]
    [InlineData("12.50")]
    [InlineData("\"BOI=\"")]
    public void Connect_decimals_may_be_numbers_or_base64(string price)
    {
        var schema = ParsedSchema.Parse(
            SchemaFormat.Json,
            """{"type":"object","properties":{"price":{"type":"number","title":"org.apache.kafka.connect.data.Decimal","connect.type":"bytes","connect.parameters":{"scale":"2"}}}}""");
        Assert.True(schema.IsData(System.Text.Encoding.UTF8.GetBytes($$"""{"price":{{price}}}""")));
        Assert.False(schema.IsData("""{"price":true}"""u8));
    }

    [Fact]
    public void External_references_resolve_to_the_supplied_schemas()
    {
        var schema = ParsedSchema.Parse(
            SchemaFormat.Json, """{"properties":{"a":{"$ref":"other.json#/definitions/x"}}}""",
            [new ReferencedSchema("other.json", """{"definitions":{"x":{"type":"string"}}}""", [])]);
        Assert.True(schema.IsData("""{"a":"b"}"""u8));
        Assert.False(schema.IsData("""{"a":1}"""u8));
    }

    [Theory]
    [InlineData("""{"allOf":[{"$ref":"#"}]}""", "1", "without end")]
    [InlineData(
        """{"pattern":"^(?=a)(a+)+$"}""",
        "\"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!\"",
        "takes too long")]
    [InlineData("""{"pattern":"("}""", "\"a\"", "is not understood")]
    public void A_schema_that_cannot_be_evaluated_rejects_the_data(string text, string json, string message)
    {
        var schema = ParsedSchema.Parse(SchemaFormat.Json, text, isRegistered: true);
        Assert.Contains(message, Assert.Throws<FormatException>(() => schema.Write(json)).Message);
        Assert.False(schema.IsData(System.Text.Encoding.UTF8.GetBytes(json)));
    }

    [Fact]
    public void Exponentially_nested_anyOf_stops_with_an_error()
    {
        var definitions = string.Join(',', Enumerable.Range(0, 60).Select(i => $$"""
            "d{{i}}":{"anyOf":[{"$ref":"#/definitions/d{{i + 1}}"},{"$ref":"#/definitions/d{{i + 1}}"}]}
            """));
        var schema = ParsedSchema.Parse(
            SchemaFormat.Json,
            $$"""{"$ref":"#/definitions/d0","definitions":{ {{definitions}},"d60":{"type":"string"} } }""");
        Assert.Contains("too long", Assert.Throws<FormatException>(() => schema.Write("1")).Message);
    }

    public static TheoryData<int> Seeds() =>
        new(Enumerable.Range(0, Environment.GetEnvironmentVariable("PROFILE") == "nightly" ? 400 : 20));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Validation_of_random_documents_agrees_with_JsonSchema_Net(int seed)
    {
        var random = new Random(seed);
        var schemas = new RandomJsonSchema(random);
        int valid = 0, invalid = 0;
        for (var i = 0; i < 300; i++)
        {
            JsonObject original = schemas.GenerateSchema(depth: 3), evolved = schemas.Evolve(original);
            var schema = ParsedSchema.Parse(SchemaFormat.Json, evolved.ToJsonString());
            var referenceValidator = ReferenceValidator.Of(evolved.ToJsonString());
            for (var j = 0; j < 5; j++)
            {
                var document = JsonSerializer.SerializeToUtf8Bytes(schemas.GenerateData(original));
                var expected = referenceValidator.Evaluate(JsonSerializer.Deserialize<JsonElement>(document)).IsValid;
                Assert.True(
                    expected == schema.IsData(document),
                    $"{System.Text.Encoding.UTF8.GetString(document)} is {(expected ? "" : "not ")}valid by\n{evolved.ToJsonString()}");
                valid += expected ? 1 : 0;
                invalid += expected ? 0 : 1;
            }
        }

        Assert.True(valid > 20 && invalid > 20, $"{valid} documents were valid and {invalid} were not.");
    }
}
