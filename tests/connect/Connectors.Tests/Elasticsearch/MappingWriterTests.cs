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
    public void Only_fields_that_the_server_would_guess_are_added(string present, string? added)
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
    public void Milliseconds_that_look_like_a_year_get_a_form_that_no_year_has(long milliseconds, string json) =>
        Assert.Equal(json, DocumentValues.Json(compactsMaps: true).ToText(LogicalTypes.TimestampSchema, milliseconds));
}
