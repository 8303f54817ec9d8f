using System.Security.Cryptography;
using Newtonsoft.Json;
using NuGet.Common;
using NuGet.Configuration;
using NuGet.Packaging.Core;
using NuGet.Protocol;
using NuGet.Protocol.Core.Types;
using NuGet.Versioning;

namespace Milena.Connect.Hub;

/// <summary>A NuGet feed, or a folder with packages.</summary>
internal sealed class PackageFeed(PackageSource source) : IDisposable
{
    private const int PageSize = 100;

    /// <summary>The limit of a search. A feed with more connectors must be searched by keyword.</summary>
    private const int MaxSearchResults = 2000;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    private readonly SourceRepository _repository = new(source, Repository.Provider.GetCoreV3());

    /// <summary>Disables caching, because a package may have been published a minute ago.</summary>
    private readonly SourceCacheContext _cache = new() { NoCache = true, DirectDownload = true };

    public string Name => source.Source;

    /// <summary>Finds the newest version of each package tagged with <see cref="PluginPackage.Tag"/>.</summary>
    /// <exception cref="FeedException">The feed does not respond.</exception>
    public Task<List<PluginPackage>> FindPluginsAsync(CancellationToken cancellation) =>
        RequestAsync<PackageSearchResource, List<PluginPackage>>(WaitTimeout, cancellation, SearchPluginsAsync);

    /// <returns>Empty where the feed does not have the package.</returns>
    /// <exception cref="FeedException">The feed does not respond.</exception>
    public Task<List<NuGetVersion>> ListVersionsAsync(string id, CancellationToken cancellation) =>
        RequestAsync<FindPackageByIdResource, List<NuGetVersion>>(
            WaitTimeout, cancellation, async (packages, cancellationToken) =>
            {
                var versions = await packages.GetAllVersionsAsync(id, _cache, NullLogger.Instance, cancellationToken)
                    ?? [];
                return [.. versions.Distinct().Order()];
            });

    /// <exception cref="FeedException">The feed does not respond.</exception>
    public Task<FindPackageByIdDependencyInfo> GetDependenciesAsync(
        PackageIdentity package, CancellationToken cancellation) =>
        RequestAsync<FindPackageByIdResource, FindPackageByIdDependencyInfo>(
            WaitTimeout, cancellation, async (packages, cancellationToken) =>
                await packages.GetDependencyInfoAsync(
                    package.Id, package.Version, _cache, NullLogger.Instance, cancellationToken)
                    ?? throw new FeedException($"{Name} lists {package}, and does not have it."));

    /// <summary>Copies a package into a file, and compares it with the hash that the feed has for it.</summary>
    /// <exception cref="HubException">
    /// The feed does not respond, or the package is not the one that was published.
    /// </exception>
    public async Task DownloadAsync(PackageIdentity package, string file, CancellationToken cancellation)
    {
        await RequestAsync<FindPackageByIdResource, bool>(
            Timeout.InfiniteTimeSpan, cancellation, async (packages, cancellationToken) =>
            {
                await using var stream =
                    new BoundedStream(File.Create(file), BoundedStream.MaxPackageBytes, package.ToString());
                if (!await packages.CopyNupkgToStreamAsync(
                    package.Id, package.Version, stream, _cache, NullLogger.Instance, cancellationToken))
                {
                    throw new FeedException($"{Name} lists {package}, and does not give it.");
                }

                return true;
            });
        if (await FindHashAsync(package, cancellation) is { } expected)
        {
            await using var stream = File.OpenRead(file);
            var actual = await SHA512.HashDataAsync(stream, cancellation);
            if (!expected.SequenceEqual(actual))
            {
                throw new HubException(
                    $"{package} from {Name} does not have the hash that was published for it, and is not installed. Try again later, "
                    + "or another feed.");
            }
        }
    }

    public void Dispose() => _cache.Dispose();

    private static async Task<List<PluginPackage>> SearchPluginsAsync(
        PackageSearchResource search, CancellationToken cancellation)
    {
        var plugins = new List<PluginPackage>();
        for (var skip = 0; skip < MaxSearchResults; skip += PageSize)
        {
            var filter = new SearchFilter(includePrerelease: true);
            var results = await search.SearchAsync(
                PluginPackage.Tag, filter, skip, PageSize, NullLogger.Instance, cancellation);
            var page = results.ToList();
            plugins.AddRange(page.Select(ToPluginPackage).OfType<PluginPackage>());
            if (page.Count < PageSize)
            {
                break;
            }
        }

        // A folder feed returns every version; keep the newest.
        var newestVersions = plugins
            .GroupBy(package => package.Id, StringComparer.OrdinalIgnoreCase)
            .Select(versions => versions.MaxBy(package => NuGetVersion.Parse(package.Version))!);
        return [.. newestVersions];
    }

    /// <returns>Null for a package without the tag of plug-ins.</returns>
    private static PluginPackage? ToPluginPackage(IPackageSearchMetadata metadata)
    {
        var version = metadata.Identity.Version.ToNormalizedString();
        var package = PluginPackage.Of(metadata.Identity.Id, version, metadata.Description, metadata.Tags);
        return package?.WithPublisherDetails(
            metadata.Authors, metadata.LicenseMetadata?.License, metadata.ProjectUrl?.OriginalString);
    }

    /// <returns>SHA-512; null where the feed has none.</returns>
    private async Task<byte[]?> FindHashAsync(PackageIdentity package, CancellationToken cancellation)
    {
        if (source.IsLocal)
        {
            // Folders that NuGet has filled keep the hash beside each package.
            var id = package.Id.ToLowerInvariant();
            var version = package.Version.ToNormalizedString().ToLowerInvariant();
            var file = Path.Combine(source.Source, id, version, $"{id}.{version}.nupkg.sha512");
            if (!File.Exists(file))
            {
                return null;
            }

            var base64 = await File.ReadAllTextAsync(file, cancellation);
            return Convert.FromBase64String(base64.Trim());
        }

        return await RunWithTimeoutAsync(WaitTimeout, cancellation,
            cancellationToken => CatalogHash.FindAsync(_repository, package, _cache, cancellationToken));
    }

    private Task<TResult> RequestAsync<TResource, TResult>(
        TimeSpan timeout, CancellationToken cancellation, Func<TResource, CancellationToken, Task<TResult>> request)
        where TResource : class, INuGetResource
    {
        return RunWithTimeoutAsync(timeout, cancellation, async cancellationToken =>
        {
            var resource = await _repository.GetResourceAsync<TResource>(cancellationToken)
                ?? throw new FeedException($"{Name} is no NuGet feed, or one that cannot be searched.");
            return await request(resource, cancellationToken);
        });
    }

    /// <summary>Runs a request, and reports its timeout or failure as a <see cref="FeedException"/>.</summary>
    /// <param name="timeout">The timeout for the whole response.</param>
    private async Task<T> RunWithTimeoutAsync<T>(
        TimeSpan timeout, CancellationToken cancellation, Func<CancellationToken, Task<T>> request)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(timeout);
        try
        {
            return await request(limit.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new FeedException(
                $"{Name} does not respond within {timeout.TotalSeconds:0} s. Check the network, or use another feed or a folder.");
        }
        catch (Exception e)
            when (e is NuGetProtocolException or HttpRequestException or IOException or UnauthorizedAccessException
                or InvalidDataException
                or FormatException or JsonException)
        {
            var cause = e;
            while (cause.InnerException is { } inner)
            {
                cause = inner;
            }

            throw new FeedException(
                $"{Name} cannot be used: {cause.Message.TrimEnd('.')}. Check the network, or use another feed or a folder.",
                e);
        }
    }
}
