using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

/// <summary>A partly read file keeps its layout after an append, and after an upgrade from any release.</summary>
public sealed class FileLayoutTests
{
    private const string German =
        "id,name\n1,Die Straßen sind für größere Fahrzeuge während der nächsten Wochen gesperrt\n2,Köln\n3,Bär\n4,Zürich\n";

    private static readonly Dictionary<string, object?> Partition = new() { ["fileName"] = "a.csv" };

    [Theory]
    [InlineData("id,name\n1,José\n")]
    [InlineData("item,price\r\ntea,£5\r\ncake,£7\r\n")]
    public async Task A_file_whose_code_page_is_in_doubt_is_rejected(string doubtful)
    {
        await using var source = FolderSource.OfCsv();
        source.Write("a.csv", doubtful, Encoding.Latin1);
        source.Write("b.csv", "id\n7\n");
        await source.StartAsync();

        Assert.Equal(["id=7"], Rows.Of(await source.ReadAsync(1)));
    }

    [Fact]
    public async Task Appended_rows_do_not_change_the_separator()
    {
        await using var source = await FolderSource.OfCsv(("cleanup.policy", "NONE")).StartAsync();
        source.Write("a.csv", "id;tags\n1;a\n");
        await source.ReadAsync(1);
        await source.RestartAsync();

        source.Write("a.csv", "id;tags\n1;a\n2;a|b|c|d\n3|b|c|d\n4|b|c|d\n5|b|c|d\n");

        Assert.Equal("id=2 tags=a|b|c|d", Rows.Of(await source.ReadAsync(4))[0]);
    }

    [Fact]
    public async Task The_offset_has_the_guessed_charset_and_only_the_setting_overrides_it()
    {
        await using var source = await FolderSource.OfCsv(("batch.size", "1")).StartAsync();
        source.Write("a.csv", German, Encoding.Latin1);
        var offset = Assert.Single(await source.PollAsync()).SourceOffset.ToDictionary();
        Assert.IsType<string>(offset["charset"]);

        source.SetOffset(Partition, new Dictionary<string, object?>(offset) { ["charset"] = "windows-1251" });
        await source.RestartAsync();
        Assert.Equal(["id=2 name=Kцln"], Rows.Of(await source.PollAsync()));
        Assert.Contains("as windows-1251", source.Reported["a.csv"], StringComparison.Ordinal);

        await source.RestartAsync(("csv.file.charset", "windows-1252"));
        Assert.Equal(["id=3 name=Bär", "id=4 name=Zürich"], Rows.Of(await source.ReadAsync(2)));
    }

    [Theory]
    [InlineData("charset", "klingon")]
    [InlineData("separator", "::")]
    public void An_offset_with_an_invalid_layout_is_refused(string key, string value)
    {
        var offset = new Dictionary<string, object?> { ["offset"] = 1L, ["length"] = 9L, [key] = value };

        var error = Assert.Throws<ConnectException>(
            () => new SpoolDirCsvSourceConnector().CheckOffset(Partition, offset));

        Assert.Contains($"{key}, '{value}'", error.Message, StringComparison.Ordinal);
    }

    /// <remarks>For all files but the first, today's guess differs from that of 0.2.0.</remarks>
    [Theory]
    [InlineData("id,name\n1,Anna\n2,Ben\n3,Cy\n", "id=2 name=Ben", "id=3 name=Cy")]
    [InlineData("product,36,38\nHat,5,0\nCap,1,1\n", "column01=Hat column02=5 column03=0", "column01=Cap column02=1 column03=1")]
    [InlineData("item,2024-01-01\nHat,5\nCap,1\n", "column01=Hat column02=5", "column01=Cap column02=1")]
    [InlineData("a,5-\nb,6-\nc,7-\nd,8-\n", "a=c 5-=-7", "a=d 5-=-8")]
    [InlineData("price\n3,50\n4,20\n5,10\n", "column01=4 column02=20", "column01=5 column02=10")]
    public async Task A_file_that_release_0_2_has_begun_continues_with_its_next_row(
        string text, string second, string third)
    {
        await using var source = FolderSource.OfCsv(("batch.size", "1"));
        SetOffsetAfterFirstRecord(source, source.Write("a.csv", text));
        await source.StartAsync();

        Assert.Equal([second], Rows.Of(await source.PollAsync()));
        await source.RestartAsync();
        Assert.Equal([third], Rows.Of(await source.ReadAsync(1)));
    }

    [Theory]
    [InlineData(1, "utf-8")]
    [InlineData(2, "utf-16")]
    [InlineData(3, "utf-16BE")]
    [InlineData(3, "utf-32")]
    public async Task An_offset_with_an_edition_keeps_its_table_start_and_gets_the_rest_of_the_layout(
        long edition, string charset)
    {
        await using var source = FolderSource.OfCsv();
        var path = source.Write("a.csv", Encoding.GetEncoding(charset).GetBytes("id;name\n1;Åse\n2;Ben\n"));
        SetOffsetAfterFirstRecord(source, path, ("rules", edition), ("firstLine", 1L), ("header", false));
        await source.StartAsync();

        var records = await source.ReadAsync(2);

        Assert.Equal(["column01=1 column02=Åse", "column01=2 column02=Ben"], Rows.Of(records));
        var offset = records[0].SourceOffset;
        Assert.Equal(4L, offset["rules"]);
        Assert.Equal(";", offset["separator"]);
        Assert.Equal(charset, (string?)offset.GetValueOrDefault("charset") ?? "utf-8", ignoreCase: true);
    }

    [Fact]
    public async Task A_Western_file_that_release_0_5_has_begun_continues_in_its_code_page()
    {
        await using var source = FolderSource.OfCsv();
        var path = source.Write("a.csv", German, Encoding.Latin1);
        SetOffsetAfterFirstRecord(source, path, ("rules", 3L), ("firstLine", 2L), ("header", true));
        await source.StartAsync();

        var records = await source.ReadAsync(3);

        Assert.Equal(["id=2 name=Köln", "id=3 name=Bär", "id=4 name=Zürich"], Rows.Of(records));
        Assert.Equal("windows-1252", records[0].SourceOffset["charset"]);
    }

    [Theory]
    [InlineData("Bonn\nUlm\nK")]
    [InlineData("Köln\nUlm\nK")]
    public async Task A_begun_file_that_ends_within_a_character_stays_in_UTF_8(string text)
    {
        await using var source = FolderSource.Of<SpoolDirLineDelimitedSourceConnector>();
        var path = source.Write("a.txt", text);
        await File.AppendAllBytesAsync(path, new byte[] { 0xC3 });
        SetOffsetAfterFirstRecord(source, path, ("rules", 3L));
        await source.StartAsync();

        var records = await source.ReadAsync(2);

        Assert.Equal(["Ulm", "K\uFFFD"], Rows.Of(records));
        Assert.Null(records[0].SourceOffset.GetValueOrDefault("charset"));
    }

    [Fact]
    public async Task Another_code_page_of_release_0_5_fails_the_task_until_it_is_named()
    {
        await using var source = FolderSource.Of<SpoolDirLineDelimitedSourceConnector>();
        var cyrillic = CodePagesEncodingProvider.Instance.GetEncoding(1251);
        var path = source.Write("a.txt", "Сегодня в городе открылась новая библиотека для детей\nМосква\n", cyrillic);
        SetOffsetAfterFirstRecord(source, path, ("rules", 3L));
        await source.StartAsync();

        var error = await Assert.ThrowsAsync<ConnectException>(source.PollAsync);

        Assert.Contains("Name it in file.charset", error.Message, StringComparison.Ordinal);
        await source.RestartAsync(("file.charset", "windows-1251"));
        Assert.Equal(["Москва"], Rows.Of(await source.ReadAsync(1)));
    }

    [Fact]
    public async Task A_JSON_file_that_release_0_2_has_begun_continues_with_its_next_value()
    {
        await using var source = FolderSource.Of<SpoolDirJsonSourceConnector>();
        SetOffsetAfterFirstRecord(source, source.Write("a.json", """[{"id":1}, /* new */ {"id":2}]"""));
        await source.StartAsync();

        Assert.Equal(["id=2"], Rows.Of(await source.ReadAsync(1)));
    }

    [Theory]
    [InlineData("a.csv", "id,item,price\n1,Tea,3,50\n2,Cake,4,20\n3,Pie,5,10\n", "more cells than its header")]
    [InlineData("a.json", "// exported\n[1, 2]\n3\n", "a comment in line 1")]
    public async Task A_file_that_release_0_2_has_split_differently_fails_the_task_and_stays(
        string name, string text, string reason)
    {
        await using var source =
            name == "a.csv" ? FolderSource.OfCsv() : FolderSource.Of<SpoolDirSchemaLessJsonSourceConnector>();
        SetOffsetAfterFirstRecord(source, source.Write(name, text));
        await source.StartAsync();

        var error = await Assert.ThrowsAsync<ConnectException>(source.PollAsync);

        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
        Assert.Equal([name], source.Files());
    }

    /// <summary>Stores the fields that release 0.2.0 writes, and those that later releases add.</summary>
    private static void SetOffsetAfterFirstRecord(
        FolderSource source, string path, params (string Key, object Value)[] more)
    {
        var file = new FileInfo(path);
        var offset = new Dictionary<string, object?>
        {
            ["offset"] = 1L,
            ["length"] = file.Length,
            ["modified"] = new DateTimeOffset(file.LastWriteTimeUtc).ToUnixTimeMilliseconds(),
            ["print"] = "0123456789abcdef",
            ["finished"] = false,
        };
        foreach (var (key, value) in more)
        {
            offset[key] = value;
        }

        source.SetOffset(new Dictionary<string, object?> { ["fileName"] = file.Name }, offset);
    }
}
