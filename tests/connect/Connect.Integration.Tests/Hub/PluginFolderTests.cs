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
    public void Several_versions_load_side_by_side_each_with_its_own_dependencies(string? version, string said)
    {
        PluginBuild.CreatePluginFolder(_root, "1.0.0", wordsVersion: "1.0.0");
        PluginBuild.CreatePluginFolder(_root, "1.5.0", wordsVersion: "1.0.0");
        PluginBuild.CreatePluginFolder(_root, "2.1.0", wordsVersion: "2.0.0");

        Assert.Equal(said, ApplyTransform(new PluginCatalog([], [_root], _logs), "org.acme.Say", version));
    }

    /// <summary>The hub relies on this to determine which plug-ins would remain after a removal.</summary>
    [Fact]
    public void A_folders_plugins_are_included_in_the_catalogs_full_list()
    {
        PluginBuild.CreatePluginFolder(_root, "1.0.0", wordsVersion: "1.0.0");
        var catalog = new PluginCatalog([], [_root], _logs);

        Assert.Contains(Assert.Single(Assert.Single(catalog.Folders).Plugins), catalog.All);
    }

    [Theory]
    [InlineData("3.0.0", "There is: 1.0.0")]
    [InlineData("[2.0,)", "There is: 1.0.0")]
    [InlineData("[2.0", "is no version")]
    [InlineData("new", "is no version")]
    public void An_unavailable_or_invalid_version_is_rejected_with_a_reason(string version, string reason)
    {
        PluginBuild.CreatePluginFolder(_root, "1.0.0", wordsVersion: "1.0.0");
        var plugins = new PluginCatalog([], [_root], _logs);

        Assert.Contains(
            reason,
            Assert.Throws<ConfigException>(() => ApplyTransform(plugins, "Say", version)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_plugin_that_cannot_be_loaded_is_reported_with_its_cause_and_the_others_work()
    {
        PluginBuild.CreatePluginFolder(_root, "1.0.0", wordsVersion: "1.0.0");
        Write("broken", "Broken.dll", "this is no assembly"u8.ToArray());
        Write("lonely", "Lonely.dll", PluginBuild.CompileWordsLibrary("1.0.0"));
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

        Assert.Equal("1.0.0 says 1.0.0", ApplyTransform(plugins, "Say", null));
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
    public void The_catalog_detects_installed_and_removed_plugins()
    {
        var plugins = new PluginCatalog([], [Path.Combine(_root, "plugins")], _logs);
        Assert.Null(plugins.Find(PluginKind.Transformation, "org.acme.Say"));

        var folder = PluginBuild.CreatePluginFolder(Path.Combine(_root, "plugins"), "1.0.0", wordsVersion: "1.0.0");
        Assert.Equal("1.0.0 says 1.0.0", ApplyTransform(plugins, "org.acme.Say", null));

        PluginBuild.CreatePluginFolder(Path.Combine(_root, "plugins"), "1.1.0", wordsVersion: "1.0.0");
        Assert.Equal("1.1.0 says 1.0.0", ApplyTransform(plugins, "org.acme.Say", "1.1.0"));
        Assert.Equal(
            ["1.0.0", "1.1.0"],
            plugins.All.Where(plugin => plugin.ClassName == "org.acme.Say").Select(plugin => plugin.Version));

        Directory.Delete(folder, recursive: true);
        Assert.Equal(
            ["1.1.0"],
            plugins.All.Where(plugin => plugin.ClassName == "org.acme.Say").Select(plugin => plugin.Version));
    }

    [Fact]
    public void A_plugin_path_may_point_directly_at_one_plugins_folder()
    {
        var folder = PluginBuild.CreatePluginFolder(_root, "1.0.0", wordsVersion: "1.0.0");

        Assert.Equal("1.0.0 says 1.0.0", ApplyTransform(new PluginCatalog([], [folder], _logs), "Say", null));
    }

    private static string ApplyTransform(PluginCatalog plugins, string name, string? version)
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
