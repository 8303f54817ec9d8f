using Milena.Operations.Schemas;

namespace Milena.Operations.Tests.Schemas;

public sealed class SchemaComparisonTests
{
    private const string Record = """{"type":"record","name":"User","fields":[{"name":"id","type":"int"},{"name":"address","type":{"type":"record","name":"Address","fields":[{"name":"zip","type":"string"}]}}]}""";

    private const string Proto = """
        syntax = "proto3";
        message User {
          message Address {
            string zip = 1;
          }
          int32 id = 1;
          oneof contact { string mail = 4;
            string phone = 5;
          }
        }
        """;

    [Theory]
    [InlineData("/fields/0", "\"name\": \"id\",")]
    [InlineData("/fields/0/type", "\"type\": \"int\"")]
    [InlineData("/fields/1/type/fields/0", "\"name\": \"zip\",")]
    [InlineData("/name", "\"name\": \"User\",")]
    [InlineData("/fields/1/type/fields/0/type/symbols", "\"type\": \"string\"")]
    public void FindLine_resolves_a_path_in_an_Avro_schema(string path, string line) =>
        Assert.Equal(line, LineAt("AVRO", Record, path));

    [Theory]
    [InlineData("#/User/1", "int32 id = 1;")]
    [InlineData("#/User/Address/1", "string zip = 1;")]
    [InlineData("#/User/contact/5", "string phone = 5;")]
    [InlineData("#/User/Address", "message Address {")]
    public void FindLine_resolves_a_path_in_a_proto_file(string path, string line) =>
        Assert.Equal(line, LineAt("PROTOBUF", Proto, path));

    [Fact]
    public void FindLine_returns_null_for_an_unknown_path()
    {
        Assert.Null(SchemaLayout.FindLine("AVRO", SchemaLayout.Format("AVRO", Record), "/symbols"));
        Assert.Null(SchemaLayout.FindLine("PROTOBUF", Proto, "#/Order/1"));
        Assert.Null(SchemaLayout.FindLine("JSON", "no JSON at all", "#/properties/id"));
    }

    [Fact]
    public void Registry_compatibility_messages_are_parsed()
    {
        var problems = SchemaProblems.Read(
        [
            "{errorType:'READER_FIELD_MISSING_DEFAULT_VALUE', description:'Field 'b' (path '/fields/1' of the new schema) has no default, unlike the old one', additionalInfo:'b'}",
            "{errorType:\"REQUIRED_FIELD_REMOVED\", description:\"The new schema lacks path: '#/N/2' of the old one\"}",
            "{errorType:'FIXED_SIZE_MISMATCH', description:'At path '/size', the new schema differs from the old one', additionalInfo:'expected: 4, found: 8'}",
            "{oldSchemaVersion: 1}",
            "{compatibility: 'BACKWARD'}",
        ]);
        Assert.Equal(
            [("/fields/1", true), ("#/N/2", false), ("/size", true)],
            problems.Select(problem => (problem.Path!, problem.IsInNew)));
        Assert.Equal(
            "Field 'b' (path '/fields/1' of the new schema) has no default, unlike the old one", problems[0].Reason);
        Assert.EndsWith("(expected: 4, found: 8)", problems[2].Reason, StringComparison.Ordinal);
    }

    // Each letter is a line. In the result, "a=a" is an unchanged row and "old|new" is a changed row.
    [Theory]
    [InlineData("a b c", "a b c", "a=a b=b c=c")]
    [InlineData("a b c", "a x c", "a=a b|x c=c")]
    [InlineData("a c", "a b c", "a=a |b c=c")]
    [InlineData("a b c d", "b d e", "a| b=b c| d=d |e")]
    [InlineData("", "a", "|a")]
    public void Compare_aligns_the_lines_common_to_both_texts(string old, string now, string expected)
    {
        var left = old.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var right = now.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var pairs = LineComparison.Compare(old.Replace(' ', '\n'), now.Replace(' ', '\n')).Select(line =>
        {
            var oldText = line.Old is { } before ? left[before] : "";
            var separator = line.IsSame ? '=' : '|';
            var newText = line.New is { } after ? right[after] : "";
            return $"{oldText}{separator}{newText}";
        });
        Assert.Equal(expected, string.Join(' ', pairs));
    }

    [Fact]
    public void Very_long_texts_are_compared_by_line_number()
    {
        var lines = Enumerable.Range(0, 6000).ToList();

        var compared = LineComparison.Compare(string.Join('\n', lines), string.Join('\n', lines.Prepend(0)));

        Assert.Equal([new(0, 0, IsSame: true), new(1, 1, IsSame: false)], compared.Take(2));
        Assert.Equal(new ComparedLine(Old: null, 6000, IsSame: false), compared[^1]);
    }

    private static string LineAt(string type, string schema, string path)
    {
        var text = SchemaLayout.Format(type, schema);
        return text.Split('\n')[SchemaLayout.FindLine(type, text, path)!.Value].Trim();
    }
}
