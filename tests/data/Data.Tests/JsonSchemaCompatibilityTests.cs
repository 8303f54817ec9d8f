using Milena.Schemas;

namespace Milena.Data.Tests;

/// <summary>The rules that Confluent documents for JSON Schema, one pair of schemas each.</summary>
public sealed class JsonSchemaCompatibilityTests
{
    private const string Open = """{"type":"object","properties":{"a":{"type":"string"}}}""";
    private const string Closed =
        """{"type":"object","properties":{"a":{"type":"string"}},"additionalProperties":false}""";
    private const string Partial =
        """{"type":"object","properties":{"a":{"type":"string"}},"additionalProperties":{"type":"string"}}""";

    public static TheoryData<string, string, string> Readable() => new()
    {
        { "the same", Open, Open },
        {
            "title and description changed",
            """{"title":"t","description":"d","type":"string"}""",
            """{"type":"string"}"""
        },
        { "property removed from an open model", """{"type":"object","properties":{}}""", Open },
        {
            "property added to a closed model",
            """{"type":"object","properties":{"a":{"type":"string"},"b":{"type":"string"}},"additionalProperties":false}""",
            Closed
        },
        {
            "required property with a default added to a closed model",
            """{"type":"object","properties":{"a":{"type":"string"},"b":{"type":"string","default":""}},"required":["b"],"additionalProperties":false}""",
            Closed
        },
        {
            "property that accepts anything added to an open model",
            """{"type":"object","properties":{"a":{"type":"string"},"b":{}}}""",
            Open
        },
        {
            "covered property added to a partially open model",
            """{"type":"object","properties":{"a":{"type":"string"},"b":{"type":"string"}},"additionalProperties":{"type":"string"}}""",
            Partial
        },
        {
            "covered property removed from a partially open model",
            """{"type":"object","properties":{},"additionalProperties":{"type":"string"}}""",
            Partial
        },
        {
            "property removed that a pattern covers",
            """{"type":"object","patternProperties":{"^a":{"type":"string"}},"additionalProperties":false}""",
            Closed
        },
        { "closed model opened", Open, Closed },
        {
            "property no longer required",
            Open,
            """{"type":"object","properties":{"a":{"type":"string"}},"required":["a"]}"""
        },
        { "integer to number", """{"type":"number"}""", """{"type":"integer"}""" },
        {
            "bounds widened",
            """{"type":"number","minimum":0,"maximum":10}""",
            """{"type":"number","minimum":1,"maximum":9}"""
        },
        { "multipleOf divided", """{"type":"number","multipleOf":0.1}""", """{"type":"number","multipleOf":0.3}""" },
        {
            "length bounds dropped",
            """{"type":"string"}""",
            """{"type":"string","minLength":1,"maxLength":2,"pattern":"a"}"""
        },
        { "enum extended", """{"enum":["a","b","c"]}""", """{"enum":["b","a"]}""" },
        { "type becomes one of several", """{"type":["null","string"]}""", """{"type":"string"}""" },
        { "type becomes one of oneOf", """{"oneOf":[{"type":"null"},{"type":"string"}]}""", """{"type":"string"}""" },
        {
            "oneOf extended and reordered",
            """{"oneOf":[{"type":"null"},{"type":"number"},{"type":"string"}]}""",
            """{"oneOf":[{"type":"string"},{"type":"integer"}]}"""
        },
        {
            "allOf narrowed",
            """{"allOf":[{"type":"string","minLength":1}]}""",
            """{"allOf":[{"type":"string","minLength":1},{"type":"string","pattern":"a"}]}"""
        },
        { "anything accepted", "true", """{"type":"string"}""" },
        { "nothing was accepted", """{"type":"string"}""", "false" },
        { "negation weakened", """{"not":{"type":"integer"}}""", """{"not":{"type":"number"}}""" },
        {
            "item added to a closed tuple",
            """{"type":"array","items":[{"type":"string"},{"type":"null"}],"additionalItems":false}""",
            """{"type":"array","items":[{"type":"string"}],"additionalItems":false}"""
        },
        {
            "the same in two drafts",
            """{"$schema":"https://json-schema.org/draft/2020-12/schema","type":"array","prefixItems":[{"type":"string"}],"items":false}""",
            """{"type":"array","items":[{"type":"string"}],"additionalItems":false}"""
        },
        {
            "item removed that unevaluatedItems cover",
            """{"type":"array","unevaluatedItems":{"type":"string"}}""",
            """{"type":"array","prefixItems":[{"type":"string"}],"unevaluatedItems":{"type":"string"}}"""
        },
        { "definition moved", """{"$ref":"#/$defs/x","$defs":{"x":{"type":"string"}}}""", """{"type":"string"}""" },
        {
            "recursive tree",
            """{"type":"object","properties":{"v":{"type":"number"},"children":{"type":"array","items":{"$ref":"#"}}},"additionalProperties":false}""",
            """{"type":"object","properties":{"v":{"type":"integer"},"children":{"type":"array","items":{"$ref":"#"}}},"additionalProperties":false}"""
        },
    };

    public static TheoryData<string, string, string, string> Unreadable() => new()
    {
        {
            "property added to an open model",
            """{"type":"object","properties":{"a":{"type":"string"},"b":{"type":"string"}}}""",
            Open,
            "{errorType:\"OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL\", description:\"At path '#/properties/b', the old schema allows any value, "
            + "and the new one restricts it\"}"
        },
        {
            "property removed from a closed model",
            """{"type":"object","properties":{},"additionalProperties":false}""",
            Closed,
            "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"
        },
        {
            "required property added to a closed model",
            """{"type":"object","properties":{"a":{"type":"string"},"b":{"type":"string"}},"required":["b"],"additionalProperties":false}""",
            Closed,
            "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL"
        },
        {
            "uncovered property added",
            """{"type":"object","properties":{"a":{"type":"string"},"b":{"type":"null"}},"additionalProperties":{"type":"string"}}""",
            Partial,
            "PROPERTY_ADDED_NOT_COVERED"
        },
        {
            "uncovered property removed",
            """{"type":"object","properties":{},"additionalProperties":{"type":"null"}}""",
            Partial,
            "PROPERTY_REMOVED_NOT_COVERED"
        },
        { "open model closed", Closed, Open, "ADDITIONAL_PROPERTIES_REMOVED" },
        {
            "property required",
            """{"type":"object","properties":{"a":{"type":"string"}},"required":["a"]}""",
            Open,
            "'#/required/a'"
        },
        {
            "type changed",
            """{"type":"object","properties":{"a":{"type":"number"}}}""",
            Open,
            "At path '#/properties/a', the new schema does not accept every type"
        },
        { "number to integer", """{"type":"integer"}""", """{"type":"number"}""", "TYPE_NARROWED" },
        {
            "maximum lowered",
            """{"type":"number","maximum":1}""",
            """{"type":"number","maximum":2}""",
            "MAXIMUM_DECREASED"
        },
        { "minimum added", """{"type":"number","minimum":1}""", """{"type":"number"}""", "MINIMUM_ADDED" },
        {
            "maximum made exclusive in draft 4",
            """{"type":"number","maximum":1,"exclusiveMaximum":true}""",
            """{"type":"number","maximum":1}""",
            "EXCLUSIVE_MAXIMUM_ADDED"
        },
        {
            "multipleOf multiplied",
            """{"type":"number","multipleOf":4}""",
            """{"type":"number","multipleOf":2}""",
            "MULTIPLE_OF_EXPANDED"
        },
        {
            "pattern changed",
            """{"type":"string","pattern":"a"}""",
            """{"type":"string","pattern":"b"}""",
            "PATTERN_CHANGED"
        },
        { "enum narrowed", """{"enum":["a"]}""", """{"enum":["a","b"]}""", "ENUM_ARRAY_NARROWED" },
        { "const changed", """{"const":1}""", """{"const":2}""", "'#/const'" },
        { "type no longer one of several", """{"type":"string"}""", """{"type":["null","string"]}""", "TYPE_CHANGED" },
        {
            "oneOf narrowed",
            """{"oneOf":[{"type":"string"}]}""",
            """{"oneOf":[{"type":"string"},{"type":"null"}]}""",
            "SUM_TYPE_NARROWED"
        },
        {
            "allOf extended",
            """{"allOf":[{"type":"string"},{"type":"string","pattern":"a"}]}""",
            """{"allOf":[{"type":"string"}]}""",
            "PRODUCT_TYPE_EXTENDED"
        },
        {
            "anyOf to allOf",
            """{"allOf":[{"minLength":1},{"pattern":"a"}]}""",
            """{"anyOf":[{"minLength":1},{"pattern":"a"}]}""",
            "COMBINED_TYPE_CHANGED"
        },
        {
            "negation strengthened",
            """{"not":{"type":"number"}}""",
            """{"not":{"type":"integer"}}""",
            "NOT_TYPE_EXTENDED"
        },
        {
            "items must be unique",
            """{"type":"array","uniqueItems":true}""",
            """{"type":"array"}""",
            "UNIQUE_ITEMS_ADDED"
        },
        {
            "items change",
            """{"type":"array","items":{"type":"null"}}""",
            """{"type":"array","items":{"type":"string"}}""",
            "'#/items'"
        },
        { "items restricted", """{"type":"array","items":{"type":"null"}}""", """{"type":"array"}""", "SCHEMA_ADDED" },
        {
            "item removed from a closed tuple",
            """{"type":"array","items":[],"additionalItems":false}""",
            """{"type":"array","items":[{"type":"string"}],"additionalItems":false}""",
            "'#/items/0'"
        },
        {
            "further items refused",
            """{"type":"array","additionalItems":false}""",
            """{"type":"array"}""",
            "ADDITIONAL_ITEMS_REMOVED"
        },
        {
            "dependency added",
            """{"type":"object","dependentRequired":{"a":["b"]}}""",
            """{"type":"object"}""",
            "'#/dependencies/a'"
        },
    };

    [Theory]
    [MemberData(nameof(Readable))]
    public void Compatible_changes_report_no_problem(string change, string reader, string writer)
    {
        Assert.NotEmpty(change);
        Assert.Empty(Parse(reader).FindProblemsReading(Parse(writer)));
    }

    [Theory]
    [MemberData(nameof(Unreadable))]
    public void Incompatible_changes_report_the_expected_problem(
        string change, string reader, string writer, string message)
    {
        var problems = Parse(reader).FindProblemsReading(Parse(writer));
        Assert.True(
            problems.Any(problem => problem.Contains(message, StringComparison.Ordinal)),
            $"{change}: {string.Join('\n', problems)}");
    }

    [Fact]
    public void The_lenient_policy_allows_adding_and_removing_optional_properties()
    {
        var withTwoProperties = """{"type":"object","properties":{"a":{"type":"string"},"b":{"type":"string"}}}""";
        Assert.Empty(Parse(withTwoProperties).FindProblemsReading(Parse(Open), new ReadingCheck(Lenient: true)));
        Assert.Empty(
            Parse("""{"type":"object","additionalProperties":false}""")
                .FindProblemsReading(Parse(Closed), new ReadingCheck(Lenient: true)));
        Assert.NotEmpty(
            Parse("""{"type":"object","properties":{"a":{"type":"null"}}}""")
                .FindProblemsReading(Parse(Open), new ReadingCheck(Lenient: true)));
    }

    [Fact]
    public void References_are_followed_by_name_by_identifier_and_by_anchor()
    {
        ReferencedSchema Address(string text) => new("address.json", text, []);
        var schema = (string reference) => $$$"""{"$id":"http://acme.com/user.json","type":"object","properties":{"home":{"$ref":"{{{reference}}}"}},"additionalProperties":false}""";
        var street = """{"$id":"http://acme.com/address.json","definitions":{"street":{"$anchor":"s","type":"string"}},"type":"object"}""";
        var written = ParsedSchema.Parse(
            SchemaFormat.Json, schema("address.json#/definitions/street"), [Address(street)]);
        Assert.Empty(
            Parse("""{"type":"object","properties":{"home":{"type":"string"}},"additionalProperties":false}""")
                .FindProblemsReading(written));
        Assert.Empty(
            ParsedSchema.Parse(SchemaFormat.Json, schema("http://acme.com/address.json#s"), [Address(street)])
                .FindProblemsReading(written));
        Assert.NotEmpty(
            ParsedSchema.Parse(SchemaFormat.Json, schema("address.json"), [Address(street)])
                .FindProblemsReading(written));
        Assert.Contains(
            "leads nowhere", Assert.Throws<InvalidSchemaException>(() => Parse(schema("address.json"))).Message);
    }

    [Theory]
    [InlineData("[]", "an object, true or false")]
    [InlineData("""{"type":"strin"}""", "#/type")]
    [InlineData("""{"properties":{"a":{"minLength":-1}}}""", "#/properties/a/minLength")]
    [InlineData("""{"properties":[]}""", "#/properties")]
    [InlineData("""{"items":{"anyOf":[1]}}""", "#/items/anyOf/0")]
    [InlineData("""{"$ref":"#/definitions/x"}""", "'#/definitions/x' leads nowhere")]
    [InlineData("""{"$ref":"#"}""", "leads to itself")]
    [InlineData(
        """{"$ref":"#/$defs/a","$defs":{"a":{"$ref":"#/$defs/b"},"b":{"$ref":"#/$defs/a"}}}""", "leads to itself")]
    public void An_invalid_schema_is_rejected_with_the_error_location(string text, string message) =>
        Assert.Contains(message, Assert.Throws<InvalidSchemaException>(() => Parse(text)).Message);

    [Fact]
    public void The_canonical_text_keeps_the_order_and_the_normalized_one_does_not()
    {
        var schema = Parse("{ \"type\" : \"object\",\r\n \"title\":\"T\", \"properties\": {\"b\": {}, \"a\": true}}");
        Assert.Equal("""{"type":"object","title":"T","properties":{"b":{},"a":true}}""", schema.CanonicalText);
        Assert.Equal("""{"properties":{"a":true,"b":{}},"title":"T","type":"object"}""", schema.NormalizedText);
        Assert.Equal("T", schema.Name);
    }

    private static ParsedSchema Parse(string text) => ParsedSchema.Parse(SchemaFormat.Json, text);
}
