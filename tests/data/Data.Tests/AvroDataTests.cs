using Milena.Schemas;
using static Milena.Data.Tests.Conversions;

namespace Milena.Data.Tests;

public sealed class AvroDataTests
{
    private const string Everything = """
        {"type":"record","name":"n.R","fields":[
          {"name":"b","type":"boolean"},{"name":"i","type":"int"},{"name":"l","type":"long"},{"name":"f","type":"float"},{"name":"d","type":"double"},
          {"name":"y","type":"bytes"},{"name":"s","type":"string"},{"name":"e","type":{"type":"enum","name":"E","symbols":["A","B"]}},
          {"name":"x","type":{"type":"fixed","name":"F","size":2}},{"name":"a","type":{"type":"array","items":"int"}},
          {"name":"m","type":{"type":"map","values":"R"}},{"name":"u","type":["null","string","R"]},{"name":"n","type":"null"}]}
        """;

    [Fact]
    public void Every_type_is_written_and_read()
    {
        const string inner = """{"b":false,"i":-1,"l":-9223372036854775808,"f":"NaN","d":"-Infinity","y":"","s":"","e":"A","x":"\u0000\u0001","a":[],"m":{},"u":null,"n":null}""";
        var json = $$"""{"b":true,"i":2147483647,"l":9223372036854775807,"f":0.1,"d":1E-300,"y":"\u0000\u00FF","s":"ä😀\n","e":"B","x":"ab","a":[1,-2,300],"m":{"k":{{inner}}},"u":{"n.R":{{inner}}},"n":null}""";
        var schema = Parse(Everything);
        var data = schema.Write(json);
        Assert.True(schema.IsData(data));
        Assert.Equal(Normalized(json), Normalized(schema.Read(data)));
    }

    [Fact]
    public void Data_is_in_the_binary_encoding_of_the_specification()
    {
        // The specification's example: the record of 27 and "foo" is 36 06 66 6f 6f.
        var schema = Parse(
            """{"type":"record","name":"test","fields":[{"name":"a","type":"long"},{"name":"b","type":"string"}]}""");
        Assert.Equal("3606666F6F", Convert.ToHexString(schema.Write("""{"b":"foo","a":27}""")));
    }

    [Theory]
    [InlineData("""["null","string"]""", "\"a\"", """{"string":"a"}""")]
    [InlineData("""["null","int","string"]""", "5", """{"int":5}""")]
    [InlineData("""["int","long"]""", "5000000000", """{"long":5000000000}""")]
    [InlineData(
        """["null",{"type":"record","name":"n.R","fields":[{"name":"a","type":"int"}]}]""",
        """{"a":1}""",
        """{"n.R":{"a":1}}""")]
    // This could also be a map, but input that is valid in Avro's JSON encoding keeps its standard meaning.
    [InlineData("""["string",{"type":"map","values":"string"}]""", """{"string":"a"}""", """{"string":"a"}""")]
    public void The_union_branch_name_is_optional_if_only_one_branch_matches(string union, string json, string read)
    {
        var schema = Parse(union);
        Assert.Equal(read, schema.Read(schema.Write(json)));
    }

    [Theory]
    [InlineData("""["int","long"]""", "5", "/: 5 can be a value of several branches of the union: int, long.")]
    [InlineData("""["null","int"]""", "\"a\"", "/: \"a\" is no value of the union of null, int.")]
    [InlineData(
        """{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"array","items":"int"}}]}""",
        """{"a":[1,"x"]}""",
        "/a/1: \"x\" is no value of the type 'int'.")]
    [InlineData(
        """{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":1}]}""",
        """{"b":1}""",
        "'R' has no field 'b'.")]
    [InlineData(
        """{"type":"record","name":"R","fields":[{"name":"a","type":"int"}]}""",
        "{}",
        "/a: The field 'a' is missing, and has no default.")]
    [InlineData("\"int\"", "2147483648", "is no value of the type 'int'.")]
    [InlineData("\"float\"", "1e39", "is no value of the type 'float'.")]
    public void Invalid_data_is_rejected_with_its_path(string schema, string json, string message) =>
        Assert.Contains(message, Assert.Throws<FormatException>(() => Parse(schema).Write(json)).Message);

    [Fact]
    public void Schema_resolution_applies_aliases_defaults_promotions_and_enum_defaults()
    {
        var writer = Parse(
            """{"type":"record","name":"a.R","fields":[{"name":"old","type":"int"},{"name":"gone","type":["null","string"]},{"name":"e","type":{"type":"enum","name":"E","symbols":["A","B"]}},{"name":"u","type":["int","string"]}]}""");
        var reader = Parse("""
            {"type":"record","name":"b.R","fields":[{"name":"u","type":["string","long","null"]},{"name":"new","aliases":["old"],"type":"double"},
            {"name":"e","type":{"type":"enum","name":"E","symbols":["Z","A"],"default":"Z"}},{"name":"d","type":["null","int"],"default":null},{"name":"m","type":{"type":"map","values":"int"},"default":{"k":1}}]}
            """);
        var data = writer.Write("""{"old":7,"gone":"x","e":"B","u":{"int":3}}""");
        Assert.Equal(
            """{"new":7,"e":"Z","u":{"long":3},"d":null,"m":{"k":1}}""",
            reader.CreateJsonReader(writer).ReadText(data));
    }

    private static ParsedSchema Parse(string text) => ParsedSchema.Parse(SchemaFormat.Avro, text);
}
