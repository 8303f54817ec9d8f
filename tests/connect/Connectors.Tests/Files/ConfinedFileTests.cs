using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

/// <summary>Others put links into the folder of a running connector, which may use only that folder.</summary>
public sealed class ConfinedFileTests : IDisposable
{
    private const string Outside = "is outside";

    private readonly string _outside = Directory.CreateTempSubdirectory("milena-outside-").FullName;

    public ConfinedFileTests() => File.WriteAllText(Secret, "secret\n");

    private string Secret => Path.Combine(_outside, "secret.txt");

    public void Dispose() => Directory.Delete(_outside, recursive: true);

    [SkippableFact]
    public async Task A_spool_source_reads_a_link_only_if_it_stays_inside()
    {
        await using var source = await StartAsync(("cleanup.policy", "NONE"));
        File.CreateSymbolicLink(Path.Combine(source.Input, "in.txt"), source.Write("kept/target", "inside\n"));
        File.CreateSymbolicLink(Path.Combine(source.Input, "a.txt"), Secret);

        Assert.Equal("inside", (await source.ReadAsync(1))[0].Value);
        Assert.Contains(Outside, source.Reported["a.txt"], StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_spool_source_moves_no_file_through_a_link()
    {
        await using var source = await StartAsync(("cleanup.policy", "MOVE"));
        await source.PollAsync();
        Directory.Delete(Path.Combine(source.Input, "finished"));
        Directory.CreateSymbolicLink(Path.Combine(source.Input, "finished"), _outside);
        source.Write("a.txt", "inside\n");

        await source.ReadAsync(1);

        Assert.Equal([Secret], Directory.GetFiles(_outside));
        Assert.Contains(Outside, source.Reported["a.txt"], StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_file_source_does_not_follow_a_link_that_appears_after_its_start()
    {
        await using var source = await StartAsync();
        var path = Path.Combine(source.Input, "log");
        var connector = new FileStreamSourceConnector();
        await using var task = connector.CreateTask();
        var settings = new Dictionary<string, string?> { ["file"] = path, ["topic"] = "lines" };
        await task.StartAsync(source, connector.Config.Parse(settings), default);
        File.CreateSymbolicLink(path, Secret);

        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => task.PollAsync(default).AsTask());
    }

    [SkippableFact]
    public async Task A_link_that_is_there_only_while_the_file_is_opened_is_noticed()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Only Linux tells which file is open.");
        await using var source = await StartAsync();
        var path = source.Write("a.txt", "inside\n");
        var check = source.OnCheckPath;
        source.OnCheckPath = checkedPath =>
        {
            File.Delete(path);
            check(checkedPath);
            File.CreateSymbolicLink(path, Secret);
        };

        Assert.Throws<UnauthorizedAccessException>(() => source.OpenFile(path));
    }

    private static Task<FolderSource> StartAsync(params (string Name, string Value)[] settings)
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows permits links only to administrators.");
        var source = FolderSource.Of<SpoolDirLineDelimitedSourceConnector>(
            [("input.file.pattern", ".*txt"), ("file.minimum.age.ms", "0"), .. settings]);
        var folders = new AllowedFolders([source.Input]);
        source.OnCheckPath = folders.CheckUse;
        return source.StartAsync();
    }
}
