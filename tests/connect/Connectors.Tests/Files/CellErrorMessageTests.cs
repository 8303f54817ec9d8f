using Milena.Connect.Api;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

/// <summary>Tests that a message about a cell gives a single cause and a working fix.</summary>
public sealed class CellErrorMessageTests
{
    private const string Float32 = """{"type": "FLOAT32"}""";

    [Theory]
    [InlineData(
        "id,n\n1,5%\n2,7%\n",
        "'5%' in line 2 is no plain number. Change such cells, or declare the column as STRING in value.schema.")]
    [InlineData("id;n\n1;1.5\n2;2,5\n", "'2,5' in line 3 is spelled differently from the numbers above it.")]
    [InlineData(
        "id;n\n1;2025-01-31\n2;28.02.2025\n", "'28.02.2025' in line 3 is spelled differently from the dates above it.")]
    [InlineData("id,n\n1,5\n2,6\n3,'01234\n", "\"'01234\" in line 4 is no plain number.")]
    [InlineData("id,name,city\n1,'Smith, John','Paris'\n", "single quotes: set csv.quote.char to 39.")]
    public Task An_ambiguous_cell_is_explained_in_the_notice(string text, string notice) =>
        AssertReportedAsync(FolderSource.OfCsv(), "a.csv", text, notice);

    [Theory]
    [InlineData(Float32, "1e300", "has '1e300', which is no float32")]
    [InlineData(
        """{"type": "BYTES", "name": "org.apache.kafka.connect.data.Decimal", "parameters": {"scale": "2"}}""",
        "5%",
        "no decimal number")]
    [InlineData(
        """{"type": "INT64", "name": "org.apache.kafka.connect.data.Timestamp"}""",
        "\"2022-11-25 09:00:10\"",
        "csv.ignore.quotations")]
    public Task A_cell_that_does_not_fit_its_field_is_explained(string type, string cell, string notice) =>
        AssertReportedAsync(
            FolderSource.OfCsv(SchemaOf(type), ("csv.ignore.quotations", "true")), "a.csv", $"n\n{cell}\n", notice);

    [Theory]
    [InlineData(Float32, "1e300", "is 1e300, which is no float32")]
    [InlineData("""{"type": "FLOAT64"}""", "-1e999", "is -1e999, which is no float64")]
    public Task An_out_of_range_JSON_number_is_rejected_instead_of_becoming_infinity(
        string type, string number, string notice) =>
        AssertReportedAsync(
            FolderSource.Of<SpoolDirJsonSourceConnector>(SchemaOf(type)), "a.json", $$"""{"n": {{number}}}""", notice);

    [Fact]
    public async Task A_bad_object_is_reported_at_once_and_again_after_a_restart()
    {
        var folder = FolderSource.Of<SpoolDirJsonSourceConnector>(
            SchemaOf(Float32), ("errors.tolerance", "all"), ("batch.size", "1"));
        await using var source = await folder.StartAsync();
        source.Write("a.json", """{"n": "x"} {"n": 1} {"n": 2} {"n": 3}""");
        Assert.Single(await source.PollAsync());
        Assert.StartsWith("1 bad record is left out.", source.Reported["a.json"], StringComparison.Ordinal);

        source.Reported.Clear();
        await source.RestartAsync();
        await source.ReadAsync(2);

        Assert.StartsWith("1 bad record is left out.", source.Reported["a.json"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("254")]
    [InlineData("þ")]
    public async Task A_non_ASCII_separator_is_rejected_at_startup(string separator)
    {
        await using var source = FolderSource.OfCsv(("csv.separator.char", separator));

        var rejected = await Assert.ThrowsAnyAsync<ConnectException>(() => source.StartAsync());

        Assert.Contains("ASCII", rejected.Message, StringComparison.Ordinal);
    }

    private static (string, string) SchemaOf(string type) =>
        ("value.schema", $$"""{"type": "STRUCT", "fieldSchemas": {"n": {{type}} } }""");

    private static async Task AssertReportedAsync(FolderSource folder, string name, string text, string notice)
    {
        await using var source = await folder.StartAsync();
        source.Write(name, text);
        await source.PollAsync();

        Assert.Contains(notice, source.Reported.GetValueOrDefault(name, ""), StringComparison.Ordinal);
    }
}
