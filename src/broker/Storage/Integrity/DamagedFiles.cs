using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// Manages the <c>{offset}.log.damaged</c> files. They preserve discarded bytes that may still contain intact records.
/// The broker never reads them, and deletes them only with their replica.
/// </summary>
internal static class DamagedFiles
{
    private const string Suffix = LogFiles.LogSuffix + LogFiles.DamagedSuffix;
    private const int ChunkBytes = 1 << 20;

    /// <summary>ENOSPC, which counts as a <see cref="Shortage"/> on every system.</summary>
    private const int NoSpaceError = 28;

    /// <summary>Copies a segment from a position on, and makes the copy durable.</summary>
    /// <param name="offset">The first offset that belongs at the position.</param>
    public static void SaveCopyOfTail(IDisk disk, Segment segment, int position, long offset) =>
        CopyRange(disk, segment, position, segment.Size, FindUnusedPath(disk, segment.Folder, offset));

    /// <summary>Copies a segment from a bad batch up to the position <paramref name="end"/>.</summary>
    /// <returns>False if a shortage has prevented it. No file is left then.</returns>
    public static bool TrySaveTail(IDisk disk, Segment segment, int position, int end, long offset)
    {
        try
        {
            WriteAllOrNothing(disk, segment.Folder, end - position, paths =>
            {
                paths.Add(FindUnusedPath(disk, segment.Folder, offset));
                CopyRange(disk, segment, position, end, paths[^1]);
            });
            return true;
        }
        catch (Exception error) when (error.IsShortage())
        {
            return false;
        }
    }

    /// <summary>Copies consecutive segments, from the batch on that holds an offset.</summary>
    /// <exception cref="IOException">The copy has failed. After a shortage, no file is left.</exception>
    public static void SaveCopyFrom(IDisk disk, Segment[] segments, long offset)
    {
        var first = segments[0];
        first.TryLocate(offset, first.Size, out var position, out _);
        var bytes = segments.Sum(segment => (long)segment.Size) - position;
        WriteAllOrNothing(disk, first.Folder, bytes, paths =>
        {
            paths.Add(FindUnusedPath(disk, first.Folder, offset));
            CopyRange(disk, first, position, first.Size, paths[^1]);
            foreach (var segment in segments.Skip(1).Where(segment => segment.Size > 0))
            {
                paths.Add(FindUnusedPath(disk, segment.Folder, segment.BaseOffset));
                CopyRange(disk, segment, position: 0, segment.Size, paths[^1]);
            }
        });
    }

    /// <summary>Renames a whole segment's file. The caller deletes its indexes.</summary>
    public static void SetSegmentAside(IDisk disk, Segment segment) =>
        disk.MoveFile(segment.Path, FindUnusedPath(disk, segment.Folder, segment.BaseOffset));

    /// <param name="write">Adds each path to the list before it creates the file.</param>
    private static void WriteAllOrNothing(IDisk disk, string folder, long bytes, Action<List<string>> write)
    {
        // A copy that cannot fit must not fill the disk. Some network file systems report no size.
        var (totalBytes, usableBytes) = disk.Space(folder);
        if (totalBytes > 0 && bytes > usableBytes)
        {
            throw new IOException($"A copy of cut records in '{folder}' needs {bytes} free bytes.", NoSpaceError);
        }

        var paths = new List<string>();
        try
        {
            write(paths);
            disk.SyncFolder(folder);
        }
        catch (Exception error) when (error.IsShortage())
        {
            paths.ForEach(disk.DeleteFile);
            throw;
        }
    }

    private static void CopyRange(IDisk disk, Segment segment, int position, int end, string path)
    {
        using var copy = disk.Open(path, FileOpenMode.ReadWrite);
        var chunk = new byte[Math.Min(ChunkBytes, end - position)];
        var readPosition = position;
        while (readPosition < end)
        {
            var bytesToRead = Math.Min(chunk.Length, end - readPosition);
            var bytesRead = segment.File.Read(readPosition, chunk.AsSpan(0, bytesToRead));
            if (bytesRead <= 0)
            {
                break;
            }

            copy.Write(readPosition - position, chunk.AsSpan(0, bytesRead));
            readPosition += bytesRead;
        }

        copy.Sync();
    }

    private static string FindUnusedPath(IDisk disk, string folder, long offset)
    {
        while (disk.FileExists(LogFiles.Path(folder, offset, Suffix)))
        {
            offset++;
        }

        return LogFiles.Path(folder, offset, Suffix);
    }
}
