using Milena.Connect.Api;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

public class FolderSettingsTests
{
    /// <remarks>The schemas use the format documented for the Java SpoolDir connector.</remarks>
    [Fact]
    public async Task Schemas_in_the_Java_connectors_format_are_supported()
    {
        await using var source = await FolderSource.OfCsv(
            ("csv.first.row.as.header", "true"),
            ("key.schema",
                """{"name": "com.example.users.UserKey", "type": "STRUCT", "isOptional": false, "fieldSchemas": {"id": {"type": "INT64", "isOptional": false}}}"""),
            ("value.schema", """
                {"name": "com.example.users.User", "type": "STRUCT", "isOptional": false, "fieldSchemas": {
                  "id": {"type": "INT64", "isOptional": false}, "first_name": {"type": "STRING", "isOptional": true},
                  "last_login": {"name": "org.apache.kafka.connect.data.Timestamp", "type": "INT64", "version": 1, "isOptional": false},
                  "balance": {"name": "org.apache.kafka.connect.data.Decimal", "type": "BYTES", "version": 1, "parameters": {"scale": "2"}, "isOptional": true}}}
                """),
            ("timestamp.mode", "FIELD"), ("timestamp.field", "last_login")).StartAsync();
        source.Write("users.csv", "ID,last_login,first_name,balance,other\n1,2015-12-31T23:59:59,Jack,12.5,x\n");

        var record = Assert.Single(await source.ReadAsync(1));

        Assert.Equal("id=1 first_name=Jack last_login=2015-12-31T23:59:59Z balance=12.50", Rows.Of(record.Value));
        Assert.Equal(("com.example.users.User", "id=1"), (record.ValueSchema!.Name, Rows.Of(record.Key)));
        Assert.Equal(new DateTimeOffset(2015, 12, 31, 23, 59, 59, TimeSpan.Zero), record.Timestamp);
    }

    [Fact]
    public async Task A_value_that_violates_the_schema_is_reported_with_its_line_and_column()
    {
        await using var source = await FolderSource.OfCsv(
            ("value.schema", """{"type": "STRUCT", "fieldSchemas": {"id": {"type": "INT32"}}}"""))
            .StartAsync();
        source.Write("a.csv", "id\n1\nx\n");

        Assert.Empty(await source.ReadAsync(0));
        Assert.StartsWith(
            "a.csv, line 3: the column 'id' has 'x', which is no int32.",
            source.Reported["a.csv"],
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_schema_generation_enabled_all_fields_are_strings_for_compatibility()
    {
        await using var source = await FolderSource.OfCsv(
            ("schema.generation.enabled", "true"), ("csv.first.row.as.header", "true")).StartAsync();
        source.Write("a.csv", "id,day\n1,2025-12-31\n");

        Assert.Equal("id:string day:string", Rows.TypesOf((await source.ReadAsync(1))[0]));
    }

    [Theory]
    [InlineData(
        "day;amount\n1/2/2025;1.234\n",
        "day=1/2/2025 amount=1.234",
        "",
        "",
        "parser.timestamp.date.formats|csv.decimal.char")]
    [InlineData("day;amount\n1/2/2025;1.234\n", "day=2025-02-01 amount=1234", "dd/MM/yyyy", ",", "")]
    [InlineData("day;amount\n1/2/2025;1.234\n", "day=2025-01-02 amount=1.234", "M/d/yyyy", ".", "")]
    [InlineData(
        "day;amount;other;sum\n1/2/2025;1.234;31/12/2025;1,5\n",
        "day=2025-02-01 amount=1234 other=2025-12-31 sum=1.5",
        "",
        "",
        "")]
    public async Task An_ambiguous_value_stays_a_string_and_the_status_suggests_a_setting(
        string text, string expected, string format, string point, string settings)
    {
        (string, string)[] dateSetting = format.Length > 0 ? [("parser.timestamp.date.formats", format)] : [];
        (string, string)[] decimalSetting = point.Length > 0 ? [("csv.decimal.char", point)] : [];
        await using var source = await FolderSource.OfCsv([.. dateSetting, .. decimalSetting]).StartAsync();
        source.Write("a.csv", text);

        Assert.Equal([expected], Rows.Of(await source.ReadAsync(1)));
        Assert.All(
            settings.Split('|', StringSplitOptions.RemoveEmptyEntries),
            setting => Assert.Contains(setting, source.Reported["a.csv"], StringComparison.Ordinal));
        Assert.Equal(settings.Length > 0, source.Reported.ContainsKey("a.csv"));
    }

    [Fact]
    public void Validation_reports_each_invalid_setting()
    {
        var results = new SpoolDirCsvSourceConnector().Config.Validate(new Dictionary<string, string?>
        {
            ["input.file.pattern"] = "(",
            ["csv.separator.char"] = "ab",
            ["csv.file.charset"] = "klingon",
            ["value.schema"] = "{}",
            ["parser.timestamp.timezone"] = "Mars/North",
            ["cleanup.policy"] = "BURN",
        });

        Assert.Equal(
            [
                "cleanup.policy", "csv.file.charset", "csv.separator.char", "input.file.pattern", "input.path",
                "parser.timestamp.timezone",
                "value.schema"
            ],
            results.Where(result => result.Errors.Count > 0)
                .Select(result => result.Key.Name)
                .Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Timestamp_mode_FIELD_requires_a_timestamp_field()
    {
        var connector = new SpoolDirCsvSourceConnector();

        var problems = await connector.FindProblemsAsync(
            connector.Config.Parse(
                new Dictionary<string, string?> { ["input.path"] = "in", ["timestamp.mode"] = "field" }),
            default);

        Assert.Equal("timestamp.field", Assert.Single(problems).Name);
    }

    [Fact]
    public async Task Reading_resumes_from_an_offset_set_by_the_user()
    {
        await using var source = FolderSource.OfCsv();
        source.Write("a.csv", "id\n1\n2\n3\n");
        var partition = new Dictionary<string, object?> { ["fileName"] = "a.csv" };
        var offset = new Dictionary<string, object?> { ["offset"] = 2L, ["length"] = 9L };
        var connector = new SpoolDirCsvSourceConnector();
        connector.CheckOffset(partition, offset);
        Assert.Throws<ConnectException>(
            () => connector.CheckOffset(partition, new Dictionary<string, object?> { ["offset"] = 2L }));
        source.SetOffset(partition, offset);

        await source.StartAsync();

        Assert.Equal(["id=3"], Rows.Of(await source.ReadAsync(1)));
    }
}
