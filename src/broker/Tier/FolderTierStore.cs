using Milena.Model;
using Milena.Storage;

namespace Milena.Tier;

/// <summary>A store in a folder, such as a mounted share. All brokers of a cluster must see the same folder.</summary>
/// <remarks>The root folder is never created, because an unmounted share would then look like an empty store.</remarks>
public sealed class FolderTierStore(string root) : ITierStore
{
    private const string Unfinished = ".part";

    private readonly string _root = Path.GetFullPath(root);

    public async Task PutAsync(string name, Stream content, CancellationToken cancellation)
    {
        CheckRoot();
        var path = PathOf(name);
        var folder = Path.GetDirectoryName(path)!;
        Directory.CreateDirectory(folder);
        var unfinished = $"{path}.{Guid.NewGuid():N}{Unfinished}";
        try
        {
            await using (var file = new FileStream(unfinished, FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0))
            {
                await content.CopyToAsync(file, cancellation).ConfigureAwait(false);
                DiskSync.SyncFile(file);
            }

            File.Move(unfinished, path, overwrite: true);
        }
        catch
        {
            File.Delete(unfinished);
            throw;
        }

        // Sync the parent folders too, because a new folder's name is stored in its parent. The root of a drive or share has none.
        for (var at = folder; at is not null && at.Length >= _root.Length; at = Path.GetDirectoryName(at))
        {
            PhysicalDisk.Instance.SyncFolder(at);
        }
    }

    public async Task<int> ReadAsync(string name, long position, Memory<byte> destination, CancellationToken cancellation)
    {
        await using var file = Open(name);
        file.Position = position;
        return await file.ReadAtLeastAsync(destination, destination.Length, throwOnEndOfStream: false, cancellation).ConfigureAwait(false);
    }

    public Task<IReadOnlyList<StoredObject>> ListAsync(string prefix, CancellationToken cancellation) => Task.Run<IReadOnlyList<StoredObject>>(
        () =>
        {
            CheckRoot();
            try
            {
                return
                [
                    .. new DirectoryInfo(PathOf(prefix)).EnumerateFiles("*", SearchOption.AllDirectories)
                        .Select(file => new StoredObject(Path.GetRelativePath(_root, file.FullName).Replace('\\', '/'), file.Length)),
                ];
            }
            catch (DirectoryNotFoundException)
            {
                // Nothing is stored under this prefix yet. Directory.Exists is not used, because it also returns false for a folder that is
                // temporarily unreadable.
                CheckRoot();
                return [];
            }
        },
        cancellation);

    public Task DeleteAsync(string name, CancellationToken cancellation) => Task.Run(
        () =>
        {
            var path = PathOf(name);
            var folder = Path.GetDirectoryName(path)!;
            try
            {
                File.Delete(path);
            }
            catch (DirectoryNotFoundException)
            {
                CheckRoot();
                return;
            }

            try
            {
                for (; folder.Length > _root.Length && !Directory.EnumerateFileSystemEntries(folder).Any(); folder = Path.GetDirectoryName(folder)!)
                {
                    Directory.Delete(folder);
                }
            }
            catch (DirectoryNotFoundException)
            {
                // The folder's last two objects were deleted concurrently, and the other request removes the empty folders.
                CheckRoot();
            }
        },
        cancellation);

    public void Dispose()
    {
    }

    private FileStream Open(string name)
    {
        try
        {
            return new FileStream(PathOf(name), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        }
        catch (DirectoryNotFoundException e)
        {
            CheckRoot();
            throw new FileNotFoundException($"There is no object {name} in {_root}.", e);
        }
    }

    private void CheckRoot()
    {
        if (!Directory.Exists(_root))
        {
            throw new DirectoryNotFoundException($"There is no folder {_root}.");
        }
    }

    private string PathOf(string name) => Path.Combine(_root, name);
}
