using Milena.Connect.Api;
using Milena.Connect.Hub;
using Milena.Connect.Runtime;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Hub;

[Trait("Set", "Full")]
public sealed class PluginInstallationTests : IDisposable
{
    private const string Api = "Milena.Connect.Api";
    private const string Tags = "milena-connect transform";

    private static readonly Dictionary<string, string?> Provided = new(StringComparer.OrdinalIgnoreCase)
    {
        [Api] = "0.4.0",
    };

    private readonly string _root = Directory.CreateTempSubdirectory("milena-hub-").FullName;

    public PluginInstallationTests() => Installer = new PluginInstaller(Plugins);

    private string Packages => Path.Combine(_root, "packages");

    private string Plugins => Path.Combine(_root, "plugins");

    private PluginInstaller Installer { get; }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public async Task A_package_is_installed_with_its_dependencies_and_works()
    {
        PackWords("1.0.0");
        PackWords("1.2.0");
        PackWords("2.0.0");
        PackSay("1.0.0", "[1.1,2.0)");

        var installed = await InstallAsync("acme.say");

        Assert.Equal(
            ("Acme.Say", "1.0.0", SupportLevel.Community),
            (installed.Package.Id, installed.Package.Version, installed.Package.Support));
        Assert.Equal(
            ["Acme.Say.dll", "Acme.Say.nuspec", "Acme.Words.dll"],
            Directory.GetFiles(installed.Folder).Select(Path.GetFileName).Order(StringComparer.Ordinal));
        using var transform = new PluginCatalog([], [Plugins])
            .Create<Transform>(PluginKind.Transformation, "org.acme.Say");
        Assert.Equal(
            "1.0.0 says 1.2.0",
            transform.Apply(
                new SourceRecord(
                    new Dictionary<string, object?>(), new Dictionary<string, object?>(), "topic", null, null))!.Value);
    }

    [Fact]
    public async Task Versions_are_installed_side_by_side_and_removed_one_by_one()
    {
        PackWords("1.0.0");
        PackSay("1.0.0", "1.0");
        PackSay("2.0.0", "1.0");
        PackSay("3.0.0-beta.1", "1.0");

        Assert.Equal("2.0.0", (await InstallAsync("Acme.Say")).Package.Version);
        Assert.Equal("3.0.0-beta.1", (await InstallAsync("Acme.Say", "3.0.0-beta.1")).Package.Version);
        await InstallAsync("Acme.Say", "1.0");
        Assert.Equal(["1.0.0", "2.0.0", "3.0.0-beta.1"], Installer.List().Select(plugin => plugin.Package.Version));
        Assert.Contains(
            "installed already",
            (await Assert.ThrowsAsync<HubException>(() => InstallAsync("Acme.Say"))).Message,
            StringComparison.Ordinal);
        Assert.Contains(
            "installed already",
            (await Assert.ThrowsAsync<HubException>(() => InstallAsync("Acme.Say", "latest"))).Message,
            StringComparison.Ordinal);

        Installer.Remove("acme.say", "2.0.0");
        Assert.Equal(["1.0.0", "3.0.0-beta.1"], Installer.List().Select(plugin => plugin.Package.Version));
        Installer.Remove("Acme.Say", null);
        Assert.Empty(Directory.EnumerateFileSystemEntries(Plugins));
        Assert.Contains(
            "not installed",
            Assert.Throws<HubException>(() => Installer.Remove("Acme.Say", null)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_search_returns_tagged_packages_with_their_kinds_and_support_level()
    {
        PackWords("1.0.0");
        PackSay("1.0.0", "1.0");
        PackSay("1.1.0", "1.0");
        PluginBuild.Pack(Packages, "Milena.Connectors.Tape", "0.2.0", [], "milena-connect built-in source sink");
        PluginBuild.Pack(Packages, "Evil.Tape", "0.2.0", [], "milena-connect built-in source");
        using var hub = new PluginHub([Packages], []);

        var (packages, problems) = await hub.FindAsync();

        Assert.Empty(problems);
        Assert.Equal(
            [
                "Acme.Say 1.1.0 transform Community",
                "Evil.Tape 0.2.0 source Community",
                "Milena.Connectors.Tape 0.2.0 source,sink BuiltIn",
            ],
            packages.Select(
                package => $"{package.Id} {package.Version} {string.Join(',', package.Kinds)} {package.Support}")
                .Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("../Outside.dll")]
    [InlineData("lib/net8.0/../../../../Outside.dll")]
    [InlineData("/tmp/Outside.dll")]
    [InlineData("lib\\..\\..\\Outside.dll")]
    [InlineData("%2E%2E/Outside.dll")]
    public async Task A_package_with_a_path_traversal_is_rejected_and_leaves_no_files(string path)
    {
        PluginBuild.Pack(Packages, "Acme.Say", "1.0.0", [], Tags, (path, PluginBuild.CompileWordsLibrary("1.0.0")));

        Assert.Contains(
            "outside",
            (await Assert.ThrowsAsync<HubException>(() => InstallAsync("Acme.Say"))).Message,
            StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(Plugins));
    }

    [Fact]
    public async Task A_package_with_a_hash_mismatch_is_rejected_and_leaves_no_files()
    {
        // Use NuGet's folder layout: id/version/, with a hash file next to the package.
        var folder = Path.Combine(Packages, "acme.say", "1.0.0");
        var package = PluginBuild.Pack(
            folder,
            "acme.say",
            "1.0.0",
            [],
            Tags,
            ("lib/net8.0/Acme.Words.dll", PluginBuild.CompileWordsLibrary("1.0.0")));
        await File.WriteAllTextAsync(
            $"{package}.sha512",
            Convert.ToBase64String(System.Security.Cryptography.SHA512.HashData("another package"u8)));
        await File.WriteAllTextAsync(
            Path.Combine(folder, ".nupkg.metadata"), """{"version":2,"contentHash":"x","source":null}""");
        using (var zip = System.IO.Compression.ZipFile.OpenRead(package))
        {
            System.IO.Compression.ZipFileExtensions.ExtractToFile(
                zip.GetEntry("acme.say.nuspec")!, Path.Combine(folder, "acme.say.nuspec"));
        }

        Assert.Contains(
            "hash",
            (await Assert.ThrowsAsync<HubException>(() => InstallAsync("acme.say"))).Message,
            StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(Plugins));
    }

    [Fact]
    public async Task An_HTTP_feed_can_be_searched_and_its_package_hashes_are_verified()
    {
        PackWords("1.0.0");
        PackSay("1.0.0", "1.0");
        await using var feed = await FeedInTest.StartAsync(Packages);
        using var hub = new PluginHub([feed.Address], []);
        var (packages, problems) = await hub.FindAsync();
        Assert.True(problems.Count == 0, string.Join(Environment.NewLine, problems));
        Assert.Equal(["Acme.Say", "Acme.Words"], packages.Select(package => package.Id).Order(StringComparer.Ordinal));

        feed.IsTampering = true;
        Assert.Contains(
            "hash",
            (await Assert.ThrowsAsync<HubException>(
                () => hub.InstallAsync("Acme.Say", null, Installer, Provided, _ => null))).Message,
            StringComparison.Ordinal);
        Assert.Empty(Installer.List());

        feed.IsTampering = false;
        Assert.Equal(
            "1.0.0", (await hub.InstallAsync("Acme.Say", null, Installer, Provided, _ => null)).Package.Version);
    }

    [SkippableFact]
    public async Task Credentials_in_a_feed_url_are_used_and_errors_do_not_reveal_the_password()
    {
        Skip.IfNot(TestProfile.IsNightly, "It needs a further server: set PROFILE=nightly.");
        PackWords("1.0.0");
        PackSay("1.0.0", "1.0");
        await using var feed = await FeedInTest.StartAsync(Packages, login: "ada:won@der");
        var bundle = Path.Combine(_root, "bundle");

        using var wrong = PluginHub.Only([feed.Address.Replace("//", "//ada:mistake@", StringComparison.Ordinal)]);
        Assert.DoesNotContain(
            "mistake", Assert.Single((await wrong.FindAsync()).Problems).Message, StringComparison.Ordinal);

        using var hub = PluginHub.Only([feed.Address.Replace("//", "//ada:won%40der@", StringComparison.Ordinal)]);
        await hub.DownloadAsync("Acme.Say", null, Provided, bundle);
        var installed = await PackageBundle.UnpackAsync(bundle, Path.Combine(Plugins, "say"), PluginFolder.FindProblem);
        Assert.True(File.Exists(Path.Combine(installed.Folder, "Acme.Words.dll")));
    }

    [Fact]
    public async Task An_unreachable_feed_is_reported_and_the_other_feeds_are_searched()
    {
        PackSay("1.0.0", "1.0");
        var unreachableFeed = $"http://127.0.0.1:{FreePorts.One()}/index.json";

        using var hub = new PluginHub([unreachableFeed, Packages], []);
        var (packages, problems) = await hub.FindAsync();

        Assert.Equal("Acme.Say", Assert.Single(packages).Id);
        Assert.Contains(unreachableFeed, Assert.Single(problems).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unresolvable_packages_versions_and_sources_are_rejected_with_a_reason()
    {
        PackWords("1.0.0");
        PackWords("2.0.0");
        PackSay("1.0.0", "[3.0,)");
        PackSay("2.0.0", "1.0", (Api, "9.0.0"));
        PluginBuild.Pack(Packages, "Other", "1.0.0", [("Acme.Words", "[1.0.0]")], "");
        PackSay("3.0.0", "[2.0,)", ("Other", "1.0"));
        PackSay("4.0.0", "1.0", ("Acme.Missing", "1.0"));

        await AssertRejectedAsync("1.0.0", "Acme.Say.1.0.0 needs (>= 3.0.0)");
        await AssertRejectedAsync("2.0.0", "this program has 0.4.0");
        await AssertRejectedAsync("3.0.0", "Other.1.0.0 needs (= 1.0.0)");
        await AssertRejectedAsync("4.0.0", "Acme.Missing, which no source has");
        await AssertRejectedAsync("5.0.0", "There is: 1.0.0, 2.0.0");
        await AssertRejectedAsync("five", "is no version");
        Assert.Contains(
            "no package Nothing",
            (await Assert.ThrowsAsync<HubException>(() => InstallAsync("Nothing"))).Message,
            StringComparison.Ordinal);
        Assert.Contains(
            "is no plug-in",
            (await Assert.ThrowsAsync<HubException>(
                () => InstallAsync("Acme.Words", findProblem: _ => "it is no plug-in"))).Message,
            StringComparison.Ordinal);
        Assert.False(Directory.Exists(Plugins) && Directory.EnumerateFileSystemEntries(Plugins).Any());
        Assert.Contains(
            "no folder that exists",
            Assert.Throws<HubException>(() => new PluginHub([Path.Combine(_root, "nowhere")], [])).Message,
            StringComparison.Ordinal);

        async Task AssertRejectedAsync(string version, string reason) =>
            Assert.Contains(
                reason,
                (await Assert.ThrowsAsync<HubException>(() => InstallAsync("Acme.Say", version))).Message,
                StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_installation_removes_the_leftovers_of_a_killed_installation()
    {
        PackWords("1.0.0");
        var leftover = Path.Combine(Plugins, ".installing-1");
        var inProgress = Path.Combine(Plugins, ".installing-2");
        foreach (var folder in new[] { leftover, inProgress })
        {
            Directory.CreateDirectory(folder);
            await File.WriteAllTextAsync(Path.Combine(folder, "installing"), "");
        }

        // A locked marker file means that the installation is still running.
        await using (File.Open(Path.Combine(inProgress, "installing"), FileMode.Open, FileAccess.Write, FileShare.None))
        {
            await InstallAsync("Acme.Words");
            Assert.False(Directory.Exists(leftover));
            Assert.True(Directory.Exists(inProgress));
        }
    }

    [Fact]
    public void Package_files_are_selected_for_the_current_framework_and_platform()
    {
        var chosen = MachineFiles.Choose(
        [
            "lib/netstandard2.0/A.dll", "lib/net8.0/A.dll", "lib/net8.0/A.xml", "lib/net8.0/de/A.resources.dll",
            "lib/net99.0/A.dll",
            "lib/net8.0/B.dll", "lib/net8.0/_._",
            "runtimes/unix/lib/net8.0/B.dll", "runtimes/win/lib/net8.0/B.dll", "runtimes/any/native/x.so",
            "build/C.dll", "A.nuspec",
        ]);

        Assert.Equal(["A.dll", "B.dll", "x.so"], chosen.Keys.Order(StringComparer.Ordinal));
        Assert.Equal("lib/net8.0/A.dll", chosen["A.dll"]);
        Assert.Equal($"runtimes/{(OperatingSystem.IsWindows() ? "win" : "unix")}/lib/net8.0/B.dll", chosen["B.dll"]);
    }

    private async Task<InstalledPlugin> InstallAsync(
        string id, string? version = null, Func<string, string?>? findProblem = null)
    {
        using var hub = new PluginHub([Packages], []);
        return await hub.InstallAsync(id, version, Installer, Provided, findProblem ?? (_ => null));
    }

    private void PackWords(string version) =>
        PluginBuild.Pack(
            Packages,
            "Acme.Words",
            version,
            [],
            "",
            ("lib/net8.0/Acme.Words.dll", PluginBuild.CompileWordsLibrary(version)));

    private void PackSay(string version, string words, params (string Id, string Range)[] more) => PluginBuild.Pack(
        Packages, "Acme.Say", version, [("Acme.Words", words), (Api, "0.1.0.62000000"), .. more], Tags,
        ("lib/net8.0/Acme.Say.dll", PluginBuild.CompileTransform(version)), ("lib/net8.0/Acme.Say.xml", []));
}
