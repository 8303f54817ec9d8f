using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>A test's own copy of a release in <c>docs/reference/releases.md</c>; deleted when disposed.</summary>
/// <remarks>
/// A test gets a copy because <c>deploy/scripts/rolling-upgrade.sh</c> replaces every node on the machine that runs the
/// program.
/// </remarks>
internal sealed class ReleaseBuild : IDisposable
{
    private ReleaseBuild()
    {
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("milena-release-").FullName;

    public string Program => Path.Combine(Folder, "milena");

    /// <summary>Skips the test unless the run is nightly, and in a clone without the commit.</summary>
    public static ReleaseBuild Of(string version)
    {
        Skip.IfNot(TestProfile.IsNightly, "it builds an earlier release, which takes minutes; PROFILE=nightly does");
        var cached = ReleaseCache.FindOrBuild(version);
        Skip.If(cached is null, $"this clone does not reach back to {version}");
        var release = new ReleaseBuild();
        ExternalProgram.Run("cp", "-R", $"{cached}/.", release.Folder).EnsureSuccess();
        return release;
    }

    public void Dispose() => Directory.Delete(Folder, recursive: true);
}
