using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>A folder with the assemblies of one plug-in, as it was when it was scanned.</summary>
/// <param name="Problem">Why some or all of it cannot be used; null where nothing is wrong.</param>
public sealed record PluginFolder(string Path, IReadOnlyList<Plugin> Plugins, string? Problem)
{
    private const string Assemblies = "*.dll";

    private static readonly Version HostVersion = typeof(Connector).Assembly.GetName().Version!;

    /// <summary>
    /// The plug-in folders for one entry of <c>plugin.path</c>: the entry itself if it holds assemblies, otherwise its subfolders. Subfolders whose
    /// names start with a dot are skipped.
    /// </summary>
    public static IEnumerable<string> Below(string path) =>
        !Directory.Exists(path) ? []
        : Holds(path) ? [path]
        : Directory.EnumerateDirectories(path).Where(folder => !System.IO.Path.GetFileName(folder).StartsWith('.') && Holds(folder))
            .Order(StringComparer.Ordinal);

    /// <summary>Inspects a folder without loading anything from it.</summary>
    /// <returns>Why it holds no plug-in that this program can load; null if it holds one.</returns>
    public static string? FindProblem(string path) => ProblemOf(Read(path));

    /// <summary>Loads the plug-ins of a folder. Never fails: <see cref="Problem"/> has the cause.</summary>
    public static PluginFolder Load(string path)
    {
        var plugins = new List<Plugin>();
        var problems = new List<string>();
        try
        {
            var files = Read(path);
            if (ProblemOf(files) is { } problem)
            {
                problems.Add(problem);
            }
            else
            {
                // Among several assemblies, the main one has a .deps.json file that lists its dependencies.
                var context = new PluginLoadContext(
                    files.Find(file => File.Exists(System.IO.Path.ChangeExtension(file.Path, ".deps.json"))).Path ?? files[0].Path);
                files.ForEach(file => Load(context, file.Path, plugins, problems));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidOperationException)
        {
            problems.Add(e.Message);
        }

        return new PluginFolder(path, plugins, problems.Count == 0 ? null : string.Join("; ", problems));
    }

    /// <summary>A fingerprint that changes whenever the assemblies change.</summary>
    internal static string StateOf(string path) =>
        string.Join(
            '|',
            new DirectoryInfo(path).EnumerateFiles(Assemblies).OrderBy(file => file.Name, StringComparer.Ordinal)
                .Select(file => $"{file.Name}:{file.Length}:{file.LastWriteTimeUtc.Ticks}"));

    /// <summary>The assemblies that are written against <c>Milena.Connect.Api</c>, with the version that each needs.</summary>
    private static List<(string Path, Version Needs)> Read(string path) =>
        [
            .. Directory.EnumerateFiles(path, Assemblies).Order(StringComparer.Ordinal).Select(file => (file, ApiVersionOf(file)!))
                .Where(file => file.Item2 is not null)
        ];

    private static string? ProblemOf(List<(string Path, Version Needs)> files) =>
        files.Count == 0 ? $"no assembly in it is written against {typeof(Connector).Assembly.GetName().Name}"
        : files.Find(file => file.Needs > HostVersion) is { Path: not null } newer
            ? $"{System.IO.Path.GetFileName(newer.Path)} needs {typeof(Connector).Assembly.GetName().Name} {newer.Needs.ToString(3)}, "
                + $"and this program has {HostVersion.ToString(3)}: update it, or install an older version"
        : null;

    private static bool Holds(string folder) => Directory.EnumerateFiles(folder, Assemblies).Any();

    private static void Load(PluginLoadContext context, string file, List<Plugin> plugins, List<string> problems)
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
    /// <returns>The version of <c>Milena.Connect.Api</c> that it was built with; null where it does not use it.</returns>
    private static Version? ApiVersionOf(string file)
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
            return metadata.AssemblyReferences.Select(metadata.GetAssemblyReference)
                .Where(reference => metadata.StringComparer.Equals(reference.Name, typeof(Connector).Assembly.GetName().Name!))
                .Select(reference => reference.Version).FirstOrDefault();
        }
        catch (BadImageFormatException)
        {
            // A native library, or a file that is still being copied.
            return null;
        }
    }
}
