namespace Milena.Connectors.Tests.Files;

/// <summary>Tests configurations in which the finished or error folder is the input folder itself.</summary>
public sealed class InputFolderTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("milena-same-").FullName;

    private string Input => Directory.CreateDirectory(Path.Combine(_root, "in")).FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [SkippableTheory]
    [InlineData("MOVE", false)]
    [InlineData("MOVE", true)]
    [InlineData("MOVEBYDATE", false)]
    public async Task A_finished_file_stays_in_place_and_is_read_only_once(string policy, bool isLink)
    {
        Skip.If(isLink && OperatingSystem.IsWindows(), "Windows permits links only to administrators.");
        var finished = isLink ? Directory.CreateSymbolicLink(Path.Combine(_root, "done"), Input).FullName : Input + "/";
        await using var source = await FolderSource.OfCsv(
            ("input.path", Input),
            ("finished.path", finished),
            ("cleanup.policy", policy),
            ("input.path.walk.recursively", "true")).StartAsync();
        Write("id\n1\n");

        Assert.Single(await source.PollAsync());
        Assert.Empty(await source.PollAsync());
        await source.RestartAsync();

        Assert.Empty(await source.PollAsync());
        Assert.Equal(["a.csv"], Directory.GetFileSystemEntries(Input).Select(Path.GetFileName));
        Assert.Contains("stay where they are", source.Reported["finished.path"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rejected_file_stays_in_place_and_keeps_its_name()
    {
        const string Schema = """{"type": "STRUCT", "fieldSchemas": {"id": {"type": "INT32"}}}""";
        await using var source = await FolderSource.OfCsv(
            ("input.path", Input), ("error.path", Input), ("value.schema", Schema)).StartAsync();
        Write("id\n1\nx\n");

        Assert.Empty(await source.PollAsync());

        Assert.Equal(["a.csv"], Directory.GetFiles(Input).Select(Path.GetFileName));
        Assert.Contains("stays where it is", source.Reported["a.csv"], StringComparison.Ordinal);
    }

    private void Write(string text)
    {
        var path = Path.Combine(Input, "a.csv");
        File.WriteAllText(path, text);
        File.SetLastWriteTimeUtc(path, DateTime.UtcNow.AddHours(-1));
    }
}
