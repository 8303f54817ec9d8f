using System.IO.Hashing;
using Milena.Platform;

namespace Milena.Streams;

/// <summary>The changelog position that a saved store corresponds to.</summary>
/// <param name="TopicId">The <see cref="ChangelogIdentity"/>. A recreated or forked topic has other records.</param>
/// <param name="Offset">The store contains all changes below this offset.</param>
/// <param name="At">A time at which this offset was the changelog's end offset.</param>
internal sealed record StoreCheckpoint(Guid TopicId, long Offset, DateTimeOffset At);

/// <summary>
/// The folder for the saved stores of one application that no task is using. Several processes may share it.
/// </summary>
/// <remarks>
/// Each store is a folder that is published by a rename, and claimed by a rename before it is read. So state that was
/// in use is never found after a crash. Nothing is synced; a checksum detects damage from a power cut.
/// </remarks>
internal sealed class StateFolder(string directory, string applicationId)
{
    private const int Version = 1;
    private const string EntriesFile = "entries";
    private const string ChecksumFile = "checksum";

    private readonly string _path = GetPath(directory, applicationId);

    public static string GetPath(string directory, string applicationId) =>
        Path.Combine(directory, $"{FileNames.ToPortable(applicationId)}.state");

    /// <summary>Tests whether a directory can be created and written, and leaves nothing behind.</summary>
    public static bool IsWritable(string directory)
    {
        var existing = new DirectoryInfo(directory);
        while (!Path.Exists(existing.FullName) && existing.Parent is { } parent)
        {
            existing = parent;
        }

        try
        {
            var probe = Path.Combine(existing.FullName, $"{Guid.NewGuid():N}.tmp");
            File.Create(probe, bufferSize: 1, FileOptions.DeleteOnClose).Dispose();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Finds the saved partitions of the given stores.</summary>
    public IEnumerable<(string Store, int Partition)> FindSaved(IEnumerable<string> stores)
    {
        var storesByFolderName = stores.Distinct().ToDictionary(FileNames.ToPortable);
        foreach (var folder in ListFolders())
        {
            var name = Path.GetFileName(folder);
            var dash = name.LastIndexOf('-');
            if (dash > 0
                && int.TryParse(name[(dash + 1)..], out var partition)
                && storesByFolderName.TryGetValue(name[..dash], out var store))
            {
                yield return (store, partition);
            }
        }
    }

    /// <exception cref="IOException">The disk has failed or is low on space. No partial files remain.</exception>
    public void Save(IPersistentStore store, int partition, StoreCheckpoint checkpoint)
    {
        var folder = Directory.CreateDirectory(CreateTemporaryPath()).FullName;
        try
        {
            // Require twice the heap size to be free: the file is smaller than the heap, and others need the disk too,
            // such as a broker on the same node.
            if (new DriveInfo(folder).AvailableFreeSpace < 2 * GC.GetTotalMemory(forceFullCollection: false))
            {
                throw new IOException($"The disk of {_path} has little free space.");
            }

            using (var file = OpenEntriesFile(folder, FileMode.CreateNew))
            {
                using var writer = new StateWriter(file, folder);
                writer.Write($"{Version} {store.Shape}");
                writer.Write(checkpoint.TopicId.ToString());
                writer.Write(checkpoint.Offset);
                writer.Write(checkpoint.At.ToUnixTimeMilliseconds());
                store.Save(writer);
                File.WriteAllBytes(Path.Combine(folder, ChecksumFile), ComputeChecksum(file));
            }

            DeleteIfExists(GetStorePath(store, partition));
            Directory.Move(folder, GetStorePath(store, partition));
        }
        finally
        {
            DeleteIfExists(folder);
        }
    }

    /// <summary>Removes a store's saved state from the folder, and loads it if its position is usable.</summary>
    /// <param name="isUsable">Checks the saved position. The store is cleared only if this returns true.</param>
    /// <returns>Null if the store was left unchanged.</returns>
    /// <exception cref="Exception">The files are damaged. The store may be partly loaded.</exception>
    public async Task<StoreCheckpoint?> TakeAsync(
        IPersistentStore store, int partition, Func<StoreCheckpoint, Task<bool>> isUsable)
    {
        var saved = GetStorePath(store, partition);
        if (!Directory.Exists(saved))
        {
            return null;
        }

        var folder = CreateTemporaryPath();
        Directory.Move(saved, folder);
        try
        {
            await using var file = OpenEntriesFile(folder, FileMode.Open);
            var checksum = await File.ReadAllBytesAsync(Path.Combine(folder, ChecksumFile));
            if (!ComputeChecksum(file).SequenceEqual(checksum))
            {
                throw new InvalidDataException("Its file is damaged.");
            }

            file.Position = 0;
            using var reader = new StateReader(file, folder);
            if (reader.ReadString() != $"{Version} {store.Shape}")
            {
                return null;
            }

            var topicId = Guid.Parse(reader.ReadString());
            var offset = reader.ReadInt64();
            var savedAt = DateTimeOffset.FromUnixTimeMilliseconds(reader.ReadInt64());
            var checkpoint = new StoreCheckpoint(topicId, offset, savedAt);
            if (!await isUsable(checkpoint))
            {
                return null;
            }

            store.Close();
            store.Load(reader);
            return checkpoint;
        }
        finally
        {
            DeleteIfExists(folder);
        }
    }

    /// <summary>Deletes the stores that were saved before a time, and what killed processes have left.</summary>
    public void DeleteOlder(DateTimeOffset time)
    {
        foreach (var folder in ListFolders())
        {
            if (Directory.GetLastWriteTimeUtc(folder) < time)
            {
                DeleteIfExists(folder);
            }
        }
    }

    public void DeleteAll() => DeleteIfExists(_path);

    private static FileStream OpenEntriesFile(string folder, FileMode mode) =>
        new(Path.Combine(folder, EntriesFile), mode, FileAccess.ReadWrite, FileShare.None, bufferSize: 1 << 16);

    private static byte[] ComputeChecksum(FileStream file)
    {
        var hash = new XxHash3();
        file.Position = 0;
        hash.Append(file);
        return hash.GetCurrentHash();
    }

    private static void DeleteIfExists(string folder)
    {
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private string[] ListFolders() => Directory.Exists(_path) ? Directory.GetDirectories(_path) : [];

    private string GetStorePath(IPersistentStore store, int partition) =>
        Path.Combine(_path, $"{FileNames.ToPortable(store.Name)}-{partition}");

    private string CreateTemporaryPath() => Path.Combine(_path, $"{Guid.NewGuid():N}.tmp");
}
