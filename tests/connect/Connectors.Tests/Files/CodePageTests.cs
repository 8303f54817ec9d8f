using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

public sealed class CodePageTests
{
    /// <summary>A UTF-8 file with one Latin-1 byte (0xE4, 'ä') in line 4.</summary>
    private static readonly byte[] Mixed = [.. "id,name\n1,Müller\n2,Köln\n3,B"u8, 0xE4, .. "r\n"u8];

    [Fact]
    public Task Latin_1_CSV_is_read_and_the_detected_encoding_is_reported() =>
        AssertReadAsync<SpoolDirCsvSourceConnector>("a.csv", "id,name\r\n1,Smith\r\n2,Zoë\r\n", 2, "csv.file.charset");

    [Fact]
    public Task Latin_1_JSON_is_read_and_the_detected_encoding_is_reported() =>
        AssertReadAsync<SpoolDirJsonSourceConnector>("a.json", """{"name":"Zoë"}""", 1);

    [Fact]
    public Task Latin_1_schemaless_JSON_is_read_and_the_detected_encoding_is_reported() =>
        AssertReadAsync<SpoolDirSchemaLessJsonSourceConnector>("a.json", """{"name":"Zoë"}""", 1);

    [Fact]
    public Task Latin_1_lines_are_read_and_the_detected_encoding_is_reported() =>
        AssertReadAsync<SpoolDirLineDelimitedSourceConnector>("a.txt", "Zoë\n", 1);

    [Fact]
    public async Task A_UTF_8_byte_order_mark_is_stripped_even_if_the_content_is_Latin_1()
    {
        await using var source = await FolderSource.OfCsv().StartAsync();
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

    [Fact]
    public async Task A_file_with_mixed_encodings_is_rejected_without_suggesting_a_setting()
    {
        await using var source = await FolderSource.OfCsv().StartAsync();
        source.Write("a.csv", Mixed);

        Assert.Empty(await source.PollAsync());
        Assert.StartsWith(
            "a.csv: Line 4 is not in UTF-8, and other lines are. Save the whole file as UTF-8. The file is in",
            source.Reported["a.csv"]);
    }

    [Theory]
    [InlineData("UTF-8", "id=3 name=B\uFFFDr", "not UTF-8, first in line 4")]
    [InlineData("windows-1252", "id=1 name=MÃ¼ller", "reads as 'MÃ¼ller': csv.file.charset decides")]
    public async Task Characters_garbled_by_the_configured_charset_are_reported(
        string charset, string row, string notice)
    {
        await using var source = await FolderSource.OfCsv(("csv.file.charset", charset)).StartAsync();
        source.Write("a.csv", Mixed);

        Assert.Contains(row, Rows.Of(await source.ReadAsync(3)));
        Assert.Contains(notice, source.Reported["a.csv"], StringComparison.Ordinal);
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
        Assert.Contains("first in line 2", source.Reported["a.json"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "macintosh",
        "Name;Ort\rMüller;Köln\rBär;Zürich\r",
        "Name=Bär Ort=Zürich",
        "(line 2), and is read as macintosh, with words such as")]
    [InlineData(
        "windows-1252", "Name;Ort\rMüller;Köln\rBär;Zürich\r", "Name=Bär Ort=Zürich", "is read as windows-1252")]
    [InlineData("windows-1252", "id;name\n1;Anna\n2;Zoë", "id=2 name=Zoë", "is read as windows-1252")]
    public async Task Line_endings_do_not_mislead_encoding_detection(
        string page, string text, string last, string notice)
    {
        await using var source = await FolderSource.OfCsv().StartAsync();
        source.Write("a.csv", text, CodePagesEncodingProvider.Instance.GetEncoding(page));

        Assert.Equal(last, Rows.Of(await source.ReadAsync(2)).Last());
        Assert.Contains(notice, source.Reported["a.csv"], StringComparison.Ordinal);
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
        source.Write(name, text, Encoding.Latin1);

        Assert.Contains("Zoë", Rows.Of(await source.ReadAsync(count)).Last(), StringComparison.Ordinal);
        Assert.Contains(
            $"is read as windows-1252, with words such as 'Zoë': {setting} decides.",
            source.Reported[name],
            StringComparison.Ordinal);
    }
}
