using NuGet.Configuration;
using NuGet.Packaging;

namespace Milena.Connect.Hub;

/// <summary>Finds packages with plug-ins in NuGet feeds and folders, and installs them.</summary>
public sealed class PluginHub : IDisposable
{
    private readonly List<PackageFeed> _feeds;

    /// <param name="sources">
    /// Addresses of feeds, and folders. Those that NuGet is configured with are asked after them: a plug-in may need packages from there.
    /// </param>
    /// <exception cref="HubException">A folder does not exist, or NuGet's configuration cannot be read.</exception>
    public PluginHub(IReadOnlyList<string> sources)
        : this(sources, LoadConfigured())
    {
    }

    internal PluginHub(IReadOnlyList<string> sources, IReadOnlyList<PackageSource> configured)
    {
        var given = sources.Select(SourceOf).ToList();
        _feeds = [.. given.Concat(configured).DistinctBy(one => one.Source).Select(one => new PackageFeed(one))];
        GivenCount = given.Count;
    }

    /// <summary>
    /// The number of explicitly given feeds. If there are any, plug-ins come only from them, and the other feeds supply dependencies.
    /// </summary>
    private int GivenCount { get; }

    /// <summary>Finds the packages that have the tag <see cref="PluginPackage.Tag"/>.</summary>
    /// <returns>What was found, and the problems of feeds that could not be asked.</returns>
    public async Task<(IReadOnlyList<PluginPackage> Packages, IReadOnlyList<FeedException> Problems)> FindAsync(
        CancellationToken cancellation = default)
    {
        var (packages, problems) = (new List<PluginPackage>(), new List<FeedException>());
        foreach (var feed in GivenCount > 0 ? _feeds.Take(GivenCount) : _feeds)
        {
            try
            {
                packages.AddRange(await feed.FindPluginsAsync(cancellation));
            }
            catch (FeedException e)
            {
                problems.Add(e);
            }
        }

        return (packages, problems);
    }

    /// <summary>Installs a package with all that it needs, or nothing.</summary>
    /// <param name="version">Null for the newest.</param>
    /// <param name="provided">Packages that the host gives to plug-ins, with their versions; null for any version. They are not installed.</param>
    /// <param name="findProblem">Inspects the installed files before workers see them. Returns why they are not a plug-in, or null.</param>
    /// <exception cref="HubException">There is no such package, it is refused, or it cannot be written.</exception>
    public async Task<InstalledPlugin> InstallAsync(
        string id, string? version, PluginInstaller into, IReadOnlyDictionary<string, string?> provided, Func<string, string?> findProblem,
        CancellationToken cancellation = default)
    {
        if (!PackageIdValidator.IsValidPackageId(id))
        {
            throw new HubException($"'{id}' is no name of a package. Try: milena connect search");
        }

        var packages = await new PackageGraph(_feeds, GivenCount > 0 ? GivenCount : _feeds.Count, provided).ResolveAsync(id, version, cancellation);
        return await into.InstallAsync(packages, findProblem, cancellation);
    }

    public void Dispose() => _feeds.ForEach(feed => feed.Dispose());

    private static List<PackageSource> LoadConfigured()
    {
        try
        {
            return
            [
                .. PackageSourceProvider.LoadPackageSources(Settings.LoadDefaultSettings(Directory.GetCurrentDirectory())).Where(one => one.IsEnabled)
            ];
        }
        catch (NuGetConfigurationException e)
        {
            throw new HubException($"NuGet's configuration cannot be read: {e.Message}", e);
        }
    }

    private static PackageSource SourceOf(string source) =>
        Uri.TryCreate(source, UriKind.Absolute, out var address) && !address.IsFile ? new PackageSource(source) { AllowInsecureConnections = true }
        : Directory.Exists(source) ? new PackageSource(Path.GetFullPath(source))
        : throw new HubException($"The source '{source}' is no address of a feed, and no folder that exists.");
}
