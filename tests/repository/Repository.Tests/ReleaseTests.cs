using System.IO.Compression;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// The version that <c>docs/reference/releases.md</c> names, and the files that <c>deploy/packaging/release.sh</c>
/// builds.
/// </summary>
[Collection(BuildScript.Collection)]
public sealed class ReleaseTests : IDisposable
{
    private const string Notice = "THIRD-PARTY-NOTICES.txt";

    // 35 minutes for the packages, and 10 for each of the four archives. It must stay below the hang timeout in
    // .ci/testrun/runner.py.
    private static readonly TimeSpan BuildTimeout = TimeSpan.FromMinutes(75);

    private static readonly Regex RocksDbLibrary = new(@"rocksdb[^/\n]*\.(so|dylib|dll)$", RegexOptions.Multiline);

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-release-").FullName;

    internal static string MainVersion { get; } =
        Regex.Match(File.ReadAllText(Checkout.PathOf("docs/reference/releases.md")), @"`main` is (\d+\.\d+\.\d+)")
            .Groups[1].Value;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void The_program_the_chart_and_the_sample_have_the_version_of_main()
    {
        Assert.Matches(
            $@"^(milena )?{Regex.Escape(MainVersion)}\b", Clients.Run(NodeProcess.Program, null, ["--version"]));
        Assert.Superset(
            new HashSet<string> { $"version: {MainVersion}", $"appVersion: \"{MainVersion}\"" },
            File.ReadLines(Checkout.PathOf("deploy", "helm", "Chart.yaml")).ToHashSet());
        var wanted = Regex.Matches(
            string.Concat(ShopSample.Files.Values), @"Include=""Milena[^""]*"" Version=""([^""]*)""");
        Assert.Equal(
            $"{Version.Parse(MainVersion).ToString(2)}.*",
            Assert.Single(wanted.Select(match => match.Groups[1].Value).Distinct()));
    }

    [SkippableFact]
    [Trait("Set", "Full")]
    public async Task A_release_has_all_its_files_with_their_checksums_and_notices()
    {
        var prebuiltFolder = Environment.GetEnvironmentVariable("RELEASE_FOLDER");
        Skip.IfNot(
            OperatingSystem.IsLinux() && (TestProfile.IsNightly || prebuiltFolder is not null),
            "it builds everything again; PROFILE=nightly has it");
        Clients.Require("rpmbuild", "apt-get install rpm");
        var release = prebuiltFolder ?? Build();

        var files = Directory.GetFiles(release).Select(file => Path.GetFileName(file)).Except(["SHA256SUMS"]);
        Assert.Equal(
            files.Select(file => $"{file}: OK").Order(StringComparer.Ordinal),
            Shell("sha256sum --check SHA256SUMS")
                .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Order(StringComparer.Ordinal));
        var name = $"milena-{MainVersion}-linux-{Shell("uname -m").Trim()}";
        Assert.Contains(
            MainVersion,
            Shell($"DOTNET_BUNDLE_EXTRACT_BASE_DIR={_folder} ./{name} --version"),
            StringComparison.Ordinal);

        // Each package and archive has a notice that covers the libraries it ships.
        var tool = Path.Combine(release, $"milena.{MainVersion}.nupkg");
        var libraries = ReadPackageEntry(tool, "milena.deps.json");
        AssertNoticeCovers(libraries, ReadPackageEntry(tool, Notice));
        AssertNoticeCovers(libraries, Shell($"tar -xzOf {name}.tar.gz {name}/{Notice}"));
        AssertNoticeCovers(
            libraries, Shell($"dpkg-deb --fsys-tarfile milena_{MainVersion}_*.deb | tar -xO ./opt/milena/{Notice}"));
        AssertNoticeCovers(
            libraries, Shell($"rpm2archive - <$(echo milena-{MainVersion}-1.*.rpm) | tar -xzO ./opt/milena/{Notice}"));
        AssertNoticeCovers(
            Shell($"grep -aPzo '(?s)\\{{\\s+\"runtimeTarget\".*?\\n}}' {name} | tr -d '\\0'"),
            Shell($"cat {name}.{Notice}"));
        foreach (var system in (string[])["linux-x64", "linux-arm64", "osx-arm64", "win-x64"])
        {
            var archive = $"milena-{MainVersion}-{system}";
            var print = system == "win-x64" ? $"unzip -p {archive}.zip" : $"tar -xzOf {archive}.tar.gz";
            var contents = Shell($"{print} {archive}/milena.deps.json");
            Assert.Contains($"runtimepack.Microsoft.NETCore.App.Runtime.{system}", contents, StringComparison.Ordinal);
            AssertNoticeCovers(contents, Shell($"{print} {archive}/{Notice}"));
            var list = system == "win-x64" ? $"unzip -Z1 {archive}.zip" : $"tar -tzf {archive}.tar.gz";
            Assert.Single(RocksDbLibrary.Matches(Shell(list)));
        }

        // Only the tool is installed on any system, so only it has RocksDB for all five.
        Assert.Single(RocksDbLibrary.Matches(Shell($"tar -tzf {name}.tar.gz")));
        Assert.Equal(5, RocksDbLibrary.Count(Shell($"unzip -Z1 {tool}")));
        Assert.Contains("\nRocksDB's native library", ReadPackageEntry(tool, Notice), StringComparison.Ordinal);

        var buildTool = Path.Combine(release, $"Milena.Schemas.Build.{MainVersion}.nupkg");
        AssertNoticeCovers(
            ReadPackageEntry(buildTool, "Milena.Schemas.Build.deps.json"), ReadPackageEntry(buildTool, Notice));
        var testing = Path.Combine(release, $"Milena.Testing.{MainVersion}.nupkg");
        Assert.Contains("\nMudBlazor ", ReadPackageEntry(testing, Notice), StringComparison.Ordinal);

        var combinedNotice = Shell($"cat {Notice}");
        AssertNoticeCovers(libraries, combinedNotice);
        var dependencies = Directory.GetFiles(release, "*.nupkg")
            .SelectMany(package => PackageDependencyTests.AssertExactVersions(package, MainVersion))
            .Distinct()
            .ToList();
        Assert.Contains("Oracle.ManagedDataAccess.Core", dependencies);
        // Microsoft.Data.Sqlite is a metapackage, and Grpc.Tools runs only at build time.
        Assert.All(dependencies.Except(["Microsoft.Data.Sqlite", "Grpc.Tools"]), id => Assert.True(
            File.Exists(Path.Combine(release, $"{id}.{MainVersion}.nupkg"))
                || combinedNotice.Contains($"\n{id} ", StringComparison.Ordinal),
            id));

        await AssertArchiveServesAsync(release);

        string Shell(string command) =>
            Clients.Run("env", null, ["-C", release, "bash", "-o", "pipefail", "-c", command]);
    }

    /// <summary>Each package that has files in a <c>.deps.json</c> has an entry with a licence and a text.</summary>
    internal static void AssertNoticeCovers(string dependencies, string notice)
    {
        var file = JsonNode.Parse(dependencies)!;
        var packages = file["targets"]!.AsObject().Last().Value!.AsObject()
            .Where(library => (string?)file["libraries"]![library.Key]!["type"] == "package")
            .Where(
                library => (library.Value!["runtime"] ?? library.Value["native"] ?? library.Value["runtimeTargets"])
                    is not null)
            .Select(library => library.Key.Replace('/', ' ')).ToList();
        Assert.NotEmpty(packages);
        Assert.All(packages, package =>
        {
            var entry = Regex.Match(notice, $@"\n{Regex.Escape(package)}\n  Licence: +\S.*\n.*\n.*\n  Texts: +(\d+)");
            Assert.True(entry.Success, $"The notice lacks {package}.");
            Assert.Contains($"==== Text {entry.Groups[1].Value} ====", notice, StringComparison.Ordinal);
        });
    }

    private static string ReadPackageEntry(string package, string name)
    {
        using var zip = ZipFile.OpenRead(package);
        using var reader = new StreamReader(zip.Entries.Single(entry => entry.Name == name).Open());
        return reader.ReadToEnd();
    }

    /// <summary>Unpacks the archive for this machine, and starts a node from it.</summary>
    private async Task AssertArchiveServesAsync(string release)
    {
        var processor = RuntimeInformation.OSArchitecture.ToString().ToLowerInvariant();
        var archive = $"milena-{MainVersion}-linux-{processor}";
        Clients.Run("tar", null, ["-xzf", Path.Combine(release, $"{archive}.tar.gz"), "-C", _folder]);
        using var node = new NodeProcess { Executable = Path.Combine(_folder, archive, "milena") }.Start();
        await ConfluentClient.AssertServesAsync(node.Address);
    }

    /// <remarks>Builds in a copy of the repository, so that binaries in use by other tests are not replaced.</remarks>
    private string Build()
    {
        const string Script = """
            git -C "$0" ls-files -z | tar -C "$0" --null -T - -c | tar -C "$1" -x
            "$1/deploy/packaging/release.sh" >&2
            """;
        Clients.Run("bash", null, ["-ec", Script, Checkout.Root, _folder], BuildTimeout);
        return Path.Combine(_folder, "out", "release");
    }
}
