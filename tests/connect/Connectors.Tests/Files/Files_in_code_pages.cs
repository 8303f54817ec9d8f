using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

public sealed class Files_in_code_pages
{
    [Fact]
    public Task CSV_is_read_and_the_guess_is_told() =>
        AssertReadAsync<SpoolDirCsvSourceConnector>("a.csv", "id,name\r\n1,Smith\r\n2,Zoë\r\n", 2, "csv.file.charset");

    [Fact]
    public Task JSON_is_read_and_the_guess_is_told() => AssertReadAsync<SpoolDirJsonSourceConnector>("a.json", """{"name":"Zoë"}""", 1);

    [Fact]
    public Task JSON_without_a_schema_is_read_and_the_guess_is_told() =>
        AssertReadAsync<SpoolDirSchemaLessJsonSourceConnector>("a.json", """{"name":"Zoë"}""", 1);

    [Fact]
    public Task Lines_are_read_and_the_guess_is_told() => AssertReadAsync<SpoolDirLineDelimitedSourceConnector>("a.txt", "Zoë\n", 1);

    [Fact]
    public async Task A_byte_order_mark_is_no_part_of_a_name_when_rows_in_a_code_page_follow()
    {
        await using var source = await FolderSource.OfCsv().StartAsync();
        source.Write("a.csv", [.. Encoding.UTF8.Preamble, .. Encoding.Latin1.GetBytes("id,name\n1,Jürgen\n2,Köln\n")]);

        Assert.Equal(["id=1 name=Jürgen", "id=2 name=Köln"], Rows.Of(await source.ReadAsync(2)));
    }

    [Fact]
    public async Task One_invalid_byte_does_not_cost_a_file_in_UTF8_whose_bad_records_are_tolerated()
    {
        await using var source = await FolderSource.OfCsv(("errors.tolerance", "all")).StartAsync();
        source.Write("a.csv", [.. "id,name\n1,Jürgen\n2,Köln\n3,M"u8, 0xC3, .. "\n4,Zoë\n"u8]);

        var rows = Rows.Of(await source.PollAsync());

        Assert.Equal(["id=1 name=Jürgen", "id=2 name=Köln", "id=4 name=Zoë"], rows.Where(row => !row.StartsWith("id=3", StringComparison.Ordinal)));
        Assert.Contains("ine 4", source.Told["a.csv"], StringComparison.Ordinal);
    }

    private static async Task AssertReadAsync<T>(string name, string text, int count, string setting = "file.charset")
        where T : SourceConnector, new()
    {
        await using var source = await FolderSource.Of<T>().StartAsync();
        source.Write(name, text, Encoding.Latin1);

        Assert.Contains("Zoë", Rows.Of(await source.ReadAsync(count)).Last(), StringComparison.Ordinal);
        Assert.Contains($"is read as windows-1252: {setting} decides.", source.Told[name], StringComparison.Ordinal);
    }
}
