using System.IO.Compression;
using NuGet.Packaging.Core;
using NuGet.Versioning;

namespace Milena.Connect.Hub;

/// <summary>
/// One file with a package and all packages that it needs, from which any machine can install it without a feed.
/// </summary>
/// <remarks>
/// A zip file of unmodified NuGet packages, in entries named <c>ID/VERSION</c>. The plug-in is the first entry.
/// </remarks>
public static class PackageBundle
{
    /// <summary>A fixed timestamp, so that the same packages always give the same bytes.</summary>
    private static readonly DateTimeOffset EntryTimestamp = new(2000, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>Atomically creates a plug-in's folder with the files that this machine needs.</summary>
    /// <param name="findProblem">Inspects the files. Returns why they are not a plug-in, or null.</param>
    /// <exception cref="HubException">The package is refused, or cannot be written.</exception>
    public static async Task<InstalledPlugin> UnpackAsync(
        string bundle, string folder, Func<string, string?> findProblem, CancellationToken cancellation = default)
    {
        await using var zip = await ZipFile.OpenReadAsync(bundle, cancellation);
        var packages = zip.Entries.Select(entry => new PackageCopy(
            new PackageIdentity(entry.FullName.Split('/')[0], NuGetVersion.Parse(entry.Name)),
            file => entry.ExtractToFileAsync(file, cancellation)));
        return await new PluginInstaller(Path.GetDirectoryName(folder)!)
            .InstallAsync([.. packages], folder, findProblem, cancellation);
    }

    /// <exception cref="HubException">A download fails, or the packages exceed the total size limit.</exception>
    internal static async Task WriteAsync(
        IReadOnlyList<ChosenPackage> packages, string bundle, CancellationToken cancellation)
    {
        var download = $"{bundle}.nupkg";
        var size = 0L;
        await using var zip = await ZipFile.OpenAsync(bundle, ZipArchiveMode.Create, cancellation);
        foreach (var package in packages)
        {
            await package.Feed.DownloadAsync(package.Identity, download, cancellation);
            await using var source = new FileStream(
                download, FileMode.Open, FileAccess.Read, FileShare.None, bufferSize: 4096, FileOptions.DeleteOnClose);
            size += source.Length;
            if (size > BoundedStream.MaxPackageBytes)
            {
                throw new HubException(
                    $"{packages[0].Identity} is refused: its packages have more than {BoundedStream.MaxPackageBytes >> 20} MiB.");
            }

            var entry = zip.CreateEntry(
                $"{package.Identity.Id}/{package.Identity.Version.ToNormalizedString()}",
                CompressionLevel.NoCompression);
            entry.LastWriteTime = EntryTimestamp;
            await using var target = await entry.OpenAsync(cancellation);
            await source.CopyToAsync(target, cancellation);
        }
    }
}
