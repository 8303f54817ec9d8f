using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// Manages the <c>{offset}.log.damaged</c> files. They preserve discarded bytes that may still contain intact records.
/// The broker never reads them.
/// </summary>
internal static class DamagedFiles
{
    private const string Suffix = LogFiles.LogSuffix + LogFiles.DamagedSuffix;
    private const int ChunkBytes = 1 << 20;
    private const int MaxOptionalBytes = 256 << 20;

    /// <summary>
    /// How many more bytes recovery may keep of records that no checkpoint covers. The folder's earlier files count,
    /// because any power cut can add some, and retention may never pass them.
    /// </summary>
    public static long GetSpaceForTornWrites(IDisk disk, string folder)
    {
        var keptBytes = disk.Files(folder).Where(path => LogFiles.TryParse(path, Suffix, out _)).Sum(disk.FileLength);
        return GetSpaceForOptionalCopy(disk, folder) - keptBytes;
    }

    /// <summary>Copies a segment from a position on, and makes the copy durable.</summary>
    /// <param name="offset">The first offset that belongs at the position.</param>
    public static void SaveCopyOfTail(IDisk disk, Segment segment, int position, long offset) =>
        CopyRange(disk, segment, position, segment.Size, FindUnusedPath(disk, segment.Folder, offset));

    /// <summary>Copies a segment from a torn write up to the position <paramref name="end"/>.</summary>
    /// <returns>False if the copy would be too large, or a shortage has prevented it. No file is left then.</returns>
    public static bool TrySaveTornTail(IDisk disk, Segment segment, int position, int end, long offset) =>
        TryWriteFiles(disk, paths =>
        {
            if (end - position > GetSpaceForTornWrites(disk, segment.Folder))
            {
                return false;
            }

            paths.Add(FindUnusedPath(disk, segment.Folder, offset));
            CopyRange(disk, segment, position, end, paths[^1]);
            return true;
        });

    /// <summary>Copies consecutive segments, from the batch on that holds an offset.</summary>
    /// <returns>False if the copy would be too large, or a shortage has prevented it. No file is left then.</returns>
    public static bool TrySaveCopyFrom(IDisk disk, Segment[] segments, long offset) => TryWriteFiles(disk, paths =>
    {
        var first = segments[0];
        first.TryLocate(offset, first.Size, out var position, out _);
        var bytes = segments.Sum(segment => (long)segment.Size) - position;
        if (bytes > GetSpaceForOptionalCopy(disk, first.Folder))
        {
            return false;
        }

        paths.Add(FindUnusedPath(disk, first.Folder, offset));
        CopyRange(disk, first, position, first.Size, paths[^1]);
        foreach (var segment in segments.Skip(1).Where(segment => segment.Size > 0))
        {
            paths.Add(FindUnusedPath(disk, segment.Folder, segment.BaseOffset));
            CopyRange(disk, segment, position: 0, segment.Size, paths[^1]);
        }

        disk.SyncFolder(first.Folder);
        return true;
    });

    /// <summary>Renames a whole segment's file. The caller deletes its indexes.</summary>
    public static void SetSegmentAside(IDisk disk, Segment segment) =>
        disk.MoveFile(segment.Path, FindUnusedPath(disk, segment.Folder, segment.BaseOffset));

    /// <summary>
    /// Deletes the files below the log's first segment, because retention would have deleted their records.
    /// </summary>
    public static void DeleteBelow(IDisk disk, string folder, long offset)
    {
        foreach (var path in disk.Files(folder))
        {
            if (LogFiles.TryParse(path, Suffix, out var fileOffset) && fileOffset < offset)
            {
                disk.DeleteFile(path);
            }
        }
    }

    /// <summary>A copy that the log can do without may take 256 MiB, and at most a tenth of the free space.</summary>
    private static long GetSpaceForOptionalCopy(IDisk disk, string folder)
    {
        var (total, usable) = disk.Space(folder);
        // Some network file systems report no size.
        return total == 0 ? MaxOptionalBytes : Math.Min(MaxOptionalBytes, usable / 10);
    }

    /// <param name="write">Adds each path to the list before it creates the file.</param>
    /// <returns>The function's result. False after a shortage, and the listed files are then deleted.</returns>
    private static bool TryWriteFiles(IDisk disk, Func<List<string>, bool> write)
    {
        var paths = new List<string>();
        try
        {
            return write(paths);
        }
        catch (Exception error) when (error.IsShortage())
        {
            foreach (var path in paths.Where(disk.FileExists))
            {
                disk.DeleteFile(path);
            }

            return false;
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
