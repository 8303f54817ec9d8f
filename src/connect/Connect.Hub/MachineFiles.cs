using System.Runtime.InteropServices;
using NuGet.Frameworks;

namespace Milena.Connect.Hub;

/// <summary>
/// Chooses the files of a package that this machine needs: assemblies for its framework, and libraries for its system and processor.
/// </summary>
internal static class MachineFiles
{
    private const string Library = "lib";
    private const string Runtimes = "runtimes";
    private const string Native = "native";

    private static readonly NuGetFramework Framework = NuGetFramework.Parse($"net{Environment.Version.ToString(2)}");

    /// <summary>This machine's runtime identifiers, from the most specific to the most general.</summary>
    private static readonly string[] Systems = FindSystems();

    /// <param name="files">All paths in the package, with forward slashes.</param>
    /// <returns>The paths to install, by target file name.</returns>
    public static Dictionary<string, string> Choose(IEnumerable<string> files)
    {
        var parts = files.Select(file => (Path: file, Parts: file.Split('/'))).ToList();
        var chosen = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        Add(Nearest(parts.Where(part => part.Parts is [Library, _, _]).Select(part => (part.Parts[1], part.Path))));
        foreach (var system in Systems.Reverse())
        {
            // Files for a more specific system replace the others.
            Add(
                Nearest(
                    parts.Where(part => part.Parts is [Runtimes, var name, Library, _, _] && name == system)
                        .Select(part => (part.Parts[3], part.Path))));
        }

        if (Systems.FirstOrDefault(system => parts.Exists(part => part.Parts is [Runtimes, var name, Native, _] && name == system)) is { } own)
        {
            Add(parts.Where(part => part.Parts is [Runtimes, var name, Native, _] && name == own).Select(part => part.Path));
        }

        return chosen;

        void Add(IEnumerable<string> paths)
        {
            foreach (var path in paths.Where(path => Path.GetExtension(path) is not (".xml" or ".pdb" or "._")))
            {
                chosen[path[(path.LastIndexOf('/') + 1)..]] = path;
            }
        }
    }

    private static IEnumerable<string> Nearest(IEnumerable<(string Framework, string Path)> files)
    {
        var groups = files.GroupBy(file => file.Framework)
            .Select(group => (Framework: NuGetFramework.ParseFolder(group.Key), Paths: group.Select(entry => entry.Path))).ToList();
        var nearest = new FrameworkReducer().GetNearest(Framework, groups.Select(group => group.Framework));
        return groups.Where(group => group.Framework.Equals(nearest)).SelectMany(group => group.Paths);
    }

    private static string[] FindSystems()
    {
        var processor = RuntimeInformation.ProcessArchitecture.ToString().ToLowerInvariant();
        var name = RuntimeInformation.RuntimeIdentifier;
        var isMusl = (name.Contains("musl", StringComparison.Ordinal) || name.StartsWith("alpine", StringComparison.Ordinal));
        string[] own = OperatingSystem.IsWindows() ? ["win"]
            : OperatingSystem.IsMacOS() ? ["osx", "unix"]
            : isMusl ? ["linux-musl", "linux", "unix"]
            : ["linux", "unix"];
        return [.. own.SelectMany(system => new[] { $"{system}-{processor}", system }), "any"];
    }
}
