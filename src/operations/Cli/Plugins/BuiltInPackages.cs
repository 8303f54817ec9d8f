using System.Reflection;
using Milena.Connect.Hub;
using Milena.Connect.Runtime;

namespace Milena.Cli.Plugins;

/// <summary>The plug-ins of the program itself, as the packages that they are.</summary>
internal static class BuiltInPackages
{
    /// <returns>With the names of their classes, for searches.</returns>
    public static IEnumerable<(PluginPackage Package, string Classes)> List(IEnumerable<Assembly> builtIn) =>
        new PluginCatalog([.. builtIn]).All.GroupBy(plugin => plugin.Type.Assembly).Select(PackageOf);

    private static (PluginPackage Package, string Classes) PackageOf(IGrouping<Assembly, Plugin> group)
    {
        var kinds = group.Select(plugin => KindOf(plugin.Kind)).ToHashSet();
        var package = new PluginPackage(
            group.Key.GetName().Name!, group.First().Version, group.Key.GetCustomAttribute<AssemblyDescriptionAttribute>()?.Description ?? "", [.. PluginPackage.AllKinds.Where(kinds.Contains)], SupportLevel.BuiltIn);
        return (package, string.Join(' ', group.SelectMany(plugin => plugin.Names)));
    }

    /// <summary>As packages say it in their tags.</summary>
    public static string KindOf(PluginKind kind) => kind switch
    {
        PluginKind.Source => "source",
        PluginKind.Sink => "sink",
        PluginKind.Converter or PluginKind.HeaderConverter => "converter",
        _ => "transform",
    };
}
