using System.Text.Json.Nodes;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>
/// A source connector that reads a growing file. Every line has to reach its topic, also one that was lost with a
/// cluster.
/// </summary>
internal sealed class FileSource(string name, Deployment deployment) : ConnectorApplication(name, deployment)
{
    private const int LinesPerRun = 5;

    private readonly List<int> _lines = [];

    protected override IEnumerable<int> Expected => _lines;

    protected override JsonObject Settings => new()
    {
        ["connector.class"] = "FileStreamSource",
        ["file"] = FilePath,
        ["topic"] = Output,
        ["value.converter"] = "org.apache.kafka.connect.storage.StringConverter",
    };

    public override async Task CreateAsync()
    {
        await AppendAsync();
        await base.CreateAsync();
    }

    public override async Task RunAsync()
    {
        await AppendAsync();
        await DrainAsync();
    }

    public override Task DrainAsync() => Wait.UntilAsync(
        () => SendAsync(HttpMethod.Get, "offsets"),
        found => found!["offsets"]!.AsArray()
            .Any(entry => (long?)entry!["offset"]!["position"] == new FileInfo(FilePath).Length));

    protected override Task<List<int>> ReadResultsAsync() => ReadOutputAsync();

    private Task AppendAsync()
    {
        int[] ids = [.. Enumerable.Range(0, LinesPerRun).Select(_ => History.NextId())];
        _lines.AddRange(ids);
        return File.AppendAllLinesAsync(FilePath, ids.Select(id => $$"""{"id":{{id}}}"""));
    }
}
