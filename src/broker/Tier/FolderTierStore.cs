using Milena.Storage;

namespace Milena.Tier;

/// <summary>A store in a folder, such as a mounted share. All brokers of a cluster have to see the same one.</summary>
/// <remarks>The folder itself is never made: a share that is not mounted would pass for an empty store.</remarks>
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
                file.Flush(flushToDisk: true);
            }

            File.Move(unfinished, path, overwrite: true);
        }
        catch
        {
            File.Delete(unfinished);
            throw;
        }

        // A new folder's name lies in the folder above it.
        for (var at = folder; at.Length >= _root.Length; at = Path.GetDirectoryName(at)!)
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
                // Nothing was put there yet. Exists would also say so of a folder that cannot be read for the moment.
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
                // The folder's last two objects were deleted at once: the other one's request goes on.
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
