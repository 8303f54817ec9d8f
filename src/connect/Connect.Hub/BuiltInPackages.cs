using System.Reflection;
using Milena.Connect.Runtime;

namespace Milena.Connect.Hub;

/// <summary>The plug-ins built into the program, grouped as packages.</summary>
public static class BuiltInPackages
{
    /// <summary>
    /// The packages that a worker supplies to its plug-ins, with their versions. Only the version of the plug-in API is
    /// checked; null accepts any version.
    /// </summary>
    public static IReadOnlyDictionary<string, string?> Provided { get; } = new Dictionary<string, string?>(
        StringComparer.OrdinalIgnoreCase)
    {
        ["Milena.Connect.Api"] = typeof(Milena.Connect.Api.Connector).Assembly.GetName().Version!.ToString(3),
        ["Microsoft.Extensions.Logging.Abstractions"] = null,
    };

    /// <returns>Each package with the names of its classes, for searches.</returns>
    public static IEnumerable<(PluginPackage Package, string Classes)> List(IEnumerable<Assembly> builtIn) =>
        new PluginCatalog([.. builtIn]).All.GroupBy(plugin => plugin.Type.Assembly).Select(DescribeAssembly);

    private static (PluginPackage Package, string Classes) DescribeAssembly(IGrouping<Assembly, Plugin> group)
    {
        var kinds = group.Select(plugin => KindOf(plugin.Kind)).ToHashSet();
        var package = new PluginPackage(
            group.Key.GetName().Name!,
            group.First().Version,
            group.Key.GetCustomAttribute<AssemblyDescriptionAttribute>()?.Description ?? "",
            [.. PluginPackage.AllKinds.Where(kinds.Contains)],
            SupportLevel.BuiltIn);
        return (package, string.Join(' ', group.SelectMany(plugin => plugin.Names)));
    }

    /// <summary>The name of a kind as it appears in package tags.</summary>
    public static string KindOf(PluginKind kind) => kind switch
    {
        PluginKind.Source => "source",
        PluginKind.Sink => "sink",
        PluginKind.Converter or PluginKind.HeaderConverter => "converter",
        PluginKind.Database => "database",
        _ => "transform",
    };
}
