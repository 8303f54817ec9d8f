using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

public sealed class FileSourceTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-file-").FullName;

    private string File => Path.Combine(_folder, "lines");

    [Fact]
    public async Task Tasks_that_write_to_the_same_file_do_not_corrupt_each_others_lines()
    {
        const int Batches = 20;
        const int Lines = 300;
        await using var first = await StartSinkAsync();
        await using var second = await StartSinkAsync();

        await Task.WhenAll(new[] { first, second }.Select((task, index) => Task.Run(async () =>
        {
            for (var batch = 0; batch < Batches; batch++)
            {
                await PutAsync(
                    task, [.. Enumerable.Range(batch * Lines, Lines).Select(number => LineOf(index, number))]);
            }
        })));

        var expected = Enumerable.Range(0, Batches * Lines)
            .SelectMany(number => new[] { LineOf(0, number), LineOf(1, number) });
        var text = await SharedFile.ReadTextAsync(File);
        Assert.Equal(
            expected.Order(StringComparer.Ordinal), text.TrimEnd('\n').Split('\n').Order(StringComparer.Ordinal));

        // Lines are padded so that a batch is larger than any buffer.
        static string LineOf(int task, int number) => $"{task}-{number}-{new string('x', 1000)}";
    }

    [Fact]
    public async Task The_sink_starts_a_new_line_after_an_unterminated_last_line()
    {
        await System.IO.File.WriteAllTextAsync(File, "whole\nha");
        await using var task = await StartSinkAsync();

        await PutAsync(task, "half", "next");

        Assert.Equal("whole\nha\nhalf\nnext\n", await SharedFile.ReadTextAsync(File));
    }

    [Fact]
    public async Task A_byte_order_mark_is_stripped_from_the_first_record()
    {
        await System.IO.File.WriteAllTextAsync(
            File, "a\r\nb\r\n", new UTF8Encoding(encoderShouldEmitUTF8Identifier: true));
        await using var source =
            await FolderSource.Of<FileStreamSourceConnector>(("file", File), ("topic", "lines")).StartAsync();

        Assert.Equal(
            ["61", "62"],
            (await source.PollAsync())
                .Select(record => Convert.ToHexString(Encoding.UTF8.GetBytes((string)record.Value!))));
        Assert.Empty(source.Reported);
    }

    [Fact]
    public async Task UTF_16_is_rejected_with_a_hint_about_a_connector_that_supports_it()
    {
        await System.IO.File.WriteAllTextAsync(File, "a\r\nb\r\n", Encoding.Unicode);
        await using var source =
            await FolderSource.Of<FileStreamSourceConnector>(("file", File), ("topic", "lines")).StartAsync();

        Assert.Matches(
            "is in UTF-16.*SpoolDirLineDelimitedSourceConnector",
            (await Assert.ThrowsAsync<ConnectException>(source.PollAsync)).Message);
    }

    [Fact]
    public async Task Bytes_that_are_not_UTF_8_are_reported()
    {
        await System.IO.File.WriteAllTextAsync(File, "a\nZoë\n", Encoding.Latin1);
        await using var source =
            await FolderSource.Of<FileStreamSourceConnector>(("file", File), ("topic", "lines")).StartAsync();

        Assert.Equal(2, (await source.PollAsync()).Count);
        Assert.Contains(
            "is not in UTF-8 (the line at byte 2)", Assert.Single(source.Reported).Value, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_that_becomes_shorter_while_it_is_read_is_reported()
    {
        await System.IO.File.WriteAllTextAsync(File, "a\nb\nc\n");
        await using var source =
            await FolderSource.Of<FileStreamSourceConnector>(("file", File), ("topic", "lines")).StartAsync();
        Assert.Equal(["a", "b", "c"], Rows.Of(await source.PollAsync()));

        // Truncate the file in place, as logrotate's copytruncate option does.
        await System.IO.File.WriteAllTextAsync(File, "d\n");

        var failure = await Assert.ThrowsAsync<ConnectException>(source.PollAsync);
        Assert.Contains("has 2 bytes, and 6 were read before", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_rotated_file_is_finished_before_the_new_one_is_read(bool isRenamed, bool restarts)
    {
        await using var source = await StartAndReadTwoLinesAsync();
        await System.IO.File.AppendAllTextAsync(File, "c\nunterminated");
        Action<string, string> rotate = isRenamed ? System.IO.File.Move : System.IO.File.Copy;
        rotate(File, File + ".1");
        await System.IO.File.WriteAllTextAsync(File, "first line\n");

        foreach (var line in new[] { "c", "unterminated", "first line" })
        {
            if (restarts)
            {
                await source.RestartAsync();
            }

            Assert.Equal([line], Rows.Of(await source.PollAsync()));
        }
    }

    [Fact]
    public async Task A_rotated_file_is_followed_until_its_writer_starts_on_the_new_one()
    {
        await using var source = await StartAndReadTwoLinesAsync();
        System.IO.File.Move(File, File + "-20260131");
        await System.IO.File.WriteAllTextAsync(File, "");
        Assert.Empty(await source.PollAsync());

        await System.IO.File.AppendAllTextAsync(File + "-20260131", "late\n");

        Assert.Equal(["late"], Rows.Of(await source.PollAsync()));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("late\n", true)]
    public async Task A_rotated_file_that_grows_after_it_was_left_is_reported(string appended, bool isReported)
    {
        await using var source = await StartAndReadTwoLinesAsync();
        System.IO.File.Move(File, File + ".1");
        await System.IO.File.WriteAllTextAsync(File, "first\n");
        Assert.Equal(["first"], Rows.Of(await source.PollAsync()));

        await System.IO.File.AppendAllTextAsync(File + ".1", appended);
        await System.IO.File.AppendAllTextAsync(File, "second\n");

        Assert.Equal(["second"], Rows.Of(await source.PollAsync()));
        Assert.Equal(isReported, source.Reported.ContainsKey("rotation"));
    }

    [Theory]
    [InlineData(false, "does not begin with the 4 bytes")]
    [InlineData(true, "lines.1 has not been read")]
    public async Task A_rotation_that_could_lose_lines_fails_the_task(bool keepsReadFile, string problem)
    {
        await using var source = await StartAndReadTwoLinesAsync();
        if (keepsReadFile)
        {
            System.IO.File.Move(File, File + ".2");
        }

        await System.IO.File.WriteAllTextAsync(File + ".1", "never read\n");
        System.IO.File.SetLastWriteTimeUtc(File + ".1", DateTime.UtcNow.AddHours(1));
        await System.IO.File.WriteAllTextAsync(File, "first\nsecond\n");

        var failure = await Assert.ThrowsAsync<ConnectException>(source.PollAsync);
        Assert.Contains(problem, failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5000)]
    public async Task Reading_continues_in_a_file_rewritten_with_the_same_content_and_more_lines(int length)
    {
        var first = new string('a', length);
        await System.IO.File.WriteAllTextAsync(File, $"{first}\n");
        await using var source =
            await FolderSource.Of<FileStreamSourceConnector>(("file", File), ("topic", "lines")).StartAsync();
        Assert.Equal([first], Rows.Of(await source.PollAsync()));

        System.IO.File.Move(File, File + ".old");
        await System.IO.File.WriteAllTextAsync(File, $"{first}\nb\n");
        Assert.Equal(["b"], Rows.Of(await source.PollAsync()));

        await System.IO.File.AppendAllTextAsync(File, "c\n");
        await source.RestartAsync();
        Assert.Equal(["c"], Rows.Of(await source.PollAsync()));
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static async Task PutAsync(SinkTask task, params string[] lines) =>
        await task.PutAsync(
            [
                .. lines.Select(
                    (line, index) =>
                        new SinkRecord(new RecordOrigin("lines", 0, index), null, null, Schema.String, line, null)),
            ],
            default);

    private async Task<FolderSource> StartAndReadTwoLinesAsync()
    {
        await System.IO.File.WriteAllTextAsync(File, "a\nb\n");
        var source = await FolderSource.Of<FileStreamSourceConnector>(("file", File), ("topic", "lines")).StartAsync();
        Assert.Equal(["a", "b"], Rows.Of(await source.PollAsync()));
        return source;
    }

    private async Task<SinkTask> StartSinkAsync()
    {
        await using var connector = new FileStreamSinkConnector();
        var task = connector.CreateTask();
        await task.StartAsync(
            new Http.TestSink(task),
            connector.Config.Parse(new Dictionary<string, string?> { ["file"] = File }),
            default);
        return task;
    }
}
