using System.IO.Compression;
using System.Xml.Linq;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Tests the dependencies that the .nuspec files declare on other Milena packages.</summary>
[Collection(BuildScript.Collection)]
[Trait("Set", "Full")]
public sealed class PackageDependencyTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-nuspec-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task The_Testing_package_pins_exact_versions_and_has_no_optional_database_drivers_and_no_RocksDB()
    {
        var packed = await BuildScript.StartAsync(
            "dotnet", "pack", Checkout.InProject("Testing"), "-c", Checkout.Configuration, "--no-build",
            "-p:MilenaBuild=7", "-o", _folder);
        Assert.True(packed.ExitCode == 0, packed.Text + packed.Error);

        var package = Assert.Single(Directory.GetFiles(_folder));
        var dependencies = AssertExactVersions(package, $"{ReleaseTests.MainVersion}.7");

        Assert.Superset(
            new HashSet<string> { "Milena.Client", "Milena.Connect.Api", "Milena.Connectors.Jdbc" }, dependencies);
        Assert.All(dependencies, id => Assert.DoesNotMatch("(?i)duckdb|oracle|firebird", id));
        using var zip = ZipFile.OpenRead(package);
        Assert.All(
            dependencies.Concat(zip.Entries.Select(entry => entry.Name)),
            name => Assert.DoesNotMatch(@"(?i)rocksdb|Streams\.Disk", name));
    }

    /// <summary>
    /// Asserts that Milena dependencies are pinned, and Akka's are bounded. Only the plug-in APIs allow newer versions.
    /// </summary>
    /// <returns>The ids of all dependencies.</returns>
    internal static HashSet<string> AssertExactVersions(string package, string version)
    {
        using var zip = ZipFile.OpenRead(package);
        using var nuspec = zip.Entries.Single(entry => entry.FullName.EndsWith(".nuspec", StringComparison.Ordinal))
            .Open();
        var ranges = XDocument.Load(nuspec).Descendants().Where(element => element.Name.LocalName == "dependency")
            .ToDictionary(element => element.Attribute("id")!.Value, element => element.Attribute("version")!.Value);
        Assert.All(
            ranges.Keys.Where(id => id.StartsWith("Milena.", StringComparison.Ordinal)),
            id => Assert.Equal(id is "Milena.Connect.Api" or "Milena.Sql.Api" ? version : $"[{version}]", ranges[id]));
        Assert.All(
            ranges.Keys.Where(id => id.StartsWith("Akka", StringComparison.Ordinal)),
            id => Assert.Matches(@"^\[[\d.]+, ?[\d.]+\)$", ranges[id]));
        return [.. ranges.Keys];
    }
}
