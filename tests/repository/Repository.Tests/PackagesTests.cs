using System.Diagnostics;
using System.IO.Compression;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Packs the NuGet packages and consumes them from outside the repository. The cache for Milena's packages starts
/// empty, so that a stale package cannot be restored instead of the new one.
/// </summary>
[Collection(BuildScript.Collection)]
[Trait("Set", "Full")]
public sealed partial class PackagesTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-packages-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task The_package_of_the_client_holds_the_projects_that_it_uses()
    {
        await RunAsync(
            "dotnet", "pack", Checkout.InProject("Client", "Client.csproj"), "-c", Checkout.Configuration,
            "--no-build", "-o", _folder);

        var package = Assert.Single(Directory.GetFiles(_folder, "*.nupkg"));
        Assert.Equal(
            ["Milena.Client", "Milena.Model", "Milena.Protocol", "Milena.Remoting", "Milena.Wire"],
            FilesIn(package, ".dll").Order(StringComparer.Ordinal));
        Assert.Equal(
            ["Milena.Client", "Milena.Model", "Milena.Remoting", "Milena.Wire"],
            FilesIn(package, ".dll", "ref").Order(StringComparer.Ordinal));
    }

    /// <remarks>
    /// This is a single test because packing is the slowest step. Third-party dependencies come from this machine's
    /// NuGet cache, which was filled by building the repository.
    /// </remarks>
    [SkippableFact]
    public async Task The_packages_work_as_their_pages_say()
    {
        Skip.IfNot(TestProfile.IsNightly, "it packs all packages and builds with them; PROFILE=nightly has it");
        Clients.Require("bash", "the guide's lines are bash");
        Clients.Require("curl", "apt-get install curl");
        var packages = Path.Combine(_folder, "packages");
        // The tests' own build is packed: building again would replace files that other tests are running.
        await RunAsync("dotnet", "pack", Checkout.Root, "-c", Checkout.Configuration, "--no-build", "-o", packages);
        var files = Directory.GetFiles(packages, "*.nupkg")
            .ToDictionary(file => VersionInName().Replace(Path.GetFileName(file), ""));
        Assert.Superset(
            new HashSet<string>
            {
                "Milena.Client", "Milena.Connect.Api", "Milena.Connectors.Jdbc", "Milena.Schemas", "Milena.Streams",
                "Milena.Streams.Disk",
                "Milena.Streams.Testing", "Milena.Testing", "milena"
            },
            files.Keys.ToHashSet());
        Assert.Matches(@"^\.\d+\.\d+\.\d+\.\d+\.nupkg$",
            Assert.Single(files.Values.Select(file => VersionInName().Match(Path.GetFileName(file)).Value).Distinct()));
        Assert.Equal(["Milena.Testing"], FilesIn(files["Milena.Testing"], ".dll", "ref"));
        Assert.Equal(["_"], FilesIn(files["Milena.Platform"], "", "ref"));
        var libraries = files.Where(file => file.Key != "milena").ToList();
        var assemblies = libraries.SelectMany(file => FilesIn(file.Value, ".dll")).ToList();
        Assert.Equal(assemblies.Distinct(), assemblies);
        Assert.Superset(
            new HashSet<string> { "Milena.Client", "Milena.Model", "Milena.Wire", "Milena.Testing" },
            libraries.SelectMany(file => FilesIn(file.Value, ".xml", "ref")).ToHashSet());
        Assert.All(
            libraries,
            library => Assert.DoesNotContain(
                DependenciesOf(library.Value), id => assemblies.Contains(id) && !files.ContainsKey(id)));
        Assert.Equal(
            [
                "Akka", "Akka.Remote", "Duende.IdentityModel", "Google.Protobuf", "K4os.Compression.LZ4.Streams",
                "Microsoft.Extensions.Logging", "Milena.OAuth", "Milena.Platform", "Snappier", "System.IO.Hashing"
            ],
            DependenciesOf(files["Milena.Client"]).Order(StringComparer.Ordinal));
        Assert.Equal(
            ["Milena.Schemas", "Milena.Schemas.Rules", "Milena.Schemas.Serdes"],
            FilesIn(files["Milena.Schemas"], ".dll").Order(StringComparer.Ordinal));

        // Register the packages as a NuGet source, install the tool, and start a node with it.
        var cache = (await RunAsync("dotnet", "nuget", "locals", "global-packages", "--list")).Split(": ")[^1].Trim();
        await File.WriteAllTextAsync(Path.Combine(_folder, "nuget.config"), $"""
            <configuration>
              <packageSources><clear /><add key="cache" value="{cache}" /></packageSources>
              <fallbackPackageFolders><add key="cache" value="{cache}" /></fallbackPackageFolders>
              <packageSourceMapping>
                <packageSource key="milena"><package pattern="Milena*" /></packageSource>
                <packageSource key="cache"><package pattern="*" /></packageSource>
              </packageSourceMapping>
            </configuration>
            """);
        var addSource = Assert.Single(
            Page.Guide("start").InlineCode,
            text => text.StartsWith("dotnet nuget add source", StringComparison.Ordinal));
        await RunAsync(
            "dotnet", [.. addSource.Split(' ')[1..].Select(word => word == "\"$PWD/out/packages\"" ? packages : word),
                "--configfile", "nuget.config"]);
        await RunAsync("dotnet", "tool", "install", "milena", "--tool-path", "tools");
        using var node = new NodeProcess
        {
            Executable = Path.Combine(_folder, "tools", OperatingSystem.IsWindows() ? "milena.exe" : "milena")
        };
        var registry = $"127.0.0.1:{FreePorts.One()}";
        node.Start("--registry-listen", registry);

        // Run the client package's first example in a new project.
        await RunAsync("dotnet", "new", "console", "--output", "app", "--no-restore");
        await RunAsync("dotnet", "add", "app", "package", "Milena.Client");
        var program = Page.OfPackage("Client").Blocks.First(block => block.Language == "csharp").At(node).Text;
        await File.WriteAllTextAsync(Path.Combine(_folder, "app", "Program.cs"), program);
        // Compare only the last line. Build warnings may precede it, because the cache lacks the minimum versions that
        // some packages request.
        Assert.Equal(
            "alice: 2 apples",
            (await RunAsync("dotnet", "run", "--no-restore", "--project", "app")).Trim().Split('\n')[^1]);

        await BuildTheShopAsync(node.Address, registry);
    }

    /// <summary>
    /// Follows the guide: releases the schemas, runs the shop's tests and the shop, and then breaks a schema.
    /// </summary>
    private async Task BuildTheShopAsync(string cluster, string registry)
    {
        ShopSample.CopyTo(_folder);
        await RunAsync("dotnet", "restore", "Shop.Tests");
        var release = Assert.Single(
            ShopSample.Tutorial.InlineCode, text => text.Contains("ReleaseSchemas", StringComparison.Ordinal));
        await RunAsync("dotnet", [.. release.Split(' ')[1..], "--no-restore"]);
        var tested = await RunAsync("dotnet", "test", "Shop.Tests", "--no-restore");
        Assert.Matches(@"Failed: +0, Passed: +[1-9]", tested);
        Assert.DoesNotMatch("warning (CS|MILENA|MSB)", tested);
        await ShopSample.RunTutorialRequestsAsync(Path.Combine(_folder, "Shop"), cluster, registry);

        var order = Path.Combine(_folder, "Shop", "Schemas", "Order.avsc");
        await File.WriteAllTextAsync(
            order, ShopSample.Files["Shop/Schemas/Order.avsc"].Replace("customer", "buyer", StringComparison.Ordinal));
        var (_, exitCode, rejected, _) = await TryRunAsync(
            "dotnet", "build", "Shop", "--no-restore", $"-p:MilenaSchemaRegistry=http://{registry}");
        Assert.NotEqual(0, exitCode);
        Assert.All(["release 1", "version 1 of 'shop-orders-value'"], (string earlier) => Assert.Contains(
            $"Order.avsc(3): error MILENA002: Field 'buyer': this schema cannot read data of {earlier}",
            rejected,
            StringComparison.Ordinal));
    }

    /// <returns>The program's output.</returns>
    private async Task<string> RunAsync(string program, params string[] arguments) =>
        (await TryRunAsync(program, arguments)).EnsureSuccess();

    private Task<ProgramResult> TryRunAsync(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { WorkingDirectory = _folder };
        if (arguments[0] is not ("nuget" or "pack"))
        {
            start.Environment["NUGET_PACKAGES"] = Path.Combine(_folder, "cache");
        }

        // The child build must not inherit the MSBuild variables of the test run.
        foreach (var variable in start.Environment.Keys.Where(
            key => key.StartsWith("MSBUILD", StringComparison.OrdinalIgnoreCase)).ToList())
        {
            start.Environment.Remove(variable);
        }

        return ExternalProgram.RunAsync(start);
    }

    /// <returns>The names, without extension, of the matching files in the given folder of the package.</returns>
    private static List<string> FilesIn(string package, string extension, string folder = "lib")
    {
        using var zip = ZipFile.OpenRead(package);
        return [.. zip.Entries.Where(
            entry => entry.FullName.StartsWith($"{folder}/net11.0/", StringComparison.Ordinal)
                && entry.Name.EndsWith(extension, StringComparison.Ordinal))
            .Select(entry => Path.GetFileNameWithoutExtension(entry.Name))];
    }

    private static List<string> DependenciesOf(string package)
    {
        using var zip = ZipFile.OpenRead(package);
        using var stream = zip.Entries.Single(entry => entry.FullName.EndsWith(".nuspec", StringComparison.Ordinal))
            .Open();
        return
        [
            .. XDocument.Load(stream).Descendants().Where(element => element.Name.LocalName == "dependency")
                .Select(element => element.Attribute("id")!.Value)
        ];
    }

    [GeneratedRegex(@"\.\d+\.\d+\.\d+.*\.nupkg$")]
    private static partial Regex VersionInName();
}
