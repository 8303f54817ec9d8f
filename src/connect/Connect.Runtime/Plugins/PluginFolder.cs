using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>A folder with the assemblies of one plug-in, as it was when it was scanned.</summary>
/// <param name="Problem">Why some or all of it cannot be used; null where nothing is wrong.</param>
public sealed record PluginFolder(string Path, IReadOnlyList<Plugin> Plugins, string? Problem)
{
    private const string AssemblyPattern = "*.dll";

    private static readonly string ApiName = typeof(Connector).Assembly.GetName().Name!;
    private static readonly Version HostVersion = typeof(Connector).Assembly.GetName().Version!;

    /// <summary>
    /// The plug-in folders for one entry of <c>plugin.path</c>: the entry itself if it holds assemblies, otherwise its
    /// subfolders. Subfolders whose names start with a dot are skipped.
    /// </summary>
    public static IEnumerable<string> FindFolders(string path)
    {
        if (!Directory.Exists(path))
        {
            return [];
        }

        if (HasAssemblies(path))
        {
            return [path];
        }

        return Directory.EnumerateDirectories(path)
            .Where(folder => !System.IO.Path.GetFileName(folder).StartsWith('.') && HasAssemblies(folder))
            .Order(StringComparer.Ordinal);
    }

    /// <summary>Inspects a folder without loading anything from it.</summary>
    /// <returns>Why it holds no plug-in that this program can load; null if it holds one.</returns>
    public static string? FindProblem(string path) => FindApiProblem(FindPluginAssemblies(path));

    /// <summary>Loads the plug-ins of a folder. Never fails: <see cref="Problem"/> has the cause.</summary>
    public static PluginFolder Load(string path)
    {
        var plugins = new List<Plugin>();
        var problems = new List<string>();
        try
        {
            var files = FindPluginAssemblies(path);
            if (FindApiProblem(files) is { } problem)
            {
                problems.Add(problem);
            }
            else
            {
                // Among several assemblies, the main one has a .deps.json file that lists its dependencies.
                var paths = files.ConvertAll(file => file.Path);
                var context = new PluginLoadContext(paths.Find(HasDepsFile) ?? paths[0]);
                foreach (var file in paths)
                {
                    LoadAssembly(context, file, plugins, problems);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidOperationException)
        {
            problems.Add(e.Message);
        }

        return new PluginFolder(path, plugins, problems.Count == 0 ? null : string.Join("; ", problems));
    }

    /// <summary>A fingerprint that changes whenever the assemblies change.</summary>
    internal static string ComputeFingerprint(string path)
    {
        var files = new DirectoryInfo(path)
            .EnumerateFiles(AssemblyPattern)
            .OrderBy(file => file.Name, StringComparer.Ordinal);
        return string.Join('|', files.Select(file => $"{file.Name}:{file.Length}:{file.LastWriteTimeUtc.Ticks}"));
    }

    /// <summary>The assemblies that are written against <c>Milena.Connect.Api</c>.</summary>
    private static List<PluginAssembly> FindPluginAssemblies(string path) =>
    [
        .. Directory.EnumerateFiles(path, AssemblyPattern)
            .Order(StringComparer.Ordinal)
            .Select(InspectAssembly)
            .OfType<PluginAssembly>(),
    ];

    private static string? FindApiProblem(List<PluginAssembly> files)
    {
        if (files.Count == 0)
        {
            return $"no assembly in it is written against {ApiName}";
        }

        return files.Find(file => file.Problem is not null)?.Problem;
    }

    private static bool HasDepsFile(string assembly) =>
        File.Exists(System.IO.Path.ChangeExtension(assembly, ".deps.json"));

    private static bool HasAssemblies(string folder) => Directory.EnumerateFiles(folder, AssemblyPattern).Any();

    private static void LoadAssembly(
        PluginLoadContext context, string file, List<Plugin> plugins, List<string> problems)
    {
        try
        {
            plugins.AddRange(context.LoadFromAssemblyPath(file).GetExportedTypes().Select(Plugin.Of).OfType<Plugin>());
        }
        catch (Exception e)
        {
            // Third-party code may fail in any way, and must not keep other plug-ins from working.
            problems.Add($"{System.IO.Path.GetFileName(file)}: {e.Message}");
        }
    }

    /// <summary>Reads an assembly's references without loading it.</summary>
    /// <returns>Null if it does not use <c>Milena.Connect.Api</c>.</returns>
    private static PluginAssembly? InspectAssembly(string file)
    {
        try
        {
            using var stream = File.OpenRead(file);
            using var assembly = new PEReader(stream);
            if (!assembly.HasMetadata)
            {
                return null;
            }

            var metadata = assembly.GetMetadataReader();
            var api = metadata.AssemblyReferences.FirstOrDefault(
                handle => metadata.StringComparer.Equals(metadata.GetAssemblyReference(handle).Name, ApiName));
            return api.IsNil ? null : new PluginAssembly(file, FindMismatch(file, metadata, api));
        }
        catch (BadImageFormatException)
        {
            // A native library, or a file that is still being copied.
            return null;
        }
    }

    private static string? FindMismatch(string file, MetadataReader metadata, AssemblyReferenceHandle api)
    {
        var name = System.IO.Path.GetFileName(file);
        var version = metadata.GetAssemblyReference(api).Version;
        if (version > HostVersion)
        {
            return $"{name} needs {ApiName} {version.ToString(3)}, "
                + $"and this program has {HostVersion.ToString(3)}: update it, or install an older version";
        }

        if (version < HostVersion && ApiReferences.FindMissing(metadata, api) is { } missing)
        {
            return $"{name} uses {missing} of {ApiName} {version.ToString(3)}, which {HostVersion.ToString(3)} lacks: "
                + "install a newer version of the plug-in, or build it again";
        }

        return null;
    }

    /// <param name="Problem">Why it does not fit this program's API; null if it does.</param>
    private sealed record PluginAssembly(string Path, string? Problem);
}
