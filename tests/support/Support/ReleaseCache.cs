using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Support;

/// <summary>Builds the releases in <c>docs/reference/releases.md</c>.</summary>
/// <remarks>
/// Each is built once for each version of .NET, and kept in the folder MILENA_RELEASES, or else beside the tests.
/// </remarks>
public static partial class ReleaseCache
{
    private static readonly string Cache =
        Path.GetFullPath(Environment.GetEnvironmentVariable("MILENA_RELEASES") ?? "releases", AppContext.BaseDirectory);

    /// <summary>Gets the commit of each release, keyed by version.</summary>
    public static IReadOnlyDictionary<string, string> Commits { get; } = Row()
        .Matches(File.ReadAllText(Checkout.PathOf("docs/reference/releases.md")))
        .ToDictionary(row => row.Groups["version"].Value, row => row.Groups["commit"].Value);

    /// <summary>Gets the version of the newest release, which is the only start of a rolling upgrade.</summary>
    public static string Newest { get; } = Commits.Keys.MaxBy(Version.Parse)!;

    /// <returns>The folder of the release's program, or null in a clone without its commit.</returns>
    public static string? FindOrBuild(string version) => FindOrBuild(version, isPrecompiled: false);

    /// <summary>For benchmarks: compiled ahead of time.</summary>
    /// <returns>The folder of the release's program, or null in a clone without its commit.</returns>
    public static string? FindOrBuildPrecompiled(string version) => FindOrBuild(version, isPrecompiled: true);

    /// <summary>Builds a program that uses one of a release's libraries.</summary>
    /// <param name="library">The folder of the library's project in that release.</param>
    /// <param name="files">The text of each of the program's C# files.</param>
    /// <returns>The path of the executable.</returns>
    public static string FindOrBuildClient(string version, string library, params string[] files)
    {
        var commit = Commits[version];
        var input = Encoding.UTF8.GetBytes(string.Concat([library, .. files]));
        var hash = Convert.ToHexStringLower(SHA256.HashData(input));
        var cached = Path.Combine(Cache, $"client-{commit}-net{Environment.Version.Major}-{hash[..8]}");
        if (!Directory.Exists(cached))
        {
            Build(commit, cached, isPrecompiled: false, sources => WriteClientProject(sources, library, files));
        }

        return Path.Combine(cached, "client");
    }

    /// <summary>
    /// A Release build without analyzers. It leaves no build server behind, which would keep the output open.
    /// </summary>
    public static void BuildProject(string project, params string[] arguments)
    {
        string[] build =
            ["build", project, "-c", "Release", "--disable-build-servers", "-p:RunAnalyzers=false", .. arguments];
        ExternalProgram.Run(
            new ProcessStartInfo("dotnet", build) { WorkingDirectory = Checkout.Root },
            timeout: TimeSpan.FromMinutes(35))
            .EnsureSuccess();
    }

    private static string? FindOrBuild(string version, bool isPrecompiled)
    {
        var commit = Commits[version];
        var name = $"milena-{commit}-net{Environment.Version.Major}";
        var cached = Path.Combine(Cache, isPrecompiled ? $"{name}-precompiled" : name);
        if (Directory.Exists(cached))
        {
            return cached;
        }

        if (ExternalProgram.Run("git", "-C", Checkout.Root, "cat-file", "-e", commit).ExitCode != 0)
        {
            return null;
        }

        Build(commit, cached, isPrecompiled, sources => Path.Combine(sources, "src", "Node"));
        return cached;
    }

    private static string WriteClientProject(string sources, string library, string[] files)
    {
        var folder = Directory.CreateDirectory(Path.Combine(sources, "client")).FullName;
        File.WriteAllText(Path.Combine(folder, "client.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net{Environment.Version.Major}.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
              </PropertyGroup>
              <ItemGroup>
                <ProjectReference Include="../{library}/*.csproj" />
              </ItemGroup>
            </Project>
            """);
        foreach (var (index, text) in files.Index())
        {
            File.WriteAllText(Path.Combine(folder, $"File{index}.cs"), text);
        }

        return folder;
    }

    /// <param name="prepareProject">Gets the folder of the commit's sources, and returns that of the project.</param>
    private static void Build(string commit, string target, bool isPrecompiled, Func<string, string> prepareProject)
    {
        var sources = Directory.CreateTempSubdirectory("milena-sources-").FullName;
        try
        {
            var archive = Path.Combine(sources, "sources.tar");
            ExternalProgram.Run("git", "-C", Checkout.Root, "archive", "--output", archive, commit).EnsureSuccess();
            ExternalProgram.Run("tar", "-xf", archive, "-C", sources).EnsureSuccess();
            // A release may be for an earlier .NET. It is built and run with today's, whose new warnings and advisories
            // must not fail it.
            File.Delete(Path.Combine(sources, "global.json"));
            var project = prepareProject(sources);
            BuildProject(
                project,
                $"-p:MilenaReadyToRun={(isPrecompiled ? "true" : "false")}",
                "-p:NuGetAudit=false",
                "-p:TreatWarningsAsErrors=false",
                "-p:RollForward=Major",
                $"-p:PathMap={sources}=/milena",
                $"-p:SourceRevisionId={commit}");

            // The folder gets its name last, so that an interrupted copy is not taken for a release.
            var partial = Directory.CreateDirectory($"{target}.partial").FullName;
            var built = Directory.GetDirectories($"{project}/bin/Release").Single();
            ExternalProgram.Run("cp", "-R", $"{built}/.", partial).EnsureSuccess();
            Directory.Move(partial, target);
        }
        finally
        {
            Directory.Delete(sources, recursive: true);
        }
    }

    [GeneratedRegex(@"^\| (?<version>\d+\.\d+\.\d+) \| `?(?<commit>[0-9a-f]{7,40})`? \|", RegexOptions.Multiline)]
    private static partial Regex Row();
}
