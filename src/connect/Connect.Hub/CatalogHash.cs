using Newtonsoft.Json.Linq;
using NuGet.Common;
using NuGet.Packaging.Core;
using NuGet.Protocol;
using NuGet.Protocol.Core.Types;

namespace Milena.Connect.Hub;

/// <summary>Finds the hash that a feed has published for a package. Feeds such as nuget.org keep it in their catalog.</summary>
internal static class CatalogHash
{
    /// <returns>SHA-512; null where the feed has none.</returns>
    public static async Task<byte[]?> FindAsync(
        SourceRepository feed, PackageIdentity package, SourceCacheContext cache, CancellationToken cancellation)
    {
        if (await feed.GetResourceAsync<RegistrationResourceV3>(cancellation) is not { } registrations
            || await registrations.GetPackageMetadata(package, cache, NullLogger.Instance, cancellation) is not { } entry)
        {
            return null;
        }

        if (HashIn(entry) is { } hash)
        {
            return hash;
        }

        // The feed's index has no hash: read the package's catalog document.
        if (!Uri.TryCreate((string?)entry["@id"], UriKind.Absolute, out var leaf)
            || (leaf.Scheme != Uri.UriSchemeHttps && leaf.Authority != feed.PackageSource.SourceUri.Authority))
        {
            return null;
        }

        var http = (await feed.GetResourceAsync<HttpSourceResource>(cancellation))!.HttpSource;
        var request = new HttpSourceRequest(leaf, NullLogger.Instance) { IgnoreNotFounds = true };
        return await http.GetJObjectAsync(request, NullLogger.Instance, cancellation) is { } published ? HashIn(published) : null;
    }

    private static byte[]? HashIn(JObject entry) =>
        (string?)entry["packageHash"] is { } hash && "SHA512".Equals((string?)entry["packageHashAlgorithm"], StringComparison.OrdinalIgnoreCase)
            ? Convert.FromBase64String(hash)
            : null;
}
