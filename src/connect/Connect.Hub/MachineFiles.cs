using System.Runtime.InteropServices;
using NuGet.Frameworks;

namespace Milena.Connect.Hub;

/// <summary>
/// Chooses the files of a package that this machine needs: assemblies for its framework, and libraries for its system
/// and processor.
/// </summary>
internal static class MachineFiles
{
    private const string Library = "lib";
    private const string Runtimes = "runtimes";
    private const string Native = "native";

    private static readonly NuGetFramework Framework = NuGetFramework.Parse($"net{Environment.Version.ToString(2)}");

    /// <summary>This machine's runtime identifiers, from the most specific to the most general.</summary>
    private static readonly string[] RuntimeIds = FindRuntimeIds();

    /// <param name="files">All paths in the package, with forward slashes.</param>
    /// <returns>The paths to install, by target file name.</returns>
    public static Dictionary<string, string> Choose(IEnumerable<string> files)
    {
        // The paths in a package:
        //   lib/FRAMEWORK/FILE                 portable assemblies
        //   runtimes/RID/lib/FRAMEWORK/FILE    assemblies for one runtime identifier
        //   runtimes/RID/native/FILE           native libraries
        var entries = files.Select(file => (Path: file, Parts: file.Split('/'))).ToList();
        var chosen = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        var portableAssemblies = entries
            .Where(entry => entry.Parts is [Library, _, _])
            .Select(entry => (Framework: entry.Parts[1], entry.Path));
        AddFiles(FilterByNearestFramework(portableAssemblies));

        // Assemblies for a more specific runtime come later, and so replace the others.
        foreach (var runtimeId in RuntimeIds.Reverse())
        {
            var runtimeAssemblies = entries
                .Where(entry => entry.Parts is [Runtimes, _, Library, _, _] && entry.Parts[1] == runtimeId)
                .Select(entry => (Framework: entry.Parts[3], entry.Path));
            AddFiles(FilterByNearestFramework(runtimeAssemblies));
        }

        var nativeLibraries = entries
            .Where(entry => entry.Parts is [Runtimes, _, Native, _])
            .ToLookup(entry => entry.Parts[1], entry => entry.Path);
        if (RuntimeIds.FirstOrDefault(nativeLibraries.Contains) is { } mostSpecificId)
        {
            AddFiles(nativeLibraries[mostSpecificId]);
        }

        return chosen;

        void AddFiles(IEnumerable<string> paths)
        {
            // Skip documentation, debug symbols, and "_._", which is NuGet's placeholder for an empty folder.
            foreach (var path in paths.Where(path => Path.GetExtension(path) is not (".xml" or ".pdb" or "._")))
            {
                var fileName = path[(path.LastIndexOf('/') + 1)..];
                chosen[fileName] = path;
            }
        }
    }

    private static IEnumerable<string> FilterByNearestFramework(IEnumerable<(string Framework, string Path)> files)
    {
        var groups = files.GroupBy(file => file.Framework)
            .Select(
                group => (Framework: NuGetFramework.ParseFolder(group.Key), Paths: group.Select(entry => entry.Path)))
            .ToList();
        var nearest = new FrameworkReducer().GetNearest(Framework, groups.Select(group => group.Framework));
        return groups.Where(group => group.Framework.Equals(nearest)).SelectMany(group => group.Paths);
    }

    private static string[] FindRuntimeIds()
    {
        var processor = RuntimeInformation.ProcessArchitecture.ToString().ToLowerInvariant();
        return [.. GetSystemNames().SelectMany(system => new[] { $"{system}-{processor}", system }), "any"];
    }

    private static string[] GetSystemNames()
    {
        if (OperatingSystem.IsWindows())
        {
            return ["win"];
        }

        if (OperatingSystem.IsMacOS())
        {
            return ["osx", "unix"];
        }

        var runtimeId = RuntimeInformation.RuntimeIdentifier;
        var isMusl = runtimeId.Contains("musl", StringComparison.Ordinal)
            || runtimeId.StartsWith("alpine", StringComparison.Ordinal);
        return isMusl ? ["linux-musl", "linux", "unix"] : ["linux", "unix"];
    }
}
