using Milena.Platform;
using Milena.Storage;

namespace Milena.Tier;

/// <summary>A store in a folder, such as a mounted share. All brokers of a cluster must see the same folder.</summary>
/// <remarks>The root folder is never created, because an unmounted share would then look like an empty store.</remarks>
public sealed class FolderTierStore(string root) : ITierStore
{
    private const string PartialUploadSuffix = ".part";

    private readonly string _root = Path.GetFullPath(root);

    public async Task PutAsync(string name, Stream content, CancellationToken cancellation)
    {
        ThrowIfRootIsMissing();
        var path = GetObjectPath(name);
        var folder = Path.GetDirectoryName(path)!;
        Directory.CreateDirectory(folder);
        var partialPath = $"{path}.{Guid.NewGuid():N}{PartialUploadSuffix}";
        try
        {
            await using (var file =
                new FileStream(partialPath, FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0))
            {
                await content.CopyToAsync(file, cancellation).ConfigureAwait(false);
                DiskSync.SyncFile(file);
            }

            File.Move(partialPath, path, overwrite: true);
        }
        catch
        {
            File.Delete(partialPath);
            throw;
        }

        SyncFolderAndParents(folder);
    }

    public async Task<int> ReadAsync(
        string name, long position, Memory<byte> destination, CancellationToken cancellation)
    {
        await using var file = OpenObject(name);
        file.Position = position;
        return await file.ReadAtLeastAsync(destination, destination.Length, throwOnEndOfStream: false, cancellation)
            .ConfigureAwait(false);
    }

    public Task<IReadOnlyList<StoredObject>> ListAsync(string prefix, CancellationToken cancellation) =>
        Task.Run(() => ListObjects(prefix), cancellation);

    public Task DeleteAsync(string name, CancellationToken cancellation) =>
        Task.Run(() => DeleteObject(name), cancellation);

    public void Dispose()
    {
    }

    // Sync the parents too, because a new folder's name is stored in its parent. A drive or share root has no parent.
    private void SyncFolderAndParents(string? folder)
    {
        while (folder is not null && folder.Length >= _root.Length)
        {
            PhysicalDisk.Instance.SyncFolder(folder);
            folder = Path.GetDirectoryName(folder);
        }
    }

    private IReadOnlyList<StoredObject> ListObjects(string prefix)
    {
        ThrowIfRootIsMissing();
        try
        {
            var files = new DirectoryInfo(GetObjectPath(prefix)).EnumerateFiles("*", SearchOption.AllDirectories);
            return [.. files.Select(ToStoredObject)];
        }
        catch (DirectoryNotFoundException)
        {
            // Nothing is stored under this prefix yet. Directory.Exists is not used, because it also returns false for
            // a folder that is temporarily unreadable.
            ThrowIfRootIsMissing();
            return [];
        }
    }

    private StoredObject ToStoredObject(FileInfo file)
    {
        var name = Path.GetRelativePath(_root, file.FullName).Replace('\\', '/');
        return new StoredObject(name, file.Length, file.LastWriteTimeUtc);
    }

    private void DeleteObject(string name)
    {
        var path = GetObjectPath(name);
        var folder = Path.GetDirectoryName(path)!;
        try
        {
            File.Delete(path);
        }
        catch (DirectoryNotFoundException)
        {
            ThrowIfRootIsMissing();
            return;
        }

        DeleteEmptyFolderAndParents(folder);
    }

    private void DeleteEmptyFolderAndParents(string folder)
    {
        try
        {
            while (folder.Length > _root.Length && !Directory.EnumerateFileSystemEntries(folder).Any())
            {
                Directory.Delete(folder);
                folder = Path.GetDirectoryName(folder)!;
            }
        }
        catch (DirectoryNotFoundException)
        {
            // The folder's last two objects were deleted concurrently, and the other request removes the empty folders.
            ThrowIfRootIsMissing();
        }
    }

    private FileStream OpenObject(string name)
    {
        try
        {
            return new FileStream(
                GetObjectPath(name),
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete,
                bufferSize: 0);
        }
        catch (DirectoryNotFoundException e)
        {
            ThrowIfRootIsMissing();
            throw new FileNotFoundException($"There is no object {name} in {_root}.", e);
        }
    }

    private void ThrowIfRootIsMissing()
    {
        if (!Directory.Exists(_root))
        {
            throw new DirectoryNotFoundException($"There is no folder {_root}.");
        }
    }

    private string GetObjectPath(string name) => Path.Combine(_root, name);
}
