using Newtonsoft.Json.Linq;
using NuGet.Common;
using NuGet.Packaging.Core;
using NuGet.Protocol;
using NuGet.Protocol.Core.Types;

namespace Milena.Connect.Hub;

/// <summary>
/// Finds the hash that a feed has published for a package. Feeds such as nuget.org keep it in their catalog.
/// </summary>
internal static class CatalogHash
{
    /// <returns>SHA-512; null where the feed has none.</returns>
    public static async Task<byte[]?> FindAsync(
        SourceRepository feed, PackageIdentity package, SourceCacheContext cache, CancellationToken cancellation)
    {
        var registrations = await feed.GetResourceAsync<RegistrationResourceV3>(cancellation);
        if (registrations is null)
        {
            return null;
        }

        var entry = await registrations.GetPackageMetadata(package, cache, NullLogger.Instance, cancellation);
        if (entry is null)
        {
            return null;
        }

        if (ReadSha512(entry) is { } hash)
        {
            return hash;
        }

        // The feed's index has no hash: read the package's catalog document.
        if (!Uri.TryCreate((string?)entry["@id"], UriKind.Absolute, out var leaf))
        {
            return null;
        }

        var isTrusted = leaf.Scheme == Uri.UriSchemeHttps || leaf.Authority == feed.PackageSource.SourceUri.Authority;
        if (!isTrusted)
        {
            return null;
        }

        var http = (await feed.GetResourceAsync<HttpSourceResource>(cancellation))!.HttpSource;
        var request = new HttpSourceRequest(leaf, NullLogger.Instance) { IgnoreNotFounds = true };
        var catalogEntry = await http.GetJObjectAsync(request, NullLogger.Instance, cancellation);
        return catalogEntry is null ? null : ReadSha512(catalogEntry);
    }

    private static byte[]? ReadSha512(JObject entry)
    {
        if ((string?)entry["packageHash"] is not { } hash)
        {
            return null;
        }

        var isSha512 = "SHA512".Equals((string?)entry["packageHashAlgorithm"], StringComparison.OrdinalIgnoreCase);
        return isSha512 ? Convert.FromBase64String(hash) : null;
    }
}
