using Microsoft.CodeAnalysis;
using Milena.Connect.Integration.Tests.Hub;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>A source with a transform that is compiled for the release, and comes from a feed that is gone.</summary>
internal sealed class InstalledPackage(Fixture fixture) : ConnectorFeature(fixture, Name)
{
    private const string Name = "stamped";
    private const string Package = "Acme.Stamp";

    private const string Code = """
        using Milena.Connect.Api;
        [Plugin("org.acme.Stamp")]
        public sealed class Stamp : Transform
        {
            public override ConfigDefinition Config { get; } = [];
            public override void Start(ConfigValues config) { }
            public override ConnectRecord? Apply(ConnectRecord record) =>
                record with { Value = "stamped " + record.Value };
        }
        """;

    /// <summary>Without a hub, a package is only in the node's folder.</summary>
    public override bool IsInBackup => HasHub;

    private bool HasHub => Fixture.IsAtLeast("0.3.0");

    private string Input => Fixture.PathOf($"files/{Name}.txt");

    public override async Task CreateAsync()
    {
        var feed = Fixture.PathOf("feed");
        var api = MetadataReference.CreateFromFile(Path.Combine(Fixture.Program!.Folder, "Milena.Connect.Api.dll"));
        var assembly = ($"lib/net8.0/{Package}.dll", PluginBuild.Compile(Package, "1.0.0", Code, api));
        var package = PluginBuild.Pack(feed, Package, "1.0.0", [], "milena-connect transform", assembly);
        string[] place = HasHub
            ? ["--worker", FixtureNode.AddLogin(Node.Worker)]
            : ["--source", feed, "--plugins", $"{Node.Data}/plugins"];
        (await Node.RunCommandAsync(["connect", "install", Package, .. place])).EnsureSuccess();
        File.Delete(package);

        await Node.CreateTopicAsync(Name);
        await File.WriteAllTextAsync(Input, "");
        await ConfigureAsync(Name, new()
        {
            ["connector.class"] = "FileStreamSource",
            ["file"] = Input,
            ["topic"] = Name,
            ["value.converter"] = StringConverter,
            ["transforms"] = "stamp",
            ["transforms.stamp.type"] = "org.acme.Stamp",
        });
    }

    public override async Task WorkAsync(int round)
    {
        await File.AppendAllTextAsync(Input, $"line {round}\n");
        var expected = ListRounds(round, earlier => $"stamped line {earlier}");
        Assert.Equal(expected, await Node.ReadValuesAsync(Name, expected.Count));
        await WhenOffsetIsAsync(Name, "position", new FileInfo(Input).Length);
    }
}
