using Microsoft.Win32.SafeHandles;
using Milena.Platform;

namespace Milena.Storage;

public enum FileOpenMode
{
    /// <summary>Read an existing file.</summary>
    Read,

    /// <summary>Read and write; create it when it is missing, keep its content when it is there.</summary>
    ReadWrite,

    /// <summary>Read and write an existing file.</summary>
    Existing,
}

/// <summary>The file operations that a log needs, so that tests can tear, fill, slow down and corrupt a disk.</summary>
/// <remarks>
/// Every failure is an <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>; a missing file is a
/// <see cref="FileNotFoundException"/>. An error that is a <see cref="Shortage"/> is no disk failure. Thread-safe.
/// </remarks>
public interface IDisk
{
    OpenFiles OpenFiles { get; }

    IDiskFile Open(string path, FileOpenMode opening);

    /// <summary>Whether the system allows no file or folder with this name.</summary>
    bool IsReservedName(string name);

    bool FileExists(string path);

    bool FolderExists(string path);

    /// <summary>Bytes of the file; 0 when it is missing.</summary>
    long FileLength(string path);

    /// <summary>The file's modification time in milliseconds since 1970; null if it is missing or has none.</summary>
    long? GetWriteTimeMs(string path);

    /// <summary>Sets the file's modification time. Where that fails, the file keeps that of its last write.</summary>
    void TrySetWriteTime(string path, long timeMs);

    /// <summary>Creates the folder and its parents; nothing happens when it exists.</summary>
    void CreateFolder(string path);

    /// <summary>Deletes the file; nothing happens when it is missing.</summary>
    void DeleteFile(string path);

    void DeleteFolder(string path);

    /// <summary>Replaces an existing target in one step.</summary>
    void MoveFile(string from, string to);

    void MoveFolder(string from, string to);

    /// <summary>Full paths, in no particular order.</summary>
    IReadOnlyList<string> Files(string folder);

    /// <summary>Full paths, in no particular order.</summary>
    IReadOnlyList<string> Folders(string folder);

    /// <summary>Makes creations, renames and deletions in the folder durable.</summary>
    void SyncFolder(string path);

    /// <summary>Bytes of the volume that holds the folder, and how many of them this process may still use.</summary>
    (long TotalBytes, long UsableBytes) Space(string folder);

    /// <summary>
    /// Takes an exclusive lock on the file, creating the file if needed. Null if another process holds the lock.
    /// </summary>
    IDisposable? TryLock(string path);

    /// <summary>
    /// Opens the volume that holds the folder and the folders in it; null if one call cannot reliably sync them all.
    /// </summary>
    IDiskVolume? TryOpenVolume(string folder);
}

public interface IDiskVolume : IDisposable
{
    /// <summary>
    /// Makes all files and names durable. Fails if any write to the volume has failed since it was opened.
    /// </summary>
    void Sync();
}

/// <summary>An open file. Positional reads may run concurrently with one writer.</summary>
public interface IDiskFile : IDisposable
{
    /// <summary>The unit that a disk writes whole or not at all.</summary>
    const int SectorBytes = 512;

    /// <returns>Bytes read; fewer than requested only at the end of the file.</returns>
    int Read(long position, Span<byte> destination);

    void Write(long position, ReadOnlySpan<byte> bytes);

    /// <summary>
    /// Writes whole sectors of <see cref="SectorBytes"/>, past the page cache where the system can. The file must have
    /// one user, which from then on neither reads it nor calls <see cref="Write"/>.
    /// </summary>
    void WriteSectors(long position, ReadOnlySpan<byte> sectors) => Write(position, sectors);

    void SetLength(long length);

    /// <summary>Returns when the file's content is durable.</summary>
    void Sync();

    /// <summary>
    /// Advises the operating system that these bytes will not be read soon. It starts writing them to disk, and drops
    /// those already written from the page cache. Does nothing on systems without such a call.
    /// </summary>
    void Evict(long position, long length)
    {
    }

    /// <summary>Estimates whether these bytes are in the page cache. False on systems that cannot tell.</summary>
    bool IsCached(long position, int length) => false;

    /// <summary>Skips a hole of a sparse file, without reading it.</summary>
    /// <returns>
    /// The first position from <paramref name="position"/> on that is in no hole. Null if there is none, and on systems
    /// without such a call. A file system that does not track holes returns the position itself.
    /// </returns>
    long? FindData(long position) => null;

    /// <returns>Null if the file has none.</returns>
    FileStamp? ReadStamp() => null;

    /// <summary>
    /// The operating system's handle, closed with the file; null if every read must go through <see cref="Read"/>.
    /// </summary>
    SafeFileHandle? Handle => null;
}

public static class DiskExtensions
{
    /// <summary>
    /// Whether a failing disk throws this exception. Only these exceptions take a log directory offline.
    /// </summary>
    public static bool IsDiskError(this Exception exception) => exception is IOException or UnauthorizedAccessException;

    /// <summary>Includes shortages, because a lack of memory can also stop a change of files halfway.</summary>
    public static bool IsDiskErrorOrShortage(this Exception exception) =>
        exception.IsDiskError() || exception.IsShortage();

    /// <summary>
    /// Tests a folder by writing and deleting a small file. Throws if disk space or file descriptors have run out.
    /// Must not be called concurrently for the same folder.
    /// </summary>
    internal static void WriteProbe(this IDisk disk, string folder, int bytes)
    {
        var path = Path.Combine(folder, "probe" + LogFiles.TemporarySuffix);
        var file = disk.Open(path, FileOpenMode.ReadWrite);
        try
        {
            file.Write(0, new byte[bytes]);
        }
        finally
        {
            file.Dispose();
            disk.DeleteFile(path);
        }
    }

    public static byte[] ReadAll(this IDisk disk, string path)
    {
        using var file = disk.Open(path, FileOpenMode.Read);
        var bytes = new byte[checked((int)disk.FileLength(path))];
        var read = file.Read(0, bytes);
        return read == bytes.Length ? bytes : bytes[..read];
    }

    /// <summary>
    /// Like <see cref="Replace"/> without a sync, but writes in place if the content fits in one sector and covers the
    /// old content. That saves an inode, and the disk write that renaming over a file triggers. The file must have no
    /// concurrent reader, and a crash may leave a new file empty.
    /// </summary>
    internal static void Overwrite(this IDisk disk, string path, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length > IDiskFile.SectorBytes || disk.FileLength(path) > bytes.Length)
        {
            disk.Replace(path, bytes, sync: false);
            return;
        }
        using var file = disk.Open(path, FileOpenMode.ReadWrite);
        file.Write(0, bytes);
    }

    /// <summary>
    /// Replaces a small file atomically: a reader finds either the old or the new content. With
    /// <paramref name="sync"/>, this also holds after a crash.
    /// </summary>
    /// <param name="syncFolder">False when the caller syncs the folder itself, after several files.</param>
    public static void Replace(
        this IDisk disk, string path, ReadOnlySpan<byte> bytes, bool sync, bool syncFolder = true)
    {
        var temporary = path + LogFiles.TemporarySuffix;
        disk.DeleteFile(temporary);
        using (var file = disk.Open(temporary, FileOpenMode.ReadWrite))
        {
            file.Write(0, bytes);
            if (sync)
            {
                file.Sync();
            }
        }
        disk.MoveFile(temporary, path);
        if (sync && syncFolder)
        {
            disk.SyncFolder(Path.GetDirectoryName(path)!);
        }
    }
}
