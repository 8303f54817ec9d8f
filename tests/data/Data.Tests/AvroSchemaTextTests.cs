using System.Text;
using Milena.Schemas;

namespace Milena.Data.Tests;

public sealed class AvroSchemaTextTests
{
    public static TheoryData<string, string> Canonical() => new()
    {
        { "\"string\"", "\"string\"" },
        { """{"type": "string"}""", "\"string\"" },
        { """{"type":"string","avro.java.string":"String"}""", """{"type":"string","avro.java.string":"String"}""" },
        { """ [ "null" , {"type":"array","items":{"type":"int"}} ] """, """["null",{"type":"array","items":"int"}]""" },
        {
            """
            {"name":"a.b.R","doc":"d","aliases":["Q","x.P"],"custom":{"z":1,"a":[1.50, 1e3, true]},"type":"record","fields":[
              {"order":"ignore","doc":"fd","default":null,"name":"f","type":["null","long"],"aliases":["g"],"tag":"t"},
              {"name":"again","type":["null","a.b.R"],"order":"ascending"}]}
            """,
            """{"type":"record","name":"R","namespace":"a.b","doc":"d","fields":[{"name":"f","type":["null","long"],"doc":"fd","default":null,"order":"ignore","aliases":["g"],"tag":"t"},{"name":"again","type":["null","R"]}],"custom":{"z":1,"a":[1.5,1000.0,true]},"aliases":["Q","x.P"]}"""
        },
        {
            """{"type":"record","name":"R","namespace":"n","fields":[{"name":"e","type":{"type":"enum","name":"E","symbols":["A"],"default":"A"}},{"name":"f","type":{"type":"fixed","name":"F","namespace":"","size":2}}]}""",
            """{"type":"record","name":"R","namespace":"n","fields":[{"name":"e","type":{"type":"enum","name":"E","symbols":["A"],"default":"A"}},{"name":"f","type":{"type":"fixed","name":"F","namespace":"","size":2}}]}"""
        },
        // The definition of a forward-referenced type moves to its first use.
        {
            """[{"type":"record","name":"A","fields":[{"name":"b","type":"B"}]},{"type":"record","name":"B","fields":[]}]""",
            """[{"type":"record","name":"A","fields":[{"name":"b","type":{"type":"record","name":"B","fields":[]}}]},"B"]"""
        },
        {
            """{"type":"record","name":"R","fields":[{"name":"f","type":"double","default":"NaN"}]}""",
            """{"type":"record","name":"R","fields":[{"name":"f","type":"double","default":"NaN"}]}"""
        },
    };

    public static TheoryData<string, string> Invalid() => new()
    {
        { "", "Line 1" },
        { "{\n  \"type\": \"record\",\n  \"name\" \"R\"}", "Line 3" },
        { "\"strin\"", "the type 'strin' is not defined" },
        { "12", "12 is no type" },
        { "\"int\" 1", "Line 1" },
        { """{"name":"R"}""", "no 'type'" },
        { """{"type":"record","fields":[]}""", "no 'name'" },
        { """{"type":"record","name":"R"}""", "no 'fields'" },
        { """{"type":"record","name":"1R","fields":[]}""", "'1R'" },
        { """{"type":"record","name":"R","namespace":"a.b-c","fields":[]}""", "'b-c'" },
        { """{"type":"record","name":"int","fields":[]}""", "primitive" },
        { """{"type":"record","name":"R","fields":[{"name":"f"}]}""", "/fields/0: the field 'f' has no 'type'" },
        { """{"type":"record","name":"R","fields":[{"type":"int"}]}""", "/fields/0" },
        {
            """{"type":"record","name":"R","fields":[{"name":"f","type":"int"},{"name":"f","type":"int"}]}""",
            "two fields 'f'"
        },
        { """{"type":"record","name":"R","fields":[{"name":"f","type":"int","order":"up"}]}""", "'order'" },
        { """{"type":"record","name":"R","fields":[{"name":"f","type":"int","aliases":"g"}]}""", "'aliases'" },
        {
            """{"type":"record","name":"R","fields":[{"name":"f","type":{"type":"array","items":"Nowhere"}}]}""",
            "/fields/0/type/items: the type 'Nowhere'"
        },
        { """{"type":"array"}""", "no 'items'" },
        { """{"type":"map"}""", "no 'values'" },
        { """{"type":"enum","name":"E"}""", "no 'symbols'" },
        { """{"type":"enum","name":"E","symbols":["A","A"]}""", "'A' twice" },
        { """{"type":"enum","name":"E","symbols":["A-B"]}""", "'A-B'" },
        { """{"type":"enum","name":"E","symbols":["A"],"default":"B"}""", "none of its symbols" },
        { """{"type":"fixed","name":"F"}""", "'size'" },
        { """{"type":"fixed","name":"F","size":-1}""", "'size'" },
        { """["int","int"]""", "'int' twice" },
        { """["int",["null"]]""", "a union holds a union" },
        {
            """[{"type":"array","items":{"type":"fixed","name":"F","size":1}},{"type":"fixed","name":"F","size":2}]""",
            "defined twice"
        },
    };

    public static TheoryData<string, string, bool> Defaults() => new()
    {
        { "\"null\"", "null", true },
        { "\"null\"", "0", false },
        { "\"boolean\"", "true", true },
        { "\"boolean\"", "\"true\"", false },
        { "\"int\"", "-5", true },
        { "\"int\"", "1.0", false },
        { "\"int\"", "2147483648", false },
        { "\"int\"", "null", false },
        { "\"long\"", "2147483648", true },
        { "\"long\"", "9223372036854775808", false },
        { "\"double\"", "1", true },
        { "\"double\"", "\"x\"", false },
        { "\"string\"", "\"x\"", true },
        { "\"string\"", "1", false },
        { "\"bytes\"", "\"\\u00FF\"", true },
        { "\"bytes\"", "\"\\u0100\"", false },
        { """{"type":"fixed","name":"F","size":2}""", "\"ab\"", true },
        { """{"type":"fixed","name":"F","size":2}""", "\"a\"", false },
        { """{"type":"enum","name":"E","symbols":["A"]}""", "\"A\"", true },
        { """{"type":"enum","name":"E","symbols":["A"]}""", "\"B\"", false },
        { """{"type":"array","items":"int"}""", "[1,2]", true },
        { """{"type":"array","items":"int"}""", "[1,\"2\"]", false },
        { """{"type":"map","values":"int"}""", "{\"a\":1}", true },
        { """{"type":"map","values":"int"}""", "[]", false },
        { """["null","int"]""", "null", true },
        { """["null","int"]""", "1", true },
        { """["null","int"]""", "\"1\"", false },
        {
            """{"type":"record","name":"S","fields":[{"name":"x","type":"int"},{"name":"y","type":"int","default":0}]}""",
            "{\"x\":1}",
            true
        },
        { """{"type":"record","name":"S","fields":[{"name":"x","type":"int"}]}""", "{}", false },
        // This default would contain itself recursively.
        { "\"R\"", "{}", false },
    };

    [Theory]
    [MemberData(nameof(Canonical))]
    public void The_canonical_text_matches_the_Java_library(string text, string canonical)
    {
        Assert.Equal(canonical, Parse(text).CanonicalText);
        Assert.Equal(canonical, Parse(canonical).CanonicalText);
    }

    [Theory]
    [MemberData(nameof(Invalid))]
    public void An_invalid_schema_is_rejected_with_the_error_location(string text, string message) =>
        Assert.Contains(message, Assert.Throws<InvalidSchemaException>(() => Parse(text)).Message);

    [Theory]
    [MemberData(nameof(Defaults))]
    public void A_default_must_be_of_its_fields_type(string type, string value, bool fits)
    {
        var text = $$"""{"type":"record","name":"R","fields":[{"name":"f","type":{{type}},"default":{{value}}}]}""";
        if (fits)
        {
            Assert.Equal("R", Parse(text).Name);
        }
        else
        {
            Assert.Contains(
                "default of the field 'f'", Assert.Throws<InvalidSchemaException>(() => Parse(text)).Message);
            Assert.Equal("R", ParsedSchema.Parse(SchemaFormat.Avro, text, isRegistered: true).Name);
        }
    }

    [Fact]
    public void Normalized_text_does_not_depend_on_the_order_of_properties_and_aliases()
    {
        var first = Parse(
            """{"type":"record","name":"R","aliases":["b","a"],"z":{"y":1,"x":2},"k":1,"doc":"","fields":[{"name":"d","type":{"type":"bytes","scale":2,"logicalType":"decimal","precision":9}},{"name":"f","type":"double","default":1}]}""");
        var second = Parse(
            """{"type":"record","name":"R","aliases":["a","b"],"k":1,"z":{"x":2,"y":1},"fields":[{"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},{"name":"f","type":"double","default":1.0}]}""");
        Assert.NotEqual(first.CanonicalText, second.CanonicalText);
        Assert.Equal(first.NormalizedText, second.NormalizedText);
        Assert.Equal(
            """{"type":"record","name":"R","fields":[{"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},{"name":"f","type":"double","default":1.0}],"k":1,"z":{"x":2,"y":1},"aliases":["a","b"]}""",
            first.NormalizedText);
    }

    [Fact]
    public void Referenced_types_are_inlined_only_in_the_resolved_text()
    {
        var street =
            new ReferencedSchema("street", """{"type":"record","name":"Street","namespace":"geo","fields":[]}""", []);
        var address = new ReferencedSchema(
            "address",
            """{"type":"record","name":"Address","namespace":"geo","fields":[{"name":"s","type":"Street"}]}""",
            [street]);
        const string text = """{"type":"record","name":"User","namespace":"app","fields":[{"name":"home","type":"geo.Address"},{"name":"work","type":"geo.Address"}]}""";
        var user = ParsedSchema.Parse(SchemaFormat.Avro, text, [address]);
        Assert.Equal(text, user.CanonicalText);
        Assert.Equal("app.User", user.Name);
        var resolved = user.TextAs("resolved");
        Assert.Equal(
            """{"type":"record","name":"User","namespace":"app","fields":[{"name":"home","type":{"type":"record","name":"Address","namespace":"geo","fields":[{"name":"s","type":{"type":"record","name":"Street","fields":[]}}]}},{"name":"work","type":"geo.Address"}]}""",
            resolved);
        Assert.Equal(resolved, Parse(resolved).CanonicalText);
        Assert.Contains(
            "'geo.Address' is not defined", Assert.Throws<InvalidSchemaException>(() => Parse(text)).Message);
    }

    [Fact]
    public void Circular_references_are_refused()
    {
        var references = new List<ReferencedSchema>();
        references.Add(new ReferencedSchema("a", "\"int\"", [new ReferencedSchema("b", "\"int\"", references)]));
        var exception = Assert.Throws<InvalidSchemaException>(
            () => ParsedSchema.Parse(SchemaFormat.Avro, "\"int\"", references));
        Assert.Equal("References are circular: a → b → a.", exception.Message);
    }

    [Fact]
    public void A_file_gives_the_same_schema_in_every_encoding()
    {
        const string text = "{\"type\": \"enum\",\r\n\"name\": \"E\", \"doc\": \"für ☃\",\r\n\"symbols\": []}";
        Encoding[] encodings =
        [
            new UTF8Encoding(encoderShouldEmitUTF8Identifier: true),
            Encoding.Unicode,
            Encoding.BigEndianUnicode,
            new UTF32Encoding(bigEndian: false, byteOrderMark: true),
            new UTF32Encoding(bigEndian: true, byteOrderMark: true)
        ];
        foreach (var encoding in encodings)
        {
            var schema = Parse(SchemaText.Decode([.. encoding.Preamble, .. encoding.GetBytes(text)]));
            Assert.Equal("""{"type":"enum","name":"E","doc":"für ☃","symbols":[]}""", schema.CanonicalText);
        }

        Assert.Contains(
            "Line 1 is not in UTF-8",
            Assert.Throws<InvalidSchemaException>(() => SchemaText.Decode([(byte)'"', 0xFF, (byte)'"'])).Message);
    }

    [Fact]
    public void Nesting_of_the_text_is_bounded()
    {
        var deep = string.Concat(Enumerable.Repeat("""{"type":"array","items":""", 100_000));
        Assert.Throws<InvalidSchemaException>(() => Parse(deep));
    }

    [Fact]
    public void Nesting_through_named_type_references_is_bounded()
    {
        // Each record holds the next one.
        var chain = Enumerable.Range(0, 20_000)
            .Select(
                i => $$"""{"type":"record","name":"R{{i}}","fields":[{"name":"f","type":"{{(i == 19_999 ? "int" : $"R{i + 1}")}}"}]}""");
        Assert.Contains(
            "nested", Assert.Throws<InvalidSchemaException>(() => Parse($"[{string.Join(',', chain)}]")).Message);
    }

    private static ParsedSchema Parse(string text) => ParsedSchema.Parse(SchemaFormat.Avro, text);
}
