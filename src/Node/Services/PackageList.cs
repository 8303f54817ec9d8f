using Milena.Cli.Plugins;
using Milena.Connect.Hub;
using Milena.Connect.Runtime;

namespace Milena.Node.Services;

/// <summary>The packages with plug-ins that a node has or could have, as <c>milena connect search</c> lists them.</summary>
/// <param name="pluginPath">Folders with installed plug-ins.</param>
internal sealed class PackageList(IReadOnlyList<string> pluginPath)
{
    /// <param name="withFeeds">Whether the NuGet feeds that this machine is configured with are asked too.</param>
    public async Task<ConnectorPackages> FindAsync(bool withFeeds, CancellationToken cancellation)
    {
        var here = BuiltInPackages.List(BuiltInConnectors.Load()).Select(one => Of(one.Package, PackageState.BuiltIn))
            .Concat(pluginPath.SelectMany(path => new PluginInstaller(path).List()).Select(one => Of(one.Package, PackageState.Installed))).ToList();
        if (!withFeeds)
        {
            return new ConnectorPackages(here, []);
        }

        try
        {
            using var hub = new PluginHub([]);
            var (packages, problems) = await hub.FindAsync(cancellation);
            var known = here.Select(one => (one.Id.ToUpperInvariant(), one.Version)).ToHashSet();
            return new ConnectorPackages(
                [
                    .. here,
                    .. packages.Where(one => !known.Contains((one.Id.ToUpperInvariant(), one.Version))).Select(one => Of(one, PackageState.Available))
                ],
                [.. problems.Select(problem => problem.Message)]);
        }
        catch (HubException e)
        {
            return new ConnectorPackages(here, [e.Message]);
        }
    }

    private static ConnectorPackage Of(PluginPackage package, PackageState state) =>
        new(package.Id, package.Version, package.Description, package.Kinds, state);
}
