using Milena.Schemas;

namespace Milena.Data.Tests;

/// <summary>The rules of schema resolution in the Avro specification, one pair of schemas each.</summary>
public sealed class AvroCompatibilityTests
{
    private const string Old = """{"type":"record","name":"R","fields":[{"name":"a","type":"int"}]}""";

    public static TheoryData<string, string, string> Readable() => new()
    {
        { "the same", Old, Old },
        {
            "field added with a default",
            """{"type":"record","name":"R","fields":[{"name":"a","type":"int"},{"name":"b","type":"string","default":""}]}""",
            Old
        },
        {
            "field added with a default of null",
            """{"type":"record","name":"R","fields":[{"name":"a","type":"int"},{"name":"b","type":["null","int"],"default":null}]}""",
            Old
        },
        { "field removed", """{"type":"record","name":"R","fields":[]}""", Old },
        {
            "field renamed with an alias",
            """{"type":"record","name":"R","fields":[{"name":"z","type":"int","aliases":["a"]}]}""",
            Old
        },
        {
            "other namespace",
            """{"type":"record","name":"R","namespace":"x.y","fields":[{"name":"a","type":"int"}]}""",
            Old
        },
        {
            "record renamed with an alias",
            """{"type":"record","name":"S","aliases":["R"],"fields":[{"name":"a","type":"int"}]}""",
            Old
        },
        {
            "field becomes a union",
            """{"type":"record","name":"R","fields":[{"name":"a","type":["null","int"]}]}""",
            Old
        },
        { "int to long", "\"long\"", "\"int\"" },
        { "int to float", "\"float\"", "\"int\"" },
        { "int to double", "\"double\"", "\"int\"" },
        { "long to float", "\"float\"", "\"long\"" },
        { "long to double", "\"double\"", "\"long\"" },
        { "float to double", "\"double\"", "\"float\"" },
        { "string to bytes", "\"bytes\"", "\"string\"" },
        { "bytes to string", "\"string\"", "\"bytes\"" },
        { "array of promoted items", """{"type":"array","items":"long"}""", """{"type":"array","items":"int"}""" },
        { "map of promoted values", """{"type":"map","values":"string"}""", """{"type":"map","values":"bytes"}""" },
        {
            "symbol added",
            """{"type":"enum","name":"E","symbols":["A","B"]}""",
            """{"type":"enum","name":"E","symbols":["A"]}"""
        },
        {
            "symbol removed, with a default",
            """{"type":"enum","name":"E","symbols":["A"],"default":"A"}""",
            """{"type":"enum","name":"E","symbols":["A","B"]}"""
        },
        { "union widened", """["null","int","string"]""", """["null","int"]""" },
        { "union reordered", """["int","null"]""", """["null","int"]""" },
        { "branch promoted", """["null","double"]""", """["null","int"]""" },
        { "union whose every branch is readable", "\"double\"", """["int","float"]""" },
        { "logical type dropped", "\"long\"", """{"type":"long","logicalType":"timestamp-millis"}""" },
        {
            "recursive list",
            """{"type":"record","name":"L","fields":[{"name":"v","type":"long"},{"name":"next","type":["null","L"]}]}""",
            """{"type":"record","name":"L","fields":[{"name":"v","type":"int"},{"name":"next","type":["null","L"]}]}"""
        },
    };

    public static TheoryData<string, string, string, string> Unreadable() => new()
    {
        {
            "field added without a default",
            """{"type":"record","name":"R","fields":[{"name":"a","type":"int"},{"name":"b","type":"string"}]}""",
            Old,
            "{errorType:'READER_FIELD_MISSING_DEFAULT_VALUE', description:'Field 'b' (path '/fields/1' of the new schema) has no default, "
            + "and data of the old schema lacks it', additionalInfo:'b'}"
        },
        {
            "record renamed", """{"type":"record","name":"S","fields":[{"name":"a","type":"int"}]}""", Old,
            "{errorType:'NAME_MISMATCH', description:'The type at path '/name' has another name', additionalInfo:'expected: R'}"
        },
        {
            "type changed", """{"type":"record","name":"R","fields":[{"name":"a","type":"string"}]}""", Old,
            "{errorType:'TYPE_MISMATCH', description:'At path '/fields/0/type', the new schema has a type that cannot read what the old one writes', "
            + "additionalInfo:'INT cannot be read as STRING'}"
        },
        { "long to int", "\"int\"", "\"long\"", "TYPE_MISMATCH" },
        { "double to float", "\"float\"", "\"double\"", "TYPE_MISMATCH" },
        { "null to int", "\"int\"", "\"null\"", "TYPE_MISMATCH" },
        { "array to map", """{"type":"map","values":"int"}""", """{"type":"array","items":"int"}""", "TYPE_MISMATCH" },
        {
            "symbol removed",
            """{"type":"enum","name":"E","symbols":["A"]}""",
            """{"type":"enum","name":"E","symbols":["A","C","B"]}""",
            "{errorType:'MISSING_ENUM_SYMBOLS', description:'The enum at path '/symbols' of the old schema has symbols that the new one cannot read: [B, C]', additionalInfo:'[B, C]'}"
        },
        {
            "other size", """{"type":"fixed","name":"F","size":4}""", """{"type":"fixed","name":"F","size":8}""",
            "{errorType:'FIXED_SIZE_MISMATCH', description:'The fixed type at path '/size' has another size in the new schema than in the old one', "
            + "additionalInfo:'expected: 8, found: 4'}"
        },
        {
            "union narrowed", """["null","int"]""", """["null","int","string"]""",
            "{errorType:'MISSING_UNION_BRANCH', description:'At path '/2', the old schema writes a type for which the union of the new one has no branch', "
            + "additionalInfo:'no branch reads STRING'}"
        },
        { "union to one of its types", "\"int\"", """["null","int"]""", "'/0'" },
        {
            "alias in another namespace",
            """{"type":"record","name":"S","namespace":"n","aliases":["R"],"fields":[]}""",
            """{"type":"record","name":"R","fields":[]}""",
            "NAME_MISMATCH"
        },
        {
            "two sources of one field",
            """{"type":"record","name":"R","fields":[{"name":"a","type":"int","aliases":["b"]}]}""",
            """{"type":"record","name":"R","fields":[{"name":"a","type":"int"},{"name":"b","type":"int"}]}""",
            "several fields"
        },
        {
            // A and B refer to each other, so B is checked on the assumption that A is compatible. When A turns out to
            // be incompatible, the result for B must be revised.
            "failure within a recursion",
            """
            [{"type":"record","name":"A","fields":[{"name":"b","type":["null",{"type":"record","name":"B","fields":[{"name":"a","type":["null","A"]}]}]},
             {"name":"x","type":"int"}]},"B"]
            """,
            """
            [{"type":"record","name":"A","fields":[{"name":"b","type":["null",{"type":"record","name":"B","fields":[{"name":"a","type":["null","A"]}]}]}]},"B"]
            """,
            "'/1'"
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
    public void All_problems_are_reported_without_repeats_for_a_shared_type()
    {
        var reader = Parse("""
            {"type":"record","name":"R","fields":[
              {"name":"a","type":{"type":"record","name":"S","fields":[{"name":"new","type":"int"}]}}, {"name":"b","type":"S"}, {"name":"c","type":"int"}]}
            """);
        var writer = Parse("""
            {"type":"record","name":"R","fields":[{"name":"a","type":{"type":"record","name":"S","fields":[]}}, {"name":"b","type":"S"}]}
            """);
        Assert.Collection(
            reader.FindProblemsReading(writer),
            problem => Assert.Contains("'/fields/0/type/fields/0'", problem),
            problem => Assert.Contains("'/fields/2'", problem));
    }

    [Fact]
    public void Forward_compatibility_messages_refer_to_the_reader_as_the_old_schema() => Assert.Contains(
        "(path '/fields/0' of the old schema) has no default, and data of the new schema lacks it",
        Assert.Single(
            Parse(Old)
                .FindProblemsReading(
                    Parse("""{"type":"record","name":"R","fields":[]}"""), new ReadingCheck(ReaderIsOlder: true))));

    [Fact]
    public void Comparing_huge_unions_stops_with_a_too_large_error()
    {
        var names = Enumerable.Range(0, 4000)
            .Select(
                i => $$"""{"type":"record","name":"R","namespace":"n{{i}}","fields":[{"name":"f{{i}}","type":"int"}]}""");
        var union = Parse($"[{string.Join(',', names)}]");
        Assert.Equal("The schemas are too large to be compared.", Assert.Single(union.FindProblemsReading(union)));
    }

    private static ParsedSchema Parse(string text) => ParsedSchema.Parse(SchemaFormat.Avro, text);
}
