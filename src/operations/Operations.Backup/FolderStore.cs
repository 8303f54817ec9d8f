using System.Collections.Concurrent;
using Milena.Platform;

namespace Milena.Operations.Backup;

/// <summary>A backup in a folder.</summary>
public sealed class FolderStore(string folder) : IBackupStore
{
    private const int ReadBufferBytes = 1 << 20;

    private readonly ConcurrentDictionary<string, bool> _writtenFolders = new();

    public string Name => folder;

    public string PathOf(string file) => Path.Combine([folder, .. file.Split('/')]);

    public IDisposable Enter()
    {
        CreateFolder();
        try
        {
            return new FileStream(
                PathOf("running.lock"),
                FileMode.OpenOrCreate,
                FileAccess.ReadWrite,
                FileShare.None,
                bufferSize: 1,
                FileOptions.DeleteOnClose);
        }
        catch (IOException e)
        {
            throw new BackupException($"Another backup writes to {folder}, or it cannot be written to: {e.Message}", e);
        }
    }

    public int NumberOf(int copies) => copies;

    public async Task<byte[]?> FindManifestAsync(CancellationToken cancellation)
    {
        var path = PathOf(BackupManifest.FileName);
        if (!File.Exists(path))
        {
            return null;
        }

        return await File.ReadAllBytesAsync(path, cancellation).ConfigureAwait(false);
    }

    public async Task ReplaceManifestAsync(byte[] text, bool hasSecrets, CancellationToken cancellation)
    {
        var path = PathOf(BackupManifest.FileName);
        await using (var file = CreateManifestFile($"{path}.new", hasSecrets))
        {
            await file.WriteAsync(text, cancellation).ConfigureAwait(false);
            DiskSync.SyncFile(file);
        }

        // Sync the directory entries of new files before publishing the manifest that lists them. Then sync the
        // manifest's own entry, which must be durable before the replaced files are deleted.
        foreach (var written in _writtenFolders.Keys)
        {
            DiskSync.SyncFolder(written);
        }

        _writtenFolders.Clear();
        File.Move($"{path}.new", path, overwrite: true);
        DiskSync.SyncFolder(folder);
    }

    public IBackupFile Create(string file)
    {
        var path = PathOf(file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        var parts = file.Split('/');
        for (var depth = 0; depth < parts.Length; depth++)
        {
            _writtenFolders[Path.Combine([folder, .. parts[..depth]])] = true;
        }

        return new FileOfFolder(new FileStream(path, FileMode.Create));
    }

    public Stream OpenRead(string file, long bytes) =>
        new FileStream(PathOf(file), FileMode.Open, FileAccess.Read, FileShare.Read, ReadBufferBytes);

    /// <returns>Always empty, because the next run overwrites the files of an interrupted run.</returns>
    public Task<IReadOnlyCollection<string>> FindLeftoversAsync(
        IReadOnlySet<string> current, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyCollection<string>>([]);

    public Task DeleteAsync(string file, CancellationToken cancellation)
    {
        File.Delete(PathOf(file));
        return Task.CompletedTask;
    }

    public void Dispose()
    {
        // Nothing is held between calls.
    }

    /// <summary>Closes a new folder to all but its owner and group. An existing one keeps its mode.</summary>
    private void CreateFolder()
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(folder);
            return;
        }

        const UnixFileMode ofOwner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        Directory.CreateDirectory(folder, ofOwner | UnixFileMode.GroupRead | UnixFileMode.GroupExecute);
    }

    private static FileStream CreateManifestFile(string path, bool hasSecrets)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (hasSecrets && !OperatingSystem.IsWindows())
        {
            // The group lets another account archive or restore the backup.
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        }

        // The file of an interrupted run would keep its mode.
        File.Delete(path);
        return new FileStream(path, options);
    }

    private sealed class FileOfFolder(FileStream file) : IBackupFile
    {
        public Task WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation) =>
            file.WriteAsync(bytes, cancellation).AsTask();

        public Task CompleteAsync(CancellationToken cancellation)
        {
            DiskSync.SyncFile(file);
            return Task.CompletedTask;
        }

        public ValueTask DisposeAsync() => file.DisposeAsync();
    }
}
