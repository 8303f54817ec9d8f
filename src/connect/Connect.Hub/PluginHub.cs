using NuGet.Configuration;
using NuGet.Packaging;

namespace Milena.Connect.Hub;

/// <summary>Finds packages with plug-ins in NuGet feeds and folders, and installs them.</summary>
public sealed class PluginHub : IDisposable
{
    private readonly List<PackageFeed> _feeds;

    /// <param name="sources">
    /// Feed URLs and folders. The sources in NuGet's configuration are queried after these, because a plug-in's
    /// dependencies may come from there.
    /// </param>
    /// <exception cref="HubException">A folder does not exist, or NuGet's configuration cannot be read.</exception>
    public PluginHub(IReadOnlyList<string> sources)
        : this(sources, LoadConfiguredSources())
    {
    }

    internal PluginHub(IReadOnlyList<string> sources, IReadOnlyList<PackageSource> configured)
    {
        var explicitSources = sources.Select(ParseSource).ToList();
        _feeds =
        [
            .. explicitSources.Concat(configured)
                .DistinctBy(source => source.Source)
                .Select(source => new PackageFeed(source)),
        ];
        PluginFeedCount = explicitSources.Count > 0 ? explicitSources.Count : _feeds.Count;
    }

    /// <summary>
    /// How many of the first feeds are searched for plug-ins. If feeds are given explicitly, plug-ins come only from
    /// them, and the other feeds supply dependencies.
    /// </summary>
    private int PluginFeedCount { get; }

    /// <summary>Creates a hub that uses only the given sources, even for dependencies.</summary>
    /// <exception cref="HubException">A folder does not exist.</exception>
    public static PluginHub Only(IReadOnlyList<string> sources) => new(sources, []);

    /// <summary>Finds the packages that have the tag <see cref="PluginPackage.Tag"/>.</summary>
    /// <returns>What was found, and the problems of feeds that could not be asked.</returns>
    public async Task<(IReadOnlyList<PluginPackage> Packages, IReadOnlyList<FeedException> Problems)> FindAsync(
        CancellationToken cancellation = default)
    {
        var packages = new List<PluginPackage>();
        var problems = new List<FeedException>();
        foreach (var feed in _feeds.Take(PluginFeedCount))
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

    /// <summary>Atomically installs a package and its dependencies.</summary>
    /// <param name="version">Null for the newest.</param>
    /// <param name="provided">
    /// Packages that the host gives to plug-ins, with their versions; null for any version. They are not installed.
    /// </param>
    /// <param name="findProblem">
    /// Inspects the installed files before workers see them. Returns why they are not a plug-in, or null.
    /// </param>
    /// <exception cref="HubException">There is no such package, it is refused, or it cannot be written.</exception>
    public async Task<InstalledPlugin> InstallAsync(
        string id,
        string? version,
        PluginInstaller into,
        IReadOnlyDictionary<string, string?> provided,
        Func<string, string?> findProblem,
        CancellationToken cancellation = default)
    {
        var packages = await ResolvePackagesAsync(id, version, provided, cancellation);
        return await into.InstallAsync(packages, findProblem, cancellation);
    }

    /// <summary>Downloads a package with all that it needs into a <see cref="PackageBundle"/>.</summary>
    /// <param name="version">Null for the newest.</param>
    /// <param name="provided">As in <see cref="InstallAsync"/>.</param>
    /// <param name="bundle">The file to create. After an error, the caller deletes its folder.</param>
    /// <exception cref="HubException">There is no such package, or it is refused.</exception>
    public async Task DownloadAsync(
        string id,
        string? version,
        IReadOnlyDictionary<string, string?> provided,
        string bundle,
        CancellationToken cancellation = default)
    {
        var packages = await ResolvePackagesAsync(id, version, provided, cancellation);
        await PackageBundle.WriteAsync(packages, bundle, cancellation);
    }

    public void Dispose() => _feeds.ForEach(feed => feed.Dispose());

    private async Task<IReadOnlyList<ChosenPackage>> ResolvePackagesAsync(
        string id, string? version, IReadOnlyDictionary<string, string?> provided, CancellationToken cancellation)
    {
        if (!PackageIdValidator.IsValidPackageId(id))
        {
            throw new HubException($"'{id}' is no name of a package. Try: milena connect search");
        }

        var packages =
            await new PackageGraph(_feeds, PluginFeedCount, provided).ResolveAsync(id, version, cancellation);

        // The id in the package's manifest becomes a folder name, so it must be the id that was validated.
        if (!packages[0].Identity.Id.Equals(id, StringComparison.OrdinalIgnoreCase))
        {
            throw new HubException($"{id} is refused: {packages[0].Feed.Name} gives a package of another name for it.");
        }

        return packages;
    }

    private static List<PackageSource> LoadConfiguredSources()
    {
        try
        {
            var settings = NuGet.Configuration.Settings.LoadDefaultSettings(Directory.GetCurrentDirectory());
            return [.. PackageSourceProvider.LoadPackageSources(settings).Where(source => source.IsEnabled)];
        }
        catch (NuGetConfigurationException e)
        {
            throw new HubException($"NuGet's configuration cannot be read: {e.Message}", e);
        }
    }

    private static PackageSource ParseSource(string source)
    {
        if (Uri.TryCreate(source, UriKind.Absolute, out var address) && !address.IsFile)
        {
            return CreateFeedSource(address);
        }

        if (!Directory.Exists(source))
        {
            throw new HubException($"The source '{source}' is no address of a feed, and no folder that exists.");
        }

        return new PackageSource(Path.GetFullPath(source));
    }

    /// <summary>Moves the user and password from the URL into credentials, because messages show the URL.</summary>
    private static PackageSource CreateFeedSource(Uri address)
    {
        var url = address.OriginalString;
        if (address.UserInfo.Length > 0)
        {
            url = new UriBuilder(address) { UserName = "", Password = "" }.Uri.AbsoluteUri;
        }

        var source = new PackageSource(url) { AllowInsecureConnections = true };
        var userInfo = address.UserInfo.Split(':', 2);
        if (userInfo[0].Length > 0)
        {
            var user = Uri.UnescapeDataString(userInfo[0]);
            var password = userInfo.Length > 1 ? Uri.UnescapeDataString(userInfo[1]) : "";
            source.Credentials = new PackageSourceCredential(url, user, password, isPasswordClearText: true, "basic");
        }

        return source;
    }
}
