namespace Milena.Operations.Tests.Releases.Features;

/// <summary>A source that follows a growing file, and a sink that writes its topic to another.</summary>
internal sealed class FileConnectors(Fixture fixture) : ConnectorFeature(fixture, "lines-in", "lines-out")
{
    private const string Topic = "lines";

    private string Input => Fixture.PathOf("files/lines-in.txt");

    private string Output => Fixture.PathOf("files/lines-out.txt");

    public override async Task CreateAsync()
    {
        await Node.CreateTopicAsync(Topic);
        await File.WriteAllTextAsync(Input, "");
        await ConfigureAsync("lines-in", new()
        {
            ["connector.class"] = "FileStreamSource",
            ["file"] = Input,
            ["topic"] = Topic,
            ["value.converter"] = StringConverter,
        });
        await ConfigureAsync("lines-out", new()
        {
            ["connector.class"] = "FileStreamSink",
            ["file"] = Output,
            ["topics"] = Topic,
            ["value.converter"] = StringConverter,
        });
    }

    public override async Task WorkAsync(int round)
    {
        await File.AppendAllTextAsync(Input, $"line {round}\n");
        var expected = ListRounds(round, earlier => $"line {earlier}");
        Assert.Equal(expected, await Node.ReadValuesAsync(Topic, expected.Count));
        await WhenOffsetIsAsync("lines-in", "position", new FileInfo(Input).Length);
        await Node.WhenCommittedAsync("connect-lines-out", Topic);
        Assert.Equal(expected, await File.ReadAllLinesAsync(Output));
    }
}
