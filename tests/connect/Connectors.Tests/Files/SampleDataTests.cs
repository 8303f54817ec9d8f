using Milena.Connect.Api;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

public class SampleDataTests
{
    public static TheoryData<string> Kinds => [.. new DatagenConnector().Config.Find("quickstart")!.AllowedValues];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Every_quickstart_generates_valid_records_that_are_reproducible_from_the_seed(string kind)
    {
        (string, string)[] settings =
        [
            ("kafka.topic", "samples"),
            ("quickstart", kind),
            ("max.interval", "0"),
            ("iterations", "1500"),
            ("random.seed", "7")
        ];
        await using var source = await FolderSource.Of<DatagenConnector>(settings).StartAsync();
        await using var other = await FolderSource.Of<DatagenConnector>(settings).StartAsync();

        var records = await source.PollAsync();
        var sameSeedRecords = await other.PollAsync();
        await source.RestartAsync();
        var rest = await source.PollAsync();

        Assert.Equal((1000, 500), (records.Count, rest.Count));
        Assert.All(records.Concat(rest), record =>
        {
            ((Struct)record.Value!).Validate();
            DataValues.Check(record.KeySchema!, record.Key);
        });
        // These two quickstarts include the current time, so their records differ between runs.
        if (kind is not ("clickstream" or "sensors"))
        {
            Assert.Equal(records[^1].Value, sameSeedRecords[^1].Value);
        }
    }

    [Fact]
    public async Task Any_field_can_be_the_key()
    {
        await using var source = await FolderSource.Of<DatagenConnector>(
            ("kafka.topic", "samples"),
            ("quickstart", "USERS"),
            ("schema.keyfield", "regionid"),
            ("max.interval", "1")).StartAsync();

        var record = Assert.Single(await source.PollAsync());

        Assert.StartsWith("Region_", Assert.IsType<string>(record.Key), StringComparison.Ordinal);
        Assert.Equal("registertime:int64 userid:string regionid:string gender:string", Rows.TypesOf(record));
    }

    [Fact]
    public async Task A_decimal_with_a_large_scale_has_no_binary_error()
    {
        const string Schema = """
            {"type": "record", "name": "offer", "fields": [
              {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 20, "scale": 18,
                "arg.properties": {"iteration": {"start": 19.99}}}}]}
            """;
        await using var source = await FolderSource.Of<DatagenConnector>(
            ("kafka.topic", "samples"), ("schema.string", Schema), ("max.interval", "0"), ("iterations", "1"))
            .StartAsync();

        var record = Assert.Single(await source.PollAsync());

        Assert.Equal(19.99m, (decimal)(BigDecimal)((Struct)record.Value!)["price"]!);
    }

    [Fact]
    public async Task Records_are_generated_from_a_custom_schema()
    {
        const string Schema = """
            {"type": "record", "name": "visit", "namespace": "shop", "fields": [
              {"name": "id", "type": {"type": "long", "arg.properties": {"iteration": {"start": 10, "step": 5, "restart": 20}}}},
              {"name": "code", "type": {"type": "string", "arg.properties": {"regex": "[A-Z]{2}\\d{3}", "prefix": "x-"}}},
              {"name": "city", "type": {"type": "string", "arg.properties": {"options": ["Oslo"]}}},
              {"name": "size", "type": ["null", {"type": "int", "arg.properties": {"range": {"min": 3, "max": 4}}}]},
              {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2, "arg.properties": {"range": {"min": 1.0, "max": 2.0}}}},
              {"name": "tags", "type": {"type": "array", "items": "boolean", "arg.properties": {"length": 2}}},
              {"name": "at", "type": {"type": "record", "name": "place", "fields": [{"name": "day", "type": {"type": "int", "logicalType": "date"}}]}}]}
            """;
        await using var source = await FolderSource.Of<DatagenConnector>(
            ("kafka.topic", "samples"),
            ("schema.string", Schema),
            ("schema.keyfield", "id"),
            ("max.interval", "0"),
            ("iterations", "50")).StartAsync();

        var records = await source.PollAsync();

        Assert.Equal([10L, 15L, 10L], records.Take(3).Select(record => record.Key));
        Assert.All(
            records,
            record =>
                Assert.Matches(
                    @"^id=1[05] code=x-[A-Z]{2}\d{3} city=Oslo (size=3 )?price=[12]\.\d\d tags=\[\w+, \w+\] at=day=",
                    Rows.Of(record.Value)));
        Assert.Equal(2, records.Select(record => ((Struct)record.Value!)["size"]).Distinct().Count());
    }

    [Theory]
    [InlineData("schema.string", "{", "schema.string")]
    [InlineData(
        "schema.string",
        """{"type": "record", "name": "a", "fields": [{"name": "b", "type": "c"}]}""",
        "schema.string")]
    [InlineData("schema.filename", "/nowhere.avsc", "schema.filename")]
    [InlineData("schema.keyfield", "nothing", "schema.keyfield")]
    public async Task Wrong_schemas_are_refused(string name, string value, string expected)
    {
        var connector = new DatagenConnector();

        var problems = await connector.FindProblemsAsync(
            connector.Config.Parse(new Dictionary<string, string?> { ["kafka.topic"] = "samples", [name] = value }),
            default);

        Assert.Equal(expected, Assert.Single(problems).Name);
    }
}
