using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Hub;

[Trait("Set", "Full")]
public sealed class PluginFolderTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("milena-plugins-").FullName;
    private readonly CapturedLogs _logs = new();

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData(null, "2.1.0 says 2.0.0")]
    [InlineData("latest", "2.1.0 says 2.0.0")]
    [InlineData("1.0.0", "1.0.0 says 1.0.0")]
    [InlineData("1.0", "1.0.0 says 1.0.0")]
    [InlineData("[1.0,2.0)", "1.5.0 says 1.0.0")]
    [InlineData("(,1.5)", "1.0.0 says 1.0.0")]
    [InlineData("[1.5,)", "2.1.0 says 2.0.0")]
    [InlineData("[1.0,1.2],[3.0,)", "1.0.0 says 1.0.0")]
    public void Several_versions_lie_side_by_side_each_with_its_own_dependencies(string? version, string said)
    {
        PluginBuild.Folder(_root, "1.0.0", wordsVersion: "1.0.0");
        PluginBuild.Folder(_root, "1.5.0", wordsVersion: "1.0.0");
        PluginBuild.Folder(_root, "2.1.0", wordsVersion: "2.0.0");

        Assert.Equal(said, Say(new PluginCatalog([], [_root], _logs), "org.acme.Say", version));
    }

    /// <summary>The hub relies on this to determine which plug-ins would remain after a removal.</summary>
    [Fact]
    public void The_plugins_of_a_folder_are_among_all_plugins()
    {
        PluginBuild.Folder(_root, "1.0.0", wordsVersion: "1.0.0");
        var catalog = new PluginCatalog([], [_root], _logs);

        Assert.Contains(Assert.Single(Assert.Single(catalog.Folders).Plugins), catalog.All);
    }

    [Theory]
    [InlineData("3.0.0", "There is: 1.0.0")]
    [InlineData("[2.0,)", "There is: 1.0.0")]
    [InlineData("[2.0", "is no version")]
    [InlineData("new", "is no version")]
    public void A_version_that_is_not_there_is_refused_with_those_that_are(string version, string reason)
    {
        PluginBuild.Folder(_root, "1.0.0", wordsVersion: "1.0.0");
        var plugins = new PluginCatalog([], [_root], _logs);

        Assert.Contains(
            reason,
            Assert.Throws<ConfigException>(() => Say(plugins, "Say", version)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_plugin_that_cannot_be_loaded_is_reported_with_its_cause_and_the_others_work()
    {
        PluginBuild.Folder(_root, "1.0.0", wordsVersion: "1.0.0");
        Write("broken", "Broken.dll", "this is no assembly"u8.ToArray());
        Write("lonely", "Lonely.dll", PluginBuild.Words("1.0.0"));
        var parent = PluginBuild.Compile(
            "Parent", "1.0.0", "namespace Parent; public abstract class Base : Milena.Connect.Api.Transform { }");
        Write(
            "incomplete",
            "Incomplete.dll",
            PluginBuild.Compile(
                "Incomplete",
                "1.0.0",
                "public abstract class Child : Parent.Base { public static Milena.Connect.Api.Schema? Schema { get; } }",
                Microsoft.CodeAnalysis.MetadataReference.CreateFromImage(parent)));

        var plugins = new PluginCatalog([], [_root, Path.Combine(_root, "nowhere")], _logs);

        Assert.Equal("1.0.0 says 1.0.0", Say(plugins, "Say", null));
        Assert.Equal(
            ["broken", "incomplete", "lonely"],
            plugins.Folders.Where(folder => folder.Problem is not null).Select(folder => Path.GetFileName(folder.Path))
                .Order(StringComparer.Ordinal));
        Assert.Contains(
            _logs.Messages,
            line => line.Contains("incomplete", StringComparison.Ordinal)
                && line.Contains("Parent", StringComparison.Ordinal));
    }

    [Fact]
    public void A_plugin_is_seen_when_it_is_installed_and_gone_when_it_is_removed()
    {
        var plugins = new PluginCatalog([], [Path.Combine(_root, "plugins")], _logs);
        Assert.Null(plugins.Find(PluginKind.Transformation, "org.acme.Say"));

        var folder = PluginBuild.Folder(Path.Combine(_root, "plugins"), "1.0.0", wordsVersion: "1.0.0");
        Assert.Equal("1.0.0 says 1.0.0", Say(plugins, "org.acme.Say", null));

        PluginBuild.Folder(Path.Combine(_root, "plugins"), "1.1.0", wordsVersion: "1.0.0");
        Assert.Equal("1.1.0 says 1.0.0", Say(plugins, "org.acme.Say", "1.1.0"));
        Assert.Equal(
            ["1.0.0", "1.1.0"],
            plugins.All.Where(plugin => plugin.ClassName == "org.acme.Say").Select(plugin => plugin.Version));

        Directory.Delete(folder, recursive: true);
        Assert.Equal(
            ["1.1.0"],
            plugins.All.Where(plugin => plugin.ClassName == "org.acme.Say").Select(plugin => plugin.Version));
    }

    [Fact]
    public void A_path_may_be_the_folder_of_one_plugin()
    {
        var folder = PluginBuild.Folder(_root, "1.0.0", wordsVersion: "1.0.0");

        Assert.Equal("1.0.0 says 1.0.0", Say(new PluginCatalog([], [folder], _logs), "Say", null));
    }

    private static string Say(PluginCatalog plugins, string name, string? version)
    {
        using var transform = plugins.Create<Transform>(PluginKind.Transformation, name, version);
        return (string)transform.Apply(
            new SourceRecord(
                new Dictionary<string, object?>(), new Dictionary<string, object?>(), "topic", null, null))!.Value!;
    }

    private void Write(string folder, string file, byte[] content) =>
        File.WriteAllBytes(
            Path.Combine(Directory.CreateDirectory(Path.Combine(_root, folder)).FullName, file), content);
}
