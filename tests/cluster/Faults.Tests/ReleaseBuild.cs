using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>A test's own copy of a release in <c>deploy/releases.md</c>; deleted when disposed.</summary>
/// <remarks>
/// Each release is built once, and kept as <c>milena-COMMIT</c> in the folder MILENA_RELEASES, or else beside the tests.
/// A test gets a copy because <c>deploy/scripts/rolling-upgrade.sh</c> replaces every node on the machine that runs the program.
/// </remarks>
internal sealed partial class ReleaseBuild : IDisposable
{
    private static readonly string Cache =
        Path.GetFullPath(Environment.GetEnvironmentVariable("MILENA_RELEASES") ?? "releases", AppContext.BaseDirectory);

    private ReleaseBuild()
    {
    }

    /// <summary>By version.</summary>
    public static IReadOnlyDictionary<string, string> Commits { get; } = Row().Matches(File.ReadAllText(Checkout.PathOf("deploy", "releases.md")))
        .ToDictionary(row => row.Groups["version"].Value, row => row.Groups["commit"].Value);

    public string Folder { get; } = Directory.CreateTempSubdirectory("milena-release-").FullName;

    public string Program => Path.Combine(Folder, "milena");

    /// <summary>Skips the test unless the run is nightly, and in a clone without the commit.</summary>
    public static ReleaseBuild Of(string version)
    {
        Skip.IfNot(TestProfile.IsNightly, "it builds an earlier release, which takes minutes; PROFILE=nightly does");
        var commit = Commits[version];
        var cached = Path.Combine(Cache, $"milena-{commit}");
        if (!Directory.Exists(cached))
        {
            Skip.IfNot(Command.Run("git", "cat-file", "-e", commit).ExitCode == 0, $"this clone does not reach back to {version}");
            Build(commit, cached);
        }

        var release = new ReleaseBuild();
        Command.Run("cp", "-R", $"{cached}/.", release.Folder).AssertSucceeded();
        return release;
    }

    public void Dispose() => Directory.Delete(Folder, recursive: true);

    private static void Build(string commit, string target)
    {
        var sources = Directory.CreateTempSubdirectory("milena-sources-").FullName;
        try
        {
            var archive = Path.Combine(sources, "sources.tar");
            Command.Run("git", "archive", "--output", archive, commit).AssertSucceeded();
            Command.Run("tar", "-xf", archive, "-C", sources).AssertSucceeded();
            // An advisory that is published after a release must not fail its build.
            Command.Build(Path.Combine(sources, "src", "Node"), "-p:MilenaReadyToRun=false", "-p:NuGetAudit=false", $"-p:SourceRevisionId={commit}");

            // The folder gets its name last, so that an interrupted copy is not taken for a release.
            var partial = Directory.CreateDirectory($"{target}.partial").FullName;
            Command.Run("cp", "-R", $"{sources}/src/Node/bin/Release/net10.0/.", partial).AssertSucceeded();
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
