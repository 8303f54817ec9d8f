using Milena.Connect.Api;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

public class FolderChangeTests
{
    private const string FiveRows = "id\n1\n2\n3\n4\n5\n";

    [Fact]
    public async Task A_restarted_task_resumes_in_the_middle_of_a_file()
    {
        await using var source = await FolderSource.OfCsv(("batch.size", "2")).StartAsync();
        source.Write("a.csv", FiveRows);

        var records = new List<SourceRecord>(await source.PollAsync());
        await source.RestartAsync();
        records.AddRange(await source.ReadAsync(5 - records.Count));

        Assert.Equal(["id=1", "id=2", "id=3", "id=4", "id=5"], Rows.Of(records));
        Assert.Equal(["a.csv"], source.Files("finished"));
    }

    [Fact]
    public async Task Without_cleanup_a_file_is_read_once_and_later_changes_are_picked_up()
    {
        await using var source = await FolderSource.OfCsv(("cleanup.policy", "NONE")).StartAsync();
        var path = source.Write("a.csv", FiveRows);
        Assert.Equal(5, (await source.ReadAsync(5)).Count);

        await source.RestartAsync();
        Assert.Empty(await source.ReadAsync(0));
        File.SetLastWriteTimeUtc(path, DateTime.UtcNow.AddSeconds(-50));
        Assert.Empty(await source.ReadAsync(0));
        source.Write("a.csv", FiveRows + "6\n");
        File.SetLastWriteTimeUtc(path, DateTime.UtcNow.AddSeconds(-40));
        Assert.Equal(["id=6"], Rows.Of(await source.ReadAsync(1)));
        source.Write("a.csv", "id\n7\n");
        Assert.Equal(["id=7"], Rows.Of(await source.ReadAsync(1)));
    }

    [Fact]
    public async Task A_new_file_with_the_name_of_a_finished_one_is_read_whole_and_both_are_kept()
    {
        await using var source = await FolderSource.OfCsv().StartAsync();
        source.Write("daily.csv", FiveRows);
        await source.ReadAsync(5);

        source.Write("daily.csv", "id\n6\n7\n");
        Assert.Equal(["id=6", "id=7"], Rows.Of(await source.ReadAsync(2)));
        await source.RestartAsync();
        source.Write("daily.csv", "id\n6\n7\n");
        Assert.Equal(["id=6", "id=7"], Rows.Of(await source.ReadAsync(2)));
        Assert.Equal(3, source.Files("finished").Count);
    }

    [Fact]
    public async Task Data_appended_during_a_read_completes_a_partial_row_and_is_read_once()
    {
        await using var source =
            await FolderSource.OfCsv(("batch.size", "1"), ("file.minimum.age.ms", "0")).StartAsync();
        var path = source.Write("a.csv", "id\n1\n2\n3");
        var records = new List<SourceRecord>(await source.PollAsync());

        await File.AppendAllTextAsync(path, "4\n5\n");
        records.AddRange(await source.ReadAsync(4 - records.Count));

        Assert.Equal(["id=1", "id=2", "id=34", "id=5"], Rows.Of(records));
    }

    [Theory]
    [InlineData("1\n2", "3\n4\n", "1 2 23 4")]
    [InlineData("1\n2", "\n3\n", "1 2 3")]
    [InlineData("1\n2", "\r\n3\r\n", "1 2 3")]
    [InlineData("1\n2\n", "3\n", "1 2 3")]
    public async Task A_partially_read_line_is_emitted_again_once_complete(string before, string after, string expected)
    {
        await using var source =
            await FolderSource.Of<SpoolDirLineDelimitedSourceConnector>(("cleanup.policy", "NONE")).StartAsync();
        source.Write("log", before);
        var records = new List<SourceRecord>(await source.ReadAsync(2));

        source.Write("log", before + after);
        records.AddRange(await source.ReadAsync(expected.Split(' ').Length - 2));

        Assert.Equal(expected.Split(' '), Rows.Of(records));
    }

    [Theory]
    [InlineData("Hat,36,38,40\nCap,1,2,3\n", "Tie,5,0,7\nBag,1,1,9\nPin,4,0,3\n", "Tie Bag Pin")]
    [InlineData("Anna,Oslo\nBen,Rome\n", "Cy,Oslo\n", "Cy")]
    public async Task Appended_rows_are_read_once_even_if_they_would_change_header_detection(
        string before, string after, string expected)
    {
        await using var source = await FolderSource.OfCsv(("cleanup.policy", "NONE")).StartAsync();
        source.Write("a.csv", before);
        Assert.NotEmpty(await source.PollAsync());

        source.Write("a.csv", before + after);

        Assert.Equal(expected.Split(' '), Rows.Of(await source.PollAsync()).Select(row => row.Split('=', ' ')[1]));
    }

    [Fact]
    public async Task A_file_that_ends_in_a_partial_UTF_8_character_is_continued_later()
    {
        await using var source =
            await FolderSource.Of<SpoolDirLineDelimitedSourceConnector>(("cleanup.policy", "NONE")).StartAsync();
        var bytes = "Jürgen\nKöln\nMüller\n"u8.ToArray();
        source.Write("log", bytes[..^6]);
        await source.PollAsync();
        Assert.Empty(source.Files("error"));

        source.Write("log", bytes);

        Assert.Equal(["Müller"], Rows.Of(await source.ReadAsync(1)));
    }

    [Fact]
    public async Task A_bad_record_that_was_left_out_before_a_restart_is_still_reported()
    {
        await using var source =
            await FolderSource.OfCsv(("errors.tolerance", "all"), ("batch.size", "1")).StartAsync();
        source.Write("a.csv", "id,n\n1,2,3\n2,5\n3,6\n4,7\n");
        Assert.Equal(["id=2 n=5"], Rows.Of(await source.PollAsync()));

        await source.RestartAsync();
        await source.ReadAsync(2);

        Assert.Contains("line 2", source.Reported.GetValueOrDefault("a.csv", ""), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Anna,Oslo\nBen,Rome\n", "batch.size", "10", "Anna=Cy Oslo=Oslo")]
    [InlineData("Anna,Oslo\nBen,Rome\n", "csv.first.row.as.header", "false", "column01=Cy column02=Oslo")]
    [InlineData("7,town\n8,Rome\n", "csv.first.row.as.header", "true", "7=Cy town=Oslo")]
    [InlineData("Staff\n\nname,city\nBen,Rome\n", "csv.skip.lines", "2", "name=Cy city=Oslo")]
    public async Task Appended_rows_are_read_once_after_a_restart_with_different_settings(
        string before, string name, string value, string expected)
    {
        await using var source = await FolderSource.OfCsv(("cleanup.policy", "NONE")).StartAsync();
        source.Write("a.csv", before);
        Assert.NotEmpty(await source.PollAsync());

        await source.RestartAsync((name, value));
        source.Write("a.csv", before + "Cy,Oslo\n");

        Assert.Equal([expected], Rows.Of(await source.PollAsync()));
    }

    [Fact]
    public async Task A_file_is_not_read_until_it_reaches_the_minimum_age()
    {
        await using var source = await FolderSource.OfCsv(("file.minimum.age.ms", "3600000")).StartAsync();
        var path = source.Write("a.csv", FiveRows);
        File.SetLastWriteTimeUtc(path, DateTime.UtcNow);
        Assert.Empty(await source.ReadAsync(0));

        File.SetLastWriteTimeUtc(path, DateTime.UtcNow.AddMinutes(-61));
        Assert.Equal(5, (await source.ReadAsync(5)).Count);
    }

    [Fact]
    public async Task Hidden_and_temporary_files_and_broken_links_are_skipped()
    {
        await using var source = await FolderSource.OfCsv(
            ("input.path.walk.recursively", "true"), ("cleanup.policy", "MOVEBYDATE")).StartAsync();
        Directory.CreateDirectory(Path.Combine(source.Input, "folder.csv"));
        // Windows permits links only to administrators.
        if (!OperatingSystem.IsWindows())
        {
            File.CreateSymbolicLink(Path.Combine(source.Input, "nowhere.csv"), Path.Combine(source.Input, "nothing"));
        }

        // Use a fixed date. Otherwise files written around midnight could be moved to different date folders.
        var day = new DateTime(2026, 1, 2, 12, 0, 0, DateTimeKind.Utc);
        source.Write("a.csv", "id\n1\n");
        source.Write("b.csv.PROCESSING", "id\n2\n");
        source.Write(".c.csv", "id\n3\n");
        source.Write("d.csv.part", "id\n4\n");
        source.Write("empty.csv", "");
        source.Write("only-names.csv", "id,name\n");
        source.Write("north/e.csv", "id\n5\n");
        foreach (var name in (string[])["a.csv", "empty.csv", "only-names.csv", "north/e.csv"])
        {
            File.SetLastWriteTimeUtc(Path.Combine(source.Input, name), day);
        }

        var records = await source.ReadAsync(2);

        Assert.Equal(["id=1", "id=5"], Rows.Of(records));
        Assert.Equal(
            ("north/e.csv", "north"),
            (records[1].SourcePartition["fileName"],
                records[1].Headers.Single(header => header.Name == "file.relative.path").Value));
        Assert.Equal(["a.csv", "empty.csv", "only-names.csv"], source.Files("finished/2026-01-02"));
        Assert.False(Directory.Exists(Path.Combine(source.Input, "north")));
        string[] links = OperatingSystem.IsWindows() ? [] : ["nowhere.csv"];
        Assert.Equal([".c.csv", "b.csv.PROCESSING", "d.csv.part", .. links], source.Files());
    }

    [Fact]
    public async Task Tasks_share_the_files()
    {
        await using var source = await FolderSource.OfCsv(("cleanup.policy", "DELETE")).StartAsync(tasks: 3);
        foreach (var number in Enumerable.Range(0, 20))
        {
            source.Write($"{number}.csv", $"id\n{number}\n");
        }

        Assert.Equal(20, Rows.Of(await source.ReadAsync(20)).Distinct().Count());
        Assert.Empty(source.Files());
    }

    [Fact]
    public async Task A_missing_folder_is_reported_and_waited_for()
    {
        await using var source = FolderSource.OfCsv();
        Directory.Delete(source.Input);
        await source.StartAsync();
        await source.PollAsync();
        Assert.Contains(source.Input, source.Reported["folder"], StringComparison.Ordinal);

        source.Write("a.csv", FiveRows);
        Assert.Equal(5, (await source.ReadAsync(5)).Count);
        Assert.DoesNotContain("folder", source.Reported.Keys);
    }
}
