using Milena.Platform;
using NuGet.Packaging;
using NuGet.Packaging.Core;
using NuGet.Packaging.Signing;

namespace Milena.Connect.Hub;

/// <summary>A plug-in that was installed into a folder of its own.</summary>
public sealed record InstalledPlugin(PluginPackage Package, string Folder);

/// <param name="CopyAsync">Creates the package's file at a path.</param>
internal sealed record PackageCopy(PackageIdentity Identity, Func<string, Task> CopyAsync);

/// <summary>
/// Manages the plug-ins in a root folder. Each package version has its own subfolder, which includes its dependencies.
/// </summary>
/// <param name="root">A folder from <c>plugin.path</c>. It need not exist.</param>
public sealed class PluginInstaller(string root)
{
    private const string ManifestExtension = ".nuspec";

    /// <summary>The prefix of unfinished folders. Workers skip folders whose names start with a dot.</summary>
    private const string StagingPrefix = ".installing-";

    /// <summary>
    /// A file that is held open during an installation. It distinguishes the leftovers of a killed process from a
    /// running installation.
    /// </summary>
    private const string LockFileName = "installing";

    /// <summary>
    /// The installed plug-ins, ordered by name and version. Folders that were not installed from a package are skipped.
    /// </summary>
    public IReadOnlyList<InstalledPlugin> List()
    {
        if (!Directory.Exists(root))
        {
            return [];
        }

        var folders = Directory.EnumerateDirectories(root).Where(folder => !Path.GetFileName(folder).StartsWith('.'));
        var plugins = folders
            .Select(ReadInstalledPlugin)
            .OfType<InstalledPlugin>()
            .OrderBy(plugin => plugin.Package.Id, StringComparer.OrdinalIgnoreCase)
            .ThenBy(plugin => NuGet.Versioning.NuGetVersion.Parse(plugin.Package.Version));
        return [.. plugins];
    }

    /// <summary>Removes one version of a plug-in, or all of them.</summary>
    /// <param name="version">Null for all.</param>
    /// <returns>What was removed.</returns>
    /// <exception cref="HubException">The plug-in is not installed, or a file is in use.</exception>
    public IReadOnlyList<InstalledPlugin> Remove(string id, string? version)
    {
        var installed = List();
        var matches = installed
            .Where(plugin => plugin.Package.Id.Equals(id, StringComparison.OrdinalIgnoreCase))
            .Where(plugin => version is null || plugin.Package.Version == version)
            .ToList();
        if (matches.Count == 0)
        {
            var name = version is null ? id : $"{id} {version}";
            var installedNames = installed.Select(plugin => $"{plugin.Package.Id} {plugin.Package.Version}");
            var hint = installed.Count == 0 ? "Nothing is." : $"There is: {string.Join(", ", installedNames)}";
            throw new HubException($"{name} is not installed in {root}. {hint}");
        }

        foreach (var plugin in matches)
        {
            try
            {
                // Hide the folder with one rename, so that no worker finds it half deleted.
                var hiddenFolder = Path.Combine(root, StagingPrefix + Guid.NewGuid().ToString("N"));
                Directory.Move(plugin.Folder, hiddenFolder);
                Directory.Delete(hiddenFolder, recursive: true);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new HubException(
                    $"{plugin.Folder} cannot be removed: {e.Message.TrimEnd('.')}. On Windows, stop the nodes that use it first.",
                    e);
            }
        }

        return matches;
    }

    /// <summary>Atomically installs a package and its dependencies.</summary>
    /// <param name="findProblem">
    /// Inspects the folder before it gets its final name. Returns why it is not a plug-in, or null.
    /// </param>
    /// <exception cref="HubException">The package is already installed, is refused, or cannot be written.</exception>
    internal async Task<InstalledPlugin> InstallAsync(
        IReadOnlyList<ChosenPackage> packages, Func<string, string?> findProblem, CancellationToken cancellation)
    {
        var identity = packages[0].Identity;
        var target = Path.Combine(
            root, FileNames.AvoidDevice($"{identity.Id}.{identity.Version.ToNormalizedString()}"));
        if (Directory.Exists(target))
        {
            throw new HubException(
                $"{identity.Id} {identity.Version.ToNormalizedString()} is installed already, in {target}. To reinstall it, remove it first: "
                + $"milena connect remove {identity.Id}");
        }

        var copies = packages.Select(package =>
            new PackageCopy(
                package.Identity, file => package.Feed.DownloadAsync(package.Identity, file, cancellation)));
        return await InstallAsync([.. copies], target, findProblem, cancellation);
    }

    /// <param name="packages">The plug-in, followed by its dependencies.</param>
    /// <param name="target">The folder to create below the root.</param>
    internal async Task<InstalledPlugin> InstallAsync(
        IReadOnlyList<PackageCopy> packages,
        string target,
        Func<string, string?> findProblem,
        CancellationToken cancellation)
    {
        var identity = packages[0].Identity;
        var stagingFolder = Path.Combine(root, StagingPrefix + Guid.NewGuid().ToString("N"));
        try
        {
            Directory.CreateDirectory(stagingFolder);
            DeleteLeftovers(except: stagingFolder);
            var lockFile = Path.Combine(stagingFolder, LockFileName);
            await using (new FileStream(lockFile, FileMode.CreateNew, FileAccess.Write, FileShare.None))
            {
                foreach (var package in packages)
                {
                    var file = Path.Combine(stagingFolder, $"{Guid.NewGuid():N}.nupkg");
                    await package.CopyAsync(file);
                    await UnpackPackageAsync(
                        package, file, stagingFolder, withManifest: package == packages[0], cancellation);
                    File.Delete(file);
                }

                if (findProblem(stagingFolder) is { } problem)
                {
                    throw new HubException($"{identity.Id} {identity.Version} is not installed: {problem}.");
                }
            }

            File.Delete(lockFile);
            DiskSync.SyncFolder(stagingFolder);
            Directory.Move(stagingFolder, target);
            return ReadInstalledPlugin(target)
                ?? throw new HubException(
                    $"{target} has lost its description. Remove the folder, and install {identity.Id} again.");
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or InvalidDataException or PackagingException)
        {
            throw new HubException($"{identity.Id} cannot be installed in {root}: {e.Message}", e);
        }
        finally
        {
            if (Directory.Exists(stagingFolder))
            {
                Directory.Delete(stagingFolder, recursive: true);
            }
        }
    }

    private void DeleteLeftovers(string except)
    {
        foreach (var folder in Directory.EnumerateDirectories(root, $"{StagingPrefix}*")
            .Where(folder => folder != except))
        {
            try
            {
                if (File.Exists(Path.Combine(folder, LockFileName)))
                {
                    // Throws while an installation holds the file.
                    using var lockProbe = new FileStream(
                        Path.Combine(folder, LockFileName), FileMode.Open, FileAccess.Write, FileShare.None);
                }

                Directory.Delete(folder, recursive: true);
            }
            catch (IOException)
            {
                // Another process is installing there.
            }
        }
    }

    private static async Task UnpackPackageAsync(
        PackageCopy package, string file, string folder, bool withManifest, CancellationToken cancellation)
    {
        using var reader = new PackageArchiveReader(file);
        var files = reader.GetFiles().ToList();
        if (files.Find(CanEscapeFolder) is { } escapingPath)
        {
            throw new HubException(
                $"{package.Identity} is refused: its file '{escapingPath}' would lie outside of the plug-in's folder.");
        }

        if (await reader.IsSignedAsync(cancellation))
        {
            try
            {
                var signature = await reader.GetPrimarySignatureAsync(cancellation);
                await reader.ValidateIntegrityAsync(signature!.SignatureContent, cancellation);
            }
            catch (SignatureException e)
            {
                throw new HubException($"{package.Identity} is refused: it was changed after it was signed.", e);
            }
        }

        var filesToInstall = MachineFiles.Choose(files).ToList();
        if (withManifest)
        {
            var manifestName = FileNames.AvoidDevice(package.Identity.Id + ManifestExtension);
            filesToInstall.Add(KeyValuePair.Create(manifestName, files.First(IsManifest)));
        }

        var remainingBytes = BoundedStream.MaxPackageBytes;
        foreach (var (name, path) in filesToInstall)
        {
            // If two packages have a file of the same name, the package nearer to the plug-in wins.
            if (!File.Exists(Path.Combine(folder, name)))
            {
                await using var targetFile = File.Create(Path.Combine(folder, name));
                await using var target = new BoundedStream(targetFile, remainingBytes, package.Identity.ToString());
                await using var source = reader.GetStream(path);
                await source.CopyToAsync(target, cancellation);
                // Sync before the rename: a folder with its final name must be complete even after a power loss.
                DiskSync.SyncFile(targetFile);
                remainingBytes -= target.Length;
            }
        }
    }

    private static bool IsManifest(string path) =>
        !path.Contains('/') && path.EndsWith(ManifestExtension, StringComparison.OrdinalIgnoreCase);

    private static bool CanEscapeFolder(string path) =>
        path.Contains('\\', StringComparison.Ordinal)
        || path.Contains(':', StringComparison.Ordinal)
        || path.StartsWith('/')
        || path.Split('/').Contains("..");

    /// <returns>Null for a folder without a package manifest.</returns>
    private static InstalledPlugin? ReadInstalledPlugin(string folder)
    {
        if (Directory.EnumerateFiles(folder, $"*{ManifestExtension}").FirstOrDefault() is not { } file)
        {
            return null;
        }

        var manifest = new NuspecReader(file);
        var id = manifest.GetId();
        var version = manifest.GetVersion().ToNormalizedString();
        // Add the tag: a package that was installed by name need not have it.
        var package =
            PluginPackage.Of(id, version, manifest.GetDescription(), $"{PluginPackage.Tag} {manifest.GetTags()}")!;
        return new InstalledPlugin(
            package.WithPublisherDetails(
                manifest.GetAuthors(), manifest.GetLicenseMetadata()?.License, manifest.GetProjectUrl()),
            folder);
    }
}
