using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Tests the packages that <c>deploy/packaging/package.sh</c> builds. They are installed into temporary root folders,
/// not into this machine's system.
/// </summary>
[Collection(BuildScript.Collection)]
[Trait("Set", "Full")]
public sealed class SystemPackageTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-system-").FullName;

    /// <summary>The node process most recently started by the upgrade script.</summary>
    private Process? _upgraded;

    /// <summary>
    /// The data folder for upgrade tests. The test owns it, because the upgraded node outlives the
    /// <see cref="NodeProcess"/>, which would otherwise delete the data.
    /// </summary>
    private string DataFolder => Directory.CreateDirectory(Path.Combine(_folder, "data")).FullName;

    public void Dispose()
    {
        _upgraded?.Kill();
        _upgraded?.WaitForExit(Wait.Timeout);
        _upgraded?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [SkippableFact]
    public async Task A_debian_package_is_installed_upgraded_and_removed()
    {
        Skip.IfNot(TestProfile.IsNightly, "packing takes half a minute; PROFILE=nightly has it");
        Skip.IfNot(OperatingSystem.IsLinux() && File.Exists("/usr/bin/dpkg-deb"), "dpkg-deb is not installed.");
        Skip.IfNot(Environment.IsPrivilegedProcess, "Only root may install packages, also into a folder.");
        var package = await PackAsync("deb");
        var root = Path.Combine(_folder, "root");
        Directory.CreateDirectory(Path.Combine(root, "var/lib/dpkg/updates"));
        Directory.CreateDirectory(Path.Combine(root, "var/lib/dpkg/info"));
        await File.WriteAllTextAsync(Path.Combine(root, "var/lib/dpkg/status"), "");
        Assert.Contains(
            "systemctl enable --now milena", await RunDpkgAsync("--install", package), StringComparison.Ordinal);
        var program = Path.Combine(root, "usr/bin/milena");
        var installed = Path.Combine(root, "opt/milena");
        await AssertCompletionsAndManPageAsync(program, Path.Combine(root, "usr/share"));

        using var node = new NodeProcess(DataFolder) { Executable = program };
        var configuration = Path.Combine(root, "etc/milena/node.conf");
        var changed = $"milena.metrics-listen = \"127.0.0.1:{FreePorts.One()}\"\n";
        await File.AppendAllTextAsync(configuration, changed);
        node.Start("--config", configuration);
        await ConfluentClient.ProduceAsync(node.Address, "kept", "k", "v");

        var next = Path.Combine(_folder, "next");
        var nextPackage = await PackNextVersionAsync(package, next);
        Assert.Contains(
            "systemctl restart milena", await RunDpkgAsync("--install", nextPackage), StringComparison.Ordinal);
        Assert.EndsWith(changed, await File.ReadAllTextAsync(configuration), StringComparison.Ordinal);
        await UpgradeAsync($"deploy/scripts/rolling-upgrade.sh {program} {program}", runsFrom: installed);
        // The extracted package has the same files as an archive, so this simulates an upgrade to an archive.
        var unpacked = Path.Combine(next, "opt/milena");
        await UpgradeAsync($"deploy/scripts/rolling-upgrade.sh {installed} {unpacked}/lib/milena", runsFrom: unpacked);
        Assert.Equal(("k", "v"), ConfluentClient.ReadFirst(node.Address, "kept"));

        await RunDpkgAsync("--remove", "milena");
        Assert.False(Directory.Exists(installed));
        Assert.True(File.Exists(configuration));
        await RunDpkgAsync("--purge", "milena");
        Assert.False(File.Exists(configuration));

        // Ignore dependencies: they are installed on the machine, but not in this root's package database.
        Task<string> RunDpkgAsync(params string[] arguments) =>
            RunAsync("dpkg", [$"--root={root}", "--force-depends", "--force-script-chrootless", .. arguments]);
    }

    [SkippableFact]
    public async Task An_archive_runs_where_it_is_unpacked_and_is_upgraded_as_the_guide_says()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "The archive is for Linux.");
        Skip.IfNot(TestProfile.IsNightly, "It has the files of the Debian package; PROFILE=nightly packs them again.");
        var archive = await PackAsync("tar");
        var first = Directory.CreateDirectory(Path.Combine(_folder, "milena-1")).FullName;
        await RunAsync("tar", "-xzf", archive, "-C", first, "--strip-components", "1");
        using var node = new NodeProcess(DataFolder) { Executable = Path.Combine(first, "milena") };
        node.Start("--metrics-listen", $"127.0.0.1:{FreePorts.One()}");
        var block = Page.Guide("operate/upgrade")
            .GetSingleBlock("bash", "tar -xzf")
            .With("/opt/", $"{_folder}/")
            .With("milena-*.tar.gz", archive);
        await UpgradeAsync(block.Text, runsFrom: Path.Combine(_folder, "milena-2"));
        await ConfluentClient.AssertServesAsync(node.Address);
    }

    [SkippableFact]
    public async Task An_rpm_is_installed_upgraded_and_removed_and_the_records_stay()
    {
        Skip.IfNot(TestProfile.IsNightly, "packing takes half a minute; PROFILE=nightly has it");
        Skip.IfNot(
            OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess,
            "Only root may install packages, also into a folder.");
        Clients.Require("rpmbuild", "apt-get install rpm");
        var root = Path.Combine(_folder, "root");
        // rpm runs package scripts inside the root folder, so that folder needs a shell.
        await RunAsync(
            "bash", "-ec", """mkdir "$0"; cp -L --parents /bin/sh $(ldd /bin/sh | grep -o '/[^ ]*') "$0" """, root);
        Assert.Contains(
            "systemctl enable --now milena",
            await RpmAsync("--install", await PackAsync("rpm")),
            StringComparison.Ordinal);
        var program = Path.Combine(root, "usr/bin/milena");
        var configuration = Path.Combine(root, "etc/milena/node.conf");
        await AssertCompletionsAndManPageAsync(program, Path.Combine(root, "usr/share"), "site-functions");

        using var node = new NodeProcess(Path.Combine(root, "var/lib/milena")) { Executable = program };
        await File.AppendAllTextAsync(configuration, "# changed\n");
        node.Start("--config", configuration);
        await ConfluentClient.ProduceAsync(node.Address, "kept", "k", "v");

        var next = await PackAsync("rpm", "RPM_RELEASE=2");
        Assert.Contains("systemctl restart milena", await RpmAsync("--upgrade", next), StringComparison.Ordinal);
        Assert.EndsWith("# changed\n", await File.ReadAllTextAsync(configuration), StringComparison.Ordinal);
        Assert.Equal(0, node.Stop());
        node.Start("--config", configuration);
        Assert.Equal(("k", "v"), ConfluentClient.ReadFirst(node.Address, "kept"));
        Assert.Equal(0, node.Stop());

        await RpmAsync("--erase", "milena");
        Assert.False(Directory.Exists(Path.Combine(root, "opt/milena")));
        Assert.True(File.Exists($"{configuration}.rpmsave"));
        Assert.NotEmpty(Directory.GetFiles(Path.Combine(node.Data, "kept-0"), "*.log"));

        // Ignore dependencies: they are installed on the machine, but not in this root's package database.
        Task<string> RpmAsync(params string[] arguments) =>
            RunAsync("rpm", [$"--root={root}", "--nodeps", .. arguments]);
    }

    [SkippableFact]
    public async Task The_single_file_build_supports_the_console_native_libraries_plugins_and_SQL_functions()
    {
        Skip.IfNot(
            TestProfile.IsNightly && OperatingSystem.IsLinux(),
            "publishing takes a minute; PROFILE=nightly has it on Linux");
        Clients.Require("sqlite3", "apt-get install sqlite3");
        string[] pack =
            [
                Checkout.PathOf("deploy/packaging/package.sh"),
                "file",
                _folder,
                "-c",
                Checkout.Configuration,
                "-p:BuildProjectReferences=false",
            ];
        var program = (await RunAsync("bash", pack)).Trim();
        Compile(
            Page.GuideOfPackage("Connect.Api").GetSingleBlock("csharp", "class GreetingSource").Text,
            "plugins/greetings/Shop.Greetings.dll");
        // A package for an older framework may ship this assembly. The node must load its own, not this empty one.
        Compile("", "plugins/greetings/System.Collections.dll");
        Compile(Page.GuideOfPackage("Sql.Api").GetSingleBlock("csharp", "INITIALS").Text, "ext/Shop.Functions.dll");
        await RunAsync(
            "sqlite3",
            $"{_folder}/shop.db",
            "CREATE TABLE rows (id INTEGER PRIMARY KEY, name TEXT); INSERT INTO rows VALUES (1, 'Ada');");

        var connect = $"127.0.0.1:{FreePorts.One()}";
        var sql = $"127.0.0.1:{FreePorts.One()}";
        var console = $"127.0.0.1:{FreePorts.One()}";
        using var node = new NodeProcess
        {
            Executable = program,
            Launcher = ["env", $"DOTNET_BUNDLE_EXTRACT_BASE_DIR={_folder}/native"],
        };
        node.Start(
            "--connect-listen", connect, "--sql-listen", sql, "--console-listen", console, "--set",
            $"plugin.path={_folder}/plugins");
        Assert.DoesNotContain(
            "libcoreclr.so", await File.ReadAllTextAsync($"/proc/{node.ProcessId}/maps"), StringComparison.Ordinal);
        var script =
            Regex.Match(await RunAsync("curl", "-fsS", console), @"src=""/?([^""]*blazor\.web[^""]*)").Groups[1].Value;
        Assert.Contains(
            "Blazor", await RunAsync("curl", "-fsS", "--compressed", $"{console}/{script}"), StringComparison.Ordinal);

        await CreateAsync("greetings", """ "connector.class": "GreetingSource", "topic": "greetings" """);
        await CreateAsync("rows", $"""
            "connector.class": "JdbcSourceConnector", "connection.url": "jdbc:sqlite:{_folder}/shop.db", "topic.prefix": "shop-",
            "mode": "incrementing", "incrementing.column.name": "id"
            """);
        await RunAsync(program, "topic", "create", "names", "--server", node.Address);
        await ConfluentClient.ProduceAsync(node.Address, "names", "k", """{"name": "Grace Hopper"}""");
        const string Query = """
            SET 'auto.offset.reset' = 'earliest';
            CREATE STREAM names (name STRING) WITH (KAFKA_TOPIC='names', VALUE_FORMAT='JSON');
            SELECT INITIALS(name) FROM names EMIT CHANGES LIMIT 1;
            """;
        Assert.Contains("GH", await RunAsync(program, "sql", $"http://{sql}", "-e", Query), StringComparison.Ordinal);
        await AssertWrittenAsync("greetings", "hello 1");
        await AssertWrittenAsync("shop-rows", "Ada");

        Task CreateAsync(string name, string settings) => RunAsync(
            "curl", "-fsS", "-X", "PUT", "-H", "Content-Type: application/json", "-d", $"{{{settings}}}",
            $"{connect}/connectors/{name}/config");

        async Task AssertWrittenAsync(string topic, string text)
        {
            await Wait.UntilAsync(() => Task.FromResult(Directory.Exists($"{node.Data}/{topic}-0")), () => node.Output);
            Assert.Contains(text, ConfluentClient.ReadFirst(node.Address, topic).Value, StringComparison.Ordinal);
        }
    }

    /// <summary>Compiles a library for the node into the test's folder.</summary>
    private void Compile(string source, string path)
    {
        var references = Directory.GetFiles(Path.GetDirectoryName(typeof(object).Assembly.Location)!, "System.*.dll")
            .Concat(Directory.GetFiles(Path.GetDirectoryName(NodeProcess.Program)!, "Milena.*.Api.dll"));
        var compilation = CSharpCompilation.Create(
            Path.GetFileNameWithoutExtension(path),
            [CSharpSyntaxTree.ParseText(CSharpProgram.ImplicitUsings), CSharpSyntaxTree.ParseText(source)],
            references.Select(file => MetadataReference.CreateFromFile(file)),
            new CSharpCompilationOptions(
                OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable));
        Directory.CreateDirectory(Path.Combine(_folder, Path.GetDirectoryName(path)!));
        var result = compilation.Emit(Path.Combine(_folder, path));
        Assert.True(result.Success, string.Join('\n', result.Diagnostics));
    }

    private static async Task AssertCompletionsAndManPageAsync(
        string program, string share, string zsh = "vendor-completions")
    {
        const string Tab = """
            . "$1"; COMP_LINE='milena topic cr'; COMP_POINT=15; COMP_WORDS=(milena topic cr); COMP_CWORD=2; _milena "$0"; echo "${COMPREPLY[@]}"
            """;
        Assert.Equal(
            "create\n",
            await RunAsync("bash", "-c", Tab, program, Path.Combine(share, "bash-completion/completions/milena")));
        Assert.StartsWith(
            "#compdef milena", await File.ReadAllTextAsync($"{share}/zsh/{zsh}/_milena"), StringComparison.Ordinal);
        Assert.StartsWith(
            "complete -c",
            await File.ReadAllTextAsync($"{share}/fish/vendor_completions.d/milena.fish"),
            StringComparison.Ordinal);
        Assert.Contains(
            ".SS milena topic create",
            await RunAsync("zcat", Path.Combine(share, "man/man1/milena.1.gz")),
            StringComparison.Ordinal);
    }

    /// <summary>
    /// Runs the upgrade commands, and asserts that the new process has loaded its executable and .NET runtime from
    /// <paramref name="runsFrom"/>.
    /// </summary>
    private async Task UpgradeAsync(string commands, string runsFrom)
    {
        var output = await RunAsync("bash", "-e", "-c", $"cd '{Checkout.Root}'\n{commands}");
        _upgraded?.Dispose();
        _upgraded = Process.GetProcessById(
            int.Parse(Regex.Match(output, @"is replaced by (\d+)").Groups[1].Value, CultureInfo.InvariantCulture));
        var loaded = await File.ReadAllTextAsync($"/proc/{_upgraded.Id}/maps");
        Assert.Contains($" {runsFrom}/lib/milena\n", loaded, StringComparison.Ordinal);
        Assert.Matches($@" {Regex.Escape(runsFrom)}/runtime/\S+/libcoreclr\.so\n", loaded);
    }

    /// <remarks>
    /// The tests' own build is packed: building again would replace files that other tests are running.
    /// </remarks>
    private async Task<string> PackAsync(string kind, params string[] variables) => (await RunAsync(
        "env",
        [
            .. variables, "bash", Checkout.PathOf("deploy/packaging/package.sh"), kind, _folder, "--no-build", "-c",
            Checkout.Configuration,
        ]))
        .Trim().Split('\n')[^1];

    /// <summary>Repacks the same files with a higher version, by adding an epoch.</summary>
    private static async Task<string> PackNextVersionAsync(string package, string tree)
    {
        await RunAsync("dpkg-deb", "--raw-extract", package, tree);
        var control = Path.Combine(tree, "DEBIAN", "control");
        await File.WriteAllTextAsync(
            control,
            (await File.ReadAllTextAsync(control)).Replace("\nVersion: ", "\nVersion: 1:", StringComparison.Ordinal));
        await RunAsync("dpkg-deb", "--root-owner-group", "-Znone", "--build", tree, $"{tree}.deb");
        return $"{tree}.deb";
    }

    /// <returns>The program's output.</returns>
    private static async Task<string> RunAsync(string program, params string[] arguments) =>
        (await ExternalProgram.RunAsync(program, arguments)).EnsureSuccess();
}
