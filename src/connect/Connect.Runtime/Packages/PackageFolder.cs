using System.Text.Json;
using Milena.Client;
using Milena.Http;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>Stores this node's copy of the cluster's package list, and a subfolder for each package.</summary>
/// <remarks>The copy lets a node keep its plug-ins if the list topic is deleted or the signing key changes.</remarks>
internal sealed class PackageFolder(HubOptions options, PackageFiles files)
{
    /// <summary>The catalog skips folders whose names start with a dot.</summary>
    private readonly string _scratchFolder = Path.Combine(options.Folder, ".scratch");

    private readonly string _listFile = Path.Combine(options.Folder, "list.json");

    public string PathOf(SharedPackage package) =>
        Path.Combine(options.Folder, FileNames.AvoidDevice(package.FolderName));

    /// <summary>
    /// Deletes the scratch files that a crash left behind, and reads the local package list. Call this method first.
    /// </summary>
    public IReadOnlyList<SharedPackage> Open()
    {
        if (Directory.Exists(_scratchFolder))
        {
            Directory.Delete(_scratchFolder, recursive: true);
        }

        if (!File.Exists(_listFile))
        {
            return [];
        }

        try
        {
            return JsonSerializer.Deserialize<List<SharedPackage>>(
                File.ReadAllBytes(_listFile), JsonSerializerOptions.Web)!;
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"{_listFile} is damaged. Delete it: the cluster has the list too.", e);
        }
    }

    /// <summary>Runs work in an empty folder, which is deleted afterwards.</summary>
    public async Task<T> WithScratchAsync<T>(Func<string, Task<T>> work)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_scratchFolder, Guid.NewGuid().ToString("N")));
        try
        {
            return await work(folder.FullName);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>Stores the list, and deletes the packages that are not in it.</summary>
    /// <returns>An error for each folder that cannot be removed, such as one that is in use on Windows.</returns>
    public Task<List<string>> KeepOnlyAsync(IReadOnlyList<SharedPackage> packages) => WithScratchAsync(async scratch =>
    {
        var newListFile = Path.Combine(scratch, "list.json");
        await using (var file = File.Create(newListFile))
        {
            await JsonSerializer.SerializeAsync(file, packages, JsonSerializerOptions.Web);
            DiskSync.SyncFile(file);
        }

        File.Move(newListFile, _listFile, overwrite: true);
        DiskSync.SyncFolder(options.Folder);
        var errors = new List<string>();
        foreach (var folder in Directory.GetDirectories(options.Folder)
            .Except([_scratchFolder, .. packages.Select(PathOf)]))
        {
            try
            {
                // Move the folder away atomically, so that the catalog never sees it half deleted.
                Directory.Move(folder, Path.Combine(scratch, Path.GetFileName(folder)));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                errors.Add(e.Message);
            }
        }

        return errors;
    });

    /// <summary>Gets a package from the cluster, and unpacks it.</summary>
    /// <returns>The error message; null on success.</returns>
    public async Task<string?> TryAddAsync(SharedPackage package, CancellationToken cancellation)
    {
        try
        {
            return await WithScratchAsync<string?>(async scratch =>
            {
                var bundle = Path.Combine(scratch, "bundle");
                var unpacked = Path.Combine(scratch, "unpacked");
                await files.DownloadAsync(package.Upload, bundle, cancellation);
                await options.Bundles.UnpackAsync(bundle, unpacked, cancellation);
                DiskSync.SyncFolder(unpacked);
                Directory.Move(unpacked, PathOf(package));
                return null;
            });
        }
        catch (Exception e)
            when (e is ClientException or RejectedException or InvalidDataException or IOException
                or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }
}
