using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

public sealed class CodePageTests
{
    private const string Name = "Иван Петров из города Москва";

    /// <summary>A UTF-8 file with one Latin-1 byte (0xE4, 'ä') in line 4.</summary>
    private static readonly byte[] Mixed = [.. "id,name\n1,Müller\n2,Köln\n3,B"u8, 0xE4, .. "r\n"u8];

    [Fact]
    public Task A_code_page_in_CSV_is_guessed_and_reported() =>
        AssertReadAsync<SpoolDirCsvSourceConnector>("a.csv", $"id,name\n1,Smith\n2,{Name}\n", 2, "csv.file.charset");

    [Fact]
    public Task A_code_page_in_JSON_is_guessed_and_reported() =>
        AssertReadAsync<SpoolDirJsonSourceConnector>("a.json", $$"""{"name":"{{Name}}"}""", 1);

    [Fact]
    public Task A_code_page_in_schemaless_JSON_is_guessed_and_reported() =>
        AssertReadAsync<SpoolDirSchemaLessJsonSourceConnector>("a.json", $$"""{"name":"{{Name}}"}""", 1);

    [Fact]
    public Task A_code_page_in_lines_is_guessed_and_reported() =>
        AssertReadAsync<SpoolDirLineDelimitedSourceConnector>("a.txt", $"{Name}\n", 1);

    [Fact]
    public async Task A_UTF_8_byte_order_mark_is_stripped_even_if_the_content_is_Latin_1()
    {
        await using var source = await FolderSource.OfCsv(("csv.file.charset", "ISO-8859-1")).StartAsync();
        source.Write("a.csv", [.. Encoding.UTF8.Preamble, .. Encoding.Latin1.GetBytes("id,name\n1,Jürgen\n2,Köln\n")]);

        Assert.Equal(["id=1 name=Jürgen", "id=2 name=Köln"], Rows.Of(await source.ReadAsync(2)));
    }

    [Fact]
    public async Task With_error_tolerance_one_invalid_byte_does_not_reject_a_UTF_8_file()
    {
        await using var source = await FolderSource.OfCsv(("errors.tolerance", "all")).StartAsync();
        source.Write("a.csv", [.. "id,name\n1,Jürgen\n2,Köln\n3,M"u8, 0xC3, .. "\n4,Zoë\n"u8]);

        var rows = Rows.Of(await source.PollAsync());

        Assert.Equal(
            ["id=1 name=Jürgen", "id=2 name=Köln", "id=4 name=Zoë"],
            rows.Where(row => !row.StartsWith("id=3", StringComparison.Ordinal)));
        Assert.Contains("ine 4", source.Reported["a.csv"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, "a.csv: Line 4 is not in UTF-8. Save the whole file as UTF-8, or name its character set in csv.")]
    [InlineData("US-ASCII", "a.csv: Line 2 is not in US-ASCII.")]
    public async Task A_file_with_invalid_bytes_is_rejected_with_their_line(string? charset, string error)
    {
        await using var source =
            await FolderSource.OfCsv(charset is null ? [] : [("csv.file.charset", charset)]).StartAsync();
        source.Write("a.csv", Mixed);

        Assert.Empty(await source.PollAsync());
        Assert.StartsWith(error, source.Reported["a.csv"]);
    }

    [Fact]
    public async Task UTF_16_without_a_byte_order_mark_needs_the_setting()
    {
        await using var source = await FolderSource.OfCsv().StartAsync();
        source.Write("a.csv", Encoding.Unicode.GetBytes("id,name\n1,Anna\n"));

        Assert.Empty(await source.PollAsync());
        Assert.Contains("csv.file.charset, such as UTF-16LE", source.Reported["a.csv"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_the_setting_UTF_8_invalid_bytes_are_replaced_and_reported()
    {
        await using var source = await FolderSource.OfCsv(("csv.file.charset", "UTF-8")).StartAsync();
        source.Write("a.csv", Mixed);

        Assert.Contains("id=3 name=B\uFFFDr", Rows.Of(await source.ReadAsync(3)));
        Assert.Contains("Line 4 is not in UTF-8", source.Reported["a.csv"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_partly_read_file_is_continued_past_an_invalid_byte()
    {
        await using var source =
            await FolderSource.Of<SpoolDirJsonSourceConnector>(("cleanup.policy", "NONE")).StartAsync();
        source.Write("a.json", "{\"name\":\"Müller\"}\n");
        await source.ReadAsync(1);

        source.Write("a.json", [.. "{\"name\":\"Müller\"}\n{\"name\":\"B"u8, 0xE4, .. "r\"}\n"u8]);

        Assert.Equal(["name=B\uFFFDr"], Rows.Of(await source.PollAsync()));
        Assert.Contains("Line 2 is not in UTF-8", source.Reported["a.json"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_Java_charset_name_is_accepted_and_a_correct_charset_causes_no_notice()
    {
        await using var source = await FolderSource.OfCsv(("csv.file.charset", "MacRoman")).StartAsync();
        source.Write("a.csv", "id,name\n1,Köln\n", CodePagesEncodingProvider.Instance.GetEncoding("macintosh"));

        Assert.Equal(["id=1 name=Köln"], Rows.Of(await source.ReadAsync(1)));
        Assert.DoesNotContain("a.csv", source.Reported.Keys);
    }

    [Fact]
    public async Task The_DOS_end_of_file_character_is_ignored()
    {
        await using var source = await FolderSource.OfCsv().StartAsync();
        source.Write("a.csv", "id,name\r\n1,Anna\r\n2,Ben\r\n\u001A");

        Assert.Equal(["id=1 name=Anna", "id=2 name=Ben"], Rows.Of(await source.PollAsync()));
        Assert.DoesNotContain("a.csv", source.Reported.Keys);
    }

    private static async Task AssertReadAsync<T>(string name, string text, int count, string setting = "file.charset")
        where T : SourceConnector, new()
    {
        await using var source = await FolderSource.Of<T>().StartAsync();
        source.Write(name, text, CodePagesEncodingProvider.Instance.GetEncoding(1251));

        Assert.Contains(Name, Rows.Of(await source.ReadAsync(count)).Last(), StringComparison.Ordinal);
        Assert.Contains(
            $"is read as windows-1251. That is a guess: {setting} decides.",
            source.Reported[name],
            StringComparison.Ordinal);
    }
}
