using System.Reflection;
using Microsoft.AspNetCore.Http;
using Milena.Connect.Hub;
using Milena.Connect.Runtime;
using Milena.Http;

namespace Milena.Connect.Modules;

/// <summary>Adapts Connect.Hub for the worker: lists, downloads and unpacks a node's plug-in packages.</summary>
/// <param name="pluginPath">Folders with installed plug-ins.</param>
/// <param name="feeds">
/// The feeds that the operator configured. If empty, searches use NuGet's configured feeds, and installing is disabled.
/// </param>
internal sealed class NodePackages(
    IEnumerable<Assembly> builtIn, IReadOnlyList<string> pluginPath, IReadOnlyList<string> feeds) : IPackageBundles
{
    private readonly Lazy<List<ConnectorPackage>> _builtIn =
        new(() =>
        [
            .. BuiltInPackages.List(builtIn).Select(entry => ToConnectorPackage(entry.Package, PackageState.BuiltIn)),
        ]);

    public bool HasFeeds => feeds.Count > 0;

    /// <param name="withFeeds">Whether the feeds are asked too.</param>
    public async Task<ConnectorPackages> FindAsync(bool withFeeds, CancellationToken cancellation)
    {
        var installed = pluginPath.SelectMany(path => new PluginInstaller(path).List())
            .Select(
                plugin => ToConnectorPackage(plugin.Package, PackageState.Installed) with { Folder = plugin.Folder });
        List<ConnectorPackage> localPackages = [.. _builtIn.Value, .. installed];
        if (!withFeeds)
        {
            return new ConnectorPackages(localPackages, []);
        }

        try
        {
            using var hub = HasFeeds ? PluginHub.Only(feeds) : new PluginHub([]);
            var (packages, problems) = await hub.FindAsync(cancellation);
            // An installation takes a package from the first feed that has it.
            var feedPackages = packages.DistinctBy(package => package.Id, StringComparer.OrdinalIgnoreCase)
                .Select(package => ToConnectorPackage(package, PackageState.Available));
            return new ConnectorPackages(
                [.. localPackages, .. feedPackages], [.. problems.Select(problem => problem.Message)]);
        }
        catch (HubException e)
        {
            return new ConnectorPackages(localPackages, [e.Message]);
        }
    }

    public async Task DownloadAsync(string id, string? version, string bundle, CancellationToken cancellation)
    {
        if (!HasFeeds)
        {
            throw new RejectedException(
                StatusCodes.Status409Conflict,
                $"This node has no {HubSettings.FeedsKey}. Install through a node that has.");
        }

        try
        {
            using var hub = PluginHub.Only(feeds);
            await hub.DownloadAsync(id, version, BuiltInPackages.Provided, bundle, cancellation);
        }
        catch (HubException e)
        {
            throw ToHttpError(e);
        }
    }

    public async Task<ConnectorPackage> UnpackAsync(string bundle, string folder, CancellationToken cancellation)
    {
        try
        {
            var plugin = await PackageBundle.UnpackAsync(bundle, folder, PluginFolder.FindProblem, cancellation);
            return ToConnectorPackage(plugin.Package, PackageState.Installed);
        }
        catch (HubException e)
        {
            throw ToHttpError(e);
        }
    }

    private static RejectedException ToHttpError(HubException error)
    {
        var status = error is FeedException ? StatusCodes.Status502BadGateway : StatusCodes.Status400BadRequest;
        return new RejectedException(status, error.Message, error);
    }

    private static ConnectorPackage ToConnectorPackage(PluginPackage package, PackageState state) =>
        new(package.Id, package.Version, package.Description, package.Kinds, state)
        {
            IsOfMilena = package.Support == SupportLevel.BuiltIn,
            Authors = package.Authors,
            License = package.License,
            ProjectUrl = package.ProjectUrl,
        };
}
