using NuGet.Versioning;

namespace Milena.Connect.Runtime;

/// <summary>Keeps an installed copy of a built-in plug-in unused, if no release has used it.</summary>
/// <remarks>
/// Releases up to 0.3.0 gave all their packages the version 0.1.0, and preferred the built-in class at that version.
/// </remarks>
internal static class PluginVersionMigration
{
    private static readonly NuGetVersion SharedVersion = new(0, 1, 0);

    public static bool YieldsToBuiltIn(NuGetVersion installed) => installed <= SharedVersion;
}
