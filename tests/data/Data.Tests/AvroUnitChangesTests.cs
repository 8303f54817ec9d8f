using Milena.Schemas;

namespace Milena.Data.Tests;

public sealed class AvroUnitChangesTests
{
    private const string Millis = """{"type":"long","logicalType":"timestamp-millis"}""";
    private const string Micros = """{"type":"long","logicalType":"timestamp-micros"}""";
    private const string Price = """{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}""";

    [Theory]
    [InlineData(Millis, Micros, "timestamp-millis to timestamp-micros")]
    [InlineData(Millis, "\"long\"", "timestamp-millis to plain long")]
    [InlineData(Millis, "\"double\"", "timestamp-millis to plain double")]
    [InlineData($"[\"null\",{Millis}]", """["null","long"]""", "timestamp-millis to plain long")]
    [InlineData("""{"type":"int","logicalType":"date"}""", """["null","long"]""", "date to plain long")]
    [InlineData(Price, "\"bytes\"", "decimal with scale 2 to plain bytes")]
    [InlineData(Price, "\"string\"", "decimal with scale 2 to plain string")]
    public void A_changed_or_removed_unit_is_reported(string older, string newer, string change) =>
        Assert.Equal($"Sale.value from {change}", DescribeChange(older, newer));

    [Theory]
    [InlineData("\"long\"", Micros)]
    [InlineData(Millis, $"[\"null\",{Millis}]")]
    [InlineData($"[\"null\",{Price}]", $"[{Price},\"null\",\"string\"]")]
    [InlineData($"[\"string\",{Millis}]", "\"string\"")]
    [InlineData("""{"type":"string","logicalType":"uuid"}""", "\"string\"")]
    [InlineData("""{"type":"string","logicalType":"date"}""", "\"string\"")]
    [InlineData("""{"type":"long","logicalType":"customer-id"}""", "\"long\"")]
    public void A_change_that_loses_no_unit_is_not_reported(string older, string newer) =>
        Assert.Null(DescribeChange(older, newer));

    private static string? DescribeChange(string older, string newer) =>
        AvroUnitChanges.Describe(ParseSale(older), ParseSale(newer));

    private static AvroSchema ParseSale(string type) => AvroSchema.Parse(
        $$"""{"type":"record","name":"Sale","fields":[{"name":"value","type":{{type}} }]}""",
        references: [],
        isRegistered: false);
}
