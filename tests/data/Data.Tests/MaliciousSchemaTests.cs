using System.Diagnostics;
using System.Globalization;
using Milena.Schemas;
using Milena.Support;

namespace Milena.Data.Tests;

/// <summary>
/// Schemas that cause quadratic or exponential work. Without bounds, each would take minutes or exhaust memory. The
/// test's time limit is far above what a busy machine needs.
/// </summary>
[Trait("Set", "Full")]
public sealed class MaliciousSchemaTests
{
    public static TheoryData<string, SchemaFormat, string> Schemas() => new()
    {
        {
            "a default of many items for a union of many records", SchemaFormat.Avro,
            """{"type":"record","name":"R","fields":[{"name":"f","default":[""" + RepeatNumbered(100_000, "{}")
            + """],"type":{"type":"array","items":["""
            + RepeatNumbered(10_000, """{"type":"record","name":"R~","fields":[{"name":"x","type":"int"}]}""")
            + "]}}]}"
        },
        {
            "defaults that double at each level", SchemaFormat.Avro,
            """[{"type":"record","name":"R0","fields":[]},"""
            + RepeatNumbered(
                60,
                """{"type":"record","name":"R^","fields":[{"name":"a","type":"R~","default":{}},{"name":"b","type":"R~","default":{}}]}""")
            + "]"
        },
        {
            "definitions that all combine all others", SchemaFormat.Json,
            """{"allOf":[{"$ref":"#/$defs/d0"}],"$defs":{"""
                + RepeatNumbered(
                    60, "\"d~\":{\"title\":\"~\",\"oneOf\":[" + RepeatNumbered(60, """{"$ref":"#/$defs/d~"}""") + "]}")
                + "}}"
        },
        {
            "many properties under many patterns", SchemaFormat.Json,
            """{"type":"object","properties":{""" + RepeatNumbered(50_000, "\"p~\":{}") + """},"patternProperties":{"""
                + RepeatNumbered(20_000, "\"(a*)*b~\":{}") + "}}"
        },
        {
            "a chain of references",
            SchemaFormat.Json,
            """{"$defs":{""" + RepeatNumbered(30_000, "\"d~\":{\"$ref\":\"#/$defs/d^\"}") + ""","d30000":{}}}"""
        },
        {
            "many fields beside many reserved numbers", SchemaFormat.Protobuf,
            "message M { " + RepeatNumbered(60_000, "optional int32 a~ = ^;", " ") + " reserved "
                + RepeatNumbered(60_000, "1~") + "; }"
        },
        {
            "many oneofs",
            SchemaFormat.Protobuf,
            "message M { " + RepeatNumbered(50_000, "oneof o~ { int32 a~ = ^; }", " ") + " }"
        },
        { "deep messages", SchemaFormat.Protobuf, RepeatNumbered(100_000, "message M {", " ") },
    };

    /// <param name="item">A template in which ~ stands for the item's index and ^ for the next index.</param>
    private static string RepeatNumbered(int count, string item, string separator = ",") =>
        string.Join(separator, Enumerable.Range(0, count).Select(i => item
            .Replace("~", i.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal)
            .Replace("^", (i + 1).ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal)));

    [Theory]
    [MemberData(nameof(Schemas))]
    public void The_work_for_a_schema_is_bounded(string name, SchemaFormat format, string text)
    {
        var watch = Stopwatch.StartNew();
        try
        {
            var schema = ParsedSchema.Parse(format, text);
            schema.FindProblemsReading(ParsedSchema.Parse(format, schema.NormalizedText));
        }
        catch (InvalidSchemaException exception)
        {
            Assert.NotEmpty(exception.Message);
        }

        Assert.True(watch.Elapsed < Wait.Timeout, $"{name} took {watch.Elapsed}.");
    }
}
