using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Elasticsearch;

namespace Milena.Connectors.Tests.Elasticsearch;

public class MappingWriterTests
{
    [Theory]
    [InlineData("{}", """{"properties":{"a.b":{"type":"long"},"s":{"properties":{"day":{"type":"date"}}}}}""")]
    [InlineData("""{"properties":{"a":{"properties":{"b":{}}},"s":{"properties":{"n":{}}}}}""",
        """{"properties":{"s":{"properties":{"day":{"type":"date"}}}}}""")]
    [InlineData("""{"properties":{"a":{"properties":{"b":{}}},"s":{"properties":{"day":{"type":"long"}}}}}""", null)]
    [InlineData(
        """{"properties":{"s":{"dynamic":"false","properties":{}}}}""", """{"properties":{"a.b":{"type":"long"}}}""")]
    [InlineData("""{"dynamic":"strict"}""", null)]
    [InlineData("""{"dynamic_templates":[{"mine":{}}]}""", null)]
    public void Only_fields_that_would_be_mapped_dynamically_are_added_to_the_mapping(string present, string? added)
    {
        var schema = Schema.OfStruct(
            null,
            new Field("a.b", Schema.Int64),
            new Field("s", Schema.OfStruct(null, new Field("day", LogicalTypes.DateSchema))));

        var missing = new MappingWriter(true, true)
            .WriteMissing(schema, Encoding.UTF8.GetBytes($$"""{"orders": {"mappings": {{present}} } }"""));

        Assert.Equal(added, missing is null ? null : Encoding.UTF8.GetString(missing));
    }

    [Theory]
    [InlineData(999, "999")]
    [InlineData(5000, "5000.0")]
    [InlineData(10_000, "10000")]
    [InlineData(-604_800_000, "\"-00604800000\"")]
    [InlineData(-10_000_000_000, "-10000000000")]
    public void Epoch_milliseconds_are_formatted_so_that_they_cannot_be_parsed_as_a_year(
        long milliseconds, string json) =>
        Assert.Equal(json, DocumentValues.Json(compactsMaps: true).ToText(LogicalTypes.TimestampSchema, milliseconds));
}
