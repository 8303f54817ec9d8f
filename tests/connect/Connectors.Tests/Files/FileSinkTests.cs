using Milena.Connect.Api;
using Milena.Connectors.Files;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.Files;

public sealed class FileSinkTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("lines").FullName;

    private string Path => System.IO.Path.Combine(_folder, "out.txt");

    [Fact]
    public async Task Several_tasks_write_to_one_file_and_no_line_is_lost_or_torn()
    {
        string[] expected = [.. Enumerable.Range(0, 4).SelectMany(task => Lines(task, 0, 20_000))];

        await Task.WhenAll(Enumerable.Range(0, 4).Select(async task =>
        {
            await using var sink = await StartAsync();
            for (var i = 0; i < 20_000; i += 5_000)
            {
                await sink.PutAsync(Records(Lines(task, i, 5_000)), default);
            }
        }));

        Assert.Equal(
            expected.Order(StringComparer.Ordinal), (await File.ReadAllLinesAsync(Path)).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_file_that_was_emptied_is_written_from_its_start()
    {
        await using var sink = await StartAsync();
        await sink.PutAsync(Records("first", "second"), default);

        await SharedFile.WriteTextAsync(Path, FileMode.Truncate, "");
        await sink.PutAsync(Records("third"), default);

        Assert.Equal("third\n", await SharedFile.ReadTextAsync(Path));
    }

    [Fact]
    public async Task Lines_appended_by_another_program_are_preserved()
    {
        await using var sink = await StartAsync();
        await sink.PutAsync(Records("ours"), default);

        await SharedFile.WriteTextAsync(Path, FileMode.Append, "theirs\n");
        await sink.PutAsync(Records("ours again"), default);

        Assert.Equal("ours\ntheirs\nours again\n", await SharedFile.ReadTextAsync(Path));
    }

    [Fact]
    public async Task An_unterminated_last_line_is_not_joined_with_the_next_record()
    {
        await File.WriteAllTextAsync(Path, "whole\nhal");
        await using var sink = await StartAsync();

        await sink.PutAsync(Records("next"), default);

        Assert.Equal("whole\nhal\nnext\n", await SharedFile.ReadTextAsync(Path));
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static IEnumerable<string> Lines(int task, int first, int count) =>
        Enumerable.Range(first, count).Select(i => $"task {task} line {i}");

    private static SinkRecord[] Records(params IEnumerable<string> lines) =>
        [
            .. lines.Select(
                (line, i) => new SinkRecord(new RecordOrigin("lines", 0, i), null, null, Schema.String, line)),
        ];

    private async Task<SinkTask> StartAsync()
    {
        var connector = new FileStreamSinkConnector();
        var task = connector.CreateTask();
        await task.StartAsync(
            new TestSink(task), connector.Config.Parse(new Dictionary<string, string?> { ["file"] = Path }), default);
        return task;
    }
}
