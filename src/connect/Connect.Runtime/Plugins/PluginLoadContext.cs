using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Loader;
using Microsoft.Extensions.Logging;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>
/// Loads what one plug-in needs from its own folder, so that plug-ins may need different versions of the same package.
/// </summary>
/// <param name="mainAssemblyPath">
/// The assembly that holds the plug-in. Its <c>.deps.json</c> file, if there is one, locates the other assemblies.
/// </param>
internal sealed class PluginLoadContext(string mainAssemblyPath)
    : AssemblyLoadContext(Path.GetFileName(Path.GetDirectoryName(mainAssemblyPath)))
{
    /// <summary>Plug-in and worker exchange objects from these assemblies, so both must see the same types.</summary>
    private static readonly Assembly[] SharedAssemblies = [typeof(Connector).Assembly, typeof(ILogger).Assembly];

    private static readonly string[] FrameworkPrefixes =
        ["System.", "Microsoft.Win32.", "Microsoft.Extensions.", "Microsoft.AspNetCore."];
    private static readonly Dictionary<string, string> FrameworkPaths = FindFrameworkPaths();

    private readonly string _folder = Path.GetDirectoryName(mainAssemblyPath)!;
    private readonly AssemblyDependencyResolver _resolver = new(mainAssemblyPath);

    /// <summary>The worker's assembly that replaces a plug-in's own copy; null if the assembly is not shared.</summary>
    public static Assembly? FindShared(string? name) =>
        Array.Find(SharedAssemblies, assembly => assembly.GetName().Name == name);

    protected override Assembly? Load(AssemblyName assemblyName)
    {
        if (FindShared(assemblyName.Name) is { } shared)
        {
            return shared;
        }

        var pluginCopy = _resolver.ResolveAssemblyToPath(assemblyName) ?? FindInFolder($"{assemblyName.Name}.dll");
        if (pluginCopy is null || IsInFramework(assemblyName.Name!, pluginCopy))
        {
            // Null falls back to the worker's load context, which knows the framework.
            return null;
        }

        return LoadFromAssemblyPath(pluginCopy);
    }

    protected override nint LoadUnmanagedDll(string unmanagedDllName)
    {
        var extension = GetNativeExtension();
        var path = _resolver.ResolveUnmanagedDllToPath(unmanagedDllName)
            ?? FindInFolder(unmanagedDllName)
            ?? FindInFolder(unmanagedDllName + extension)
            ?? FindInFolder($"lib{unmanagedDllName}{extension}");
        return path is null ? 0 : LoadUnmanagedDllFromPath(path);
    }

    private static string GetNativeExtension()
    {
        if (OperatingSystem.IsWindows())
        {
            return ".dll";
        }

        return OperatingSystem.IsMacOS() ? ".dylib" : ".so";
    }

    /// <summary>
    /// Whether the framework has the assembly in at least the plug-in's version. Packages for older frameworks ship
    /// assemblies that are now part of .NET; as in any .NET program, the newer copy is used.
    /// </summary>
    private static bool IsInFramework(string name, string pluginCopy) =>
        FindFrameworkVersion(name) is { } version && version >= AssemblyName.GetAssemblyName(pluginCopy).Version;

    private static Version? FindFrameworkVersion(string name) =>
        FrameworkPaths.TryGetValue(name, out var path)
            ? AssemblyName.GetAssemblyName(path).Version
            : FindBundledVersion(name);

    /// <summary>
    /// A single-file program has no framework folder, so framework assemblies are recognized by their names.
    /// </summary>
    private static Version? FindBundledVersion(string name)
    {
        if (FrameworkPaths.Count > 0
            || !Array.Exists(FrameworkPrefixes, prefix => name.StartsWith(prefix, StringComparison.Ordinal)))
        {
            return null;
        }

        try
        {
            return Default.LoadFromAssemblyName(new AssemblyName(name)).GetName().Version;
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    private static Dictionary<string, string> FindFrameworkPaths()
    {
        var runtime =
            Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(RuntimeEnvironment.GetRuntimeDirectory()))!;
        // The frameworks lie side by side: shared/Microsoft.NETCore.App/11.0.0, shared/Microsoft.AspNetCore.App/11.0.0.
        var frameworksRoot = Path.GetDirectoryName(runtime)!;
        var platformAssemblies = AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES") as string ?? "";
        return platformAssemblies.Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
            .Where(path => path.StartsWith(frameworksRoot + Path.DirectorySeparatorChar, StringComparison.Ordinal))
            .Where(path => !path.StartsWith(AppContext.BaseDirectory, StringComparison.Ordinal))
            .GroupBy(path => Path.GetFileNameWithoutExtension(path), StringComparer.OrdinalIgnoreCase)
            .ToDictionary(group => group.Key, group => group.First(), StringComparer.OrdinalIgnoreCase);
    }

    private string? FindInFolder(string file)
    {
        var path = Path.Combine(_folder, file);
        return File.Exists(path) ? path : null;
    }
}
