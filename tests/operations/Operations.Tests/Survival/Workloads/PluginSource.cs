using System.Text.Json.Nodes;
using Microsoft.CodeAnalysis;
using Milena.Connect.Integration.Tests.Hub;
using Milena.Operations.Tests.Mirrors.Failover;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>A source connector that needs a transform from the hub. Only the first site knows the feed.</summary>
internal sealed class PluginSource(string topic, Deployment deployment) : LineSource(topic, deployment)
{
    private const string Package = "Acme.Pass";

    private const string Code = """
        using Milena.Connect.Api;
        [Plugin("org.acme.Pass")]
        public sealed class Pass : Transform
        {
            public override ConfigDefinition Config { get; } = [];
            public override void Start(ConfigValues config) { }
            public override ConnectRecord? Apply(ConnectRecord record) => record;
        }
        """;

    public static string Feed { get; } = Directory.CreateDirectory($"{AppContext.BaseDirectory}survival-feed").FullName;

    /// <summary>The folder of the program for whose API the transform is compiled.</summary>
    public string ProgramFolder { get; set; } = AppContext.BaseDirectory;

    protected override JsonObject Settings
    {
        get
        {
            var settings = base.Settings;
            settings["transforms"] = "pass";
            settings["transforms.pass.type"] = "org.acme.Pass";
            return settings;
        }
    }

    public override async Task CreateAsync()
    {
        BuildPackage();
        await Site.RunCommandAsync("connect", "install", Package);
        await base.CreateAsync();
    }

    private void BuildPackage()
    {
        var api = MetadataReference.CreateFromFile(Path.Combine(ProgramFolder, "Milena.Connect.Api.dll"));
        var assembly = ($"lib/net8.0/{Package}.dll", PluginBuild.Compile(Package, "1.0.0", Code, api));
        Array.ForEach(Directory.GetFiles(Feed), File.Delete);
        PluginBuild.Pack(Feed, Package, "1.0.0", [], "milena-connect transform", assembly);
    }
}
