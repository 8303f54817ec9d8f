using System.Buffers.Binary;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using Milena.Connect.Api;
using Milena.Connect.Hub;
using Milena.Connect.Runtime;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Hub;

/// <summary>
/// Tests plug-ins and configurations from earlier releases. Releases up to 0.3.0 all report version 0.1.0.
/// </summary>
[Trait("Set", "Full")]
public sealed class EarlierReleaseTests : IDisposable
{
    private const string Api = "Milena.Connect.Api";

    private readonly string _root = Directory.CreateTempSubdirectory("milena-earlier-").FullName;

    private string Plugins => Path.Combine(_root, "plugins");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("0.1.0")]
    [InlineData("0.1.0.62000000")]
    [InlineData("[0.1.0.62000000]")]
    [InlineData("[0.1.0,0.2.0)")]
    [InlineData("(,0.1.0]")]
    [InlineData("0.4.0.62500000", 4)]
    [InlineData("[0.4.0]", 4)]
    [InlineData("[0.5.0]", 5)]
    public async Task A_package_built_against_an_earlier_release_installs_and_works(string range, ushort minorOfApi = 1)
    {
        await InstallAsync(range, minorOfApi);

        var catalog = new PluginCatalog([], [Plugins]);
        using var transform = catalog.Create<Transform>(PluginKind.Transformation, "Say");
        var record =
            new SourceRecord(new Dictionary<string, object?>(), new Dictionary<string, object?>(), "topic", null, null);
        Assert.Equal("1.0.0 says 1.0.0", transform.Apply(record)!.Value);
        Assert.Null(catalog.Find(PluginKind.Transformation, "Say", "0.1.0"));
    }

    [Theory]
    [InlineData("[0.99.0]", 1)]
    [InlineData("0.1.0", 99)]
    public async Task A_package_for_a_later_release_is_refused(string range, ushort minorOfApi)
    {
        var error = await Assert.ThrowsAsync<HubException>(() => InstallAsync(range, minorOfApi));
        Assert.Matches(@"0\.99\.0.*this program has", error.Message);
    }

    [Theory]
    [InlineData("0.1.0", true)]
    [InlineData("[0.1,0.2)", true)]
    [InlineData("[0.4,)", true)]
    [InlineData("[0.4,0.5)", true)]
    [InlineData("99.0.0", false)]
    public void A_configuration_may_pin_an_earlier_version_of_a_built_in_plugin(string version, bool isFound) =>
        Assert.Equal(isFound, new PluginCatalog().Find(PluginKind.Converter, "StringConverter", version) is not null);

    [Fact]
    public void A_configuration_may_name_the_version_of_the_newest_release()
    {
        var newestRow = File.ReadLines(Checkout.PathOf("docs/reference/releases.md"))
            .Last(line => line is ['|', ' ', >= '0' and <= '9', ..]);
        var version = newestRow.Split('|')[1].Trim();
        Assert.NotNull(new PluginCatalog().Find(PluginKind.Converter, "StringConverter", version));
    }

    [Fact]
    public void An_installed_plugin_that_outranked_an_earlier_built_in_version_still_takes_precedence()
    {
        var builtIn = new PluginCatalog().Find(PluginKind.Converter, "StringConverter")!;
        var installed = builtIn with { Version = "0.2.0", IsBuiltIn = false };
        Assert.Same(installed, ((Plugin[])[builtIn, installed]).MaxBy(PluginVersions.RankOf));
    }

    private async Task InstallAsync(string range, ushort minorOfApi)
    {
        var packages = Path.Combine(_root, "packages");
        PluginBuild.Pack(
            packages,
            "Acme.Say",
            "1.0.0",
            [(Api, range)],
            "milena-connect transform",
            ("lib/net8.0/Acme.Say.dll", BuildTransformForApiVersion(minorOfApi)),
            ("lib/net8.0/Acme.Words.dll", PluginBuild.CompileWordsLibrary("1.0.0")));
        var provided = new Dictionary<string, string?>
        {
            [Api] = typeof(Connector).Assembly.GetName().Version!.ToString(3),
        };
        using var hub = new PluginHub([packages], []);
        await hub.InstallAsync("Acme.Say", null, new PluginInstaller(Plugins), provided, PluginFolder.FindProblem);
    }

    /// <summary>
    /// Returns the transform's assembly, patched to reference another minor version of the API. An AssemblyRef row
    /// starts with the major and the minor version, 2 bytes each.
    /// </summary>
    private static byte[] BuildTransformForApiVersion(ushort minorOfApi)
    {
        var image = PluginBuild.CompileTransform("1.0.0").ToArray();
        using var file = new PEReader(new MemoryStream(image));
        var metadata = file.GetMetadataReader();
        var api = metadata.AssemblyReferences.Single(
            reference => metadata.GetString(metadata.GetAssemblyReference(reference).Name) == Api);
        var row = file.PEHeaders.MetadataStartOffset + metadata.GetTableMetadataOffset(TableIndex.AssemblyRef)
            + ((MetadataTokens.GetRowNumber(api) - 1) * metadata.GetTableRowSize(TableIndex.AssemblyRef));
        BinaryPrimitives.WriteUInt16LittleEndian(image.AsSpan(row + 2), minorOfApi);
        return image;
    }
}
