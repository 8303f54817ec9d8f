using System.Buffers.Binary;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using Microsoft.CodeAnalysis;
using Milena.Connect.Api;
using Milena.Connect.Hub;
using Milena.Connect.Runtime;
using Milena.Connectors.Files;

namespace Milena.Connect.Integration.Tests.Hub;

/// <summary>Tests which versions of the API a plug-in may need, and which copy a configuration gets.</summary>
[Trait("Set", "Full")]
public sealed class PluginVersionTests : IDisposable
{
    private const string Api = "Milena.Connect.Api";

    private readonly string _root = Directory.CreateTempSubdirectory("milena-versions-").FullName;

    private string Plugins => Path.Combine(_root, "plugins");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("0.5.0.62500000")]
    [InlineData("[0.5.0]")]
    public async Task A_package_built_against_release_0_5_installs_and_works(string range)
    {
        await InstallAsync(range, SetApiVersion(PluginBuild.CompileTransform("1.0.0"), minor: 5));

        var catalog = new PluginCatalog([], [Plugins]);
        using var transform = catalog.Create<Transform>(PluginKind.Transformation, "Say");
        var record =
            new SourceRecord(new Dictionary<string, object?>(), new Dictionary<string, object?>(), "topic", null, null);
        Assert.Equal("1.0.0 says 1.0.0", transform.Apply(record)!.Value);
        Assert.Null(catalog.Find(PluginKind.Transformation, "Say", "0.1.0"));
    }

    [Theory]
    [InlineData("[0.99.0]", 5)]
    [InlineData("0.5.0", 99)]
    public async Task A_package_for_a_later_release_is_refused(string range, ushort minorOfApi)
    {
        var assembly = SetApiVersion(PluginBuild.CompileTransform("1.0.0"), minorOfApi);
        var error = await Assert.ThrowsAsync<HubException>(() => InstallAsync(range, assembly));
        Assert.Matches(@"0\.99\.0.*this program has", error.Message);
    }

    [Theory]
    [InlineData("interface IPluginContext { void Tell(); }", "IPluginContext c) => c.Tell(", "IPluginContext.Tell")]
    [InlineData("class Gone { }", "Gone c) => c.ToString(", "Milena.Connect.Api.Gone")]
    public async Task A_plugin_that_uses_a_removed_name_is_refused_with_that_name(
        string declaration, string use, string name)
    {
        var api = PluginBuild.Compile(Api, "0.1.0", $"namespace {Api}; public {declaration}");
        var assembly = PluginBuild.Compile(
            "Acme.Say",
            "1.0.0",
            $"using {Api}; public static class Say {{ public static void Run({use}); }}",
            MetadataReference.CreateFromImage(api, filePath: $"{Api}.dll"));
        var expected = $"Acme.Say.dll uses {name} of {Api} 0.1.0";

        var refusal = await Assert.ThrowsAsync<HubException>(() => InstallAsync("0.1.0", assembly));
        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);

        // An upgrade finds the plug-in installed already.
        var folder = Directory.CreateDirectory(Path.Combine(Plugins, "Acme.Say.1.0.0")).FullName;
        await File.WriteAllBytesAsync(Path.Combine(folder, "Acme.Say.dll"), assembly);
        var error = Assert.Throws<ConfigException>(
            () => new PluginCatalog([], [Plugins]).Create<Transform>(PluginKind.Transformation, "Say"));
        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_real_connector_passes_the_check_of_its_names()
    {
        var image = File.ReadAllBytes(typeof(SpoolDirCsvSourceConnector).Assembly.Location);
        File.WriteAllBytes(Path.Combine(_root, "Files.dll"), SetApiVersion(image, minor: 5));

        Assert.Null(PluginFolder.FindProblem(_root));
    }

    [Theory]
    [InlineData("0.1.0", true)]
    [InlineData("0.5.0", true)]
    [InlineData("[0.4,)", true)]
    [InlineData("[0.4,0.5)", true)]
    [InlineData("99.0.0", false)]
    public void A_configuration_may_pin_a_lower_version_of_a_built_in_plugin(string version, bool isFound) =>
        Assert.Equal(isFound, new PluginCatalog().Find(PluginKind.Converter, "StringConverter", version) is not null);

    [Theory]
    [InlineData("0.2.0", true)]
    [InlineData("0.1.0", false)]
    public void An_installed_copy_precedes_the_built_in_plugin_unless_it_is_from_a_release_up_to_0_3(
        string version, bool precedes)
    {
        var builtIn = new PluginCatalog().Find(PluginKind.Converter, "StringConverter")!;
        var installed = builtIn with { Version = version, IsBuiltIn = false };
        Assert.Same(precedes ? installed : builtIn, ((Plugin[])[builtIn, installed]).MaxBy(PluginVersions.RankOf));
    }

    private async Task InstallAsync(string range, byte[] assembly)
    {
        var packages = Path.Combine(_root, "packages");
        PluginBuild.Pack(
            packages,
            "Acme.Say",
            "1.0.0",
            [(Api, range)],
            "milena-connect transform",
            ("lib/net8.0/Acme.Say.dll", assembly),
            ("lib/net8.0/Acme.Words.dll", PluginBuild.CompileWordsLibrary("1.0.0")));
        var provided = new Dictionary<string, string?>
        {
            [Api] = typeof(Connector).Assembly.GetName().Version!.ToString(3),
        };
        using var hub = new PluginHub([packages], []);
        await hub.InstallAsync("Acme.Say", null, new PluginInstaller(Plugins), provided, PluginFolder.FindProblem);
    }

    /// <summary>
    /// Returns a copy of an assembly that references another minor version of the API. An AssemblyRef row starts
    /// with the major and the minor version, 2 bytes each.
    /// </summary>
    private static byte[] SetApiVersion(byte[] assembly, ushort minor)
    {
        var image = assembly.ToArray();
        using var file = new PEReader(new MemoryStream(image));
        var metadata = file.GetMetadataReader();
        var api = metadata.AssemblyReferences.Single(
            reference => metadata.GetString(metadata.GetAssemblyReference(reference).Name) == Api);
        var row = file.PEHeaders.MetadataStartOffset + metadata.GetTableMetadataOffset(TableIndex.AssemblyRef)
            + ((MetadataTokens.GetRowNumber(api) - 1) * metadata.GetTableRowSize(TableIndex.AssemblyRef));
        BinaryPrimitives.WriteUInt16LittleEndian(image.AsSpan(row + 2), minor);
        return image;
    }
}
