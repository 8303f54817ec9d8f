using System.Diagnostics;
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

        Build(commit, cached, isPrecompiled);
        return cached;
    }

    private static void Build(string commit, string target, bool isPrecompiled)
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
            BuildProject(
                Path.Combine(sources, "src", "Node"),
                $"-p:MilenaReadyToRun={(isPrecompiled ? "true" : "false")}",
                "-p:NuGetAudit=false",
                "-p:TreatWarningsAsErrors=false",
                "-p:RollForward=Major",
                $"-p:SourceRevisionId={commit}");

            // The folder gets its name last, so that an interrupted copy is not taken for a release.
            var partial = Directory.CreateDirectory($"{target}.partial").FullName;
            var built = Directory.GetDirectories($"{sources}/src/Node/bin/Release").Single();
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
