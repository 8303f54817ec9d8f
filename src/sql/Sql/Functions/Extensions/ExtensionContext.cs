using System.Reflection;
using System.Runtime.Loader;
using Milena.Sql.Api;

namespace Milena.Sql.Functions.Extensions;

/// <summary>
/// Loads the dependencies of one extension assembly from its own folder, so that extensions can use different versions
/// of the same package.
/// </summary>
internal sealed class ExtensionContext(string assemblyPath)
    : AssemblyLoadContext(Path.GetFileNameWithoutExtension(assemblyPath))
{
    /// <summary>
    /// The API assembly. It is shared, because extensions and this program must use the same classes.
    /// </summary>
    public static readonly Assembly Api = typeof(SqlFunctionAttribute).Assembly;

    private readonly AssemblyDependencyResolver _resolver = new(assemblyPath);

    /// <remarks>Null defers to this program's load context, which has the framework.</remarks>
    protected override Assembly? Load(AssemblyName assemblyName)
    {
        if (assemblyName.Name == Api.GetName().Name)
        {
            return Api;
        }

        var path = _resolver.ResolveAssemblyToPath(assemblyName) ?? FindInExtensionFolder($"{assemblyName.Name}.dll");
        return path is null ? null : LoadFromAssemblyPath(path);
    }

    protected override nint LoadUnmanagedDll(string unmanagedDllName) =>
        _resolver.ResolveUnmanagedDllToPath(unmanagedDllName) is { } path ? LoadUnmanagedDllFromPath(path) : 0;

    private string? FindInExtensionFolder(string file)
    {
        var path = Path.Combine(Path.GetDirectoryName(assemblyPath)!, file);
        return File.Exists(path) ? path : null;
    }
}
