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
    /// Whether a copy that the log can do without is small enough: at most 256 MiB, and a tenth of the free space.
    /// </summary>
    public static bool HasSpaceFor(IDisk disk, string folder, long bytes)
    {
        var (total, usable) = disk.Space(folder);
        // Some network file systems report no size.
        return bytes <= MaxOptionalBytes && (total == 0 || bytes <= usable / 10);
    }

    /// <summary>Copies a segment from a position on, and makes the copy durable.</summary>
    /// <param name="offset">The first offset that belongs at the position.</param>
    public static void SaveCopyOfTail(IDisk disk, Segment segment, int position, long offset)
    {
        using var copy = disk.Open(FindUnusedPath(disk, segment.Folder, offset), FileOpenMode.ReadWrite);
        var chunk = new byte[Math.Min(ChunkBytes, segment.Size - position)];
        var readPosition = position;
        while (readPosition < segment.Size)
        {
            var bytesRead = segment.File.Read(readPosition, chunk);
            if (bytesRead <= 0)
            {
                break;
            }

            copy.Write(readPosition - position, chunk.AsSpan(0, bytesRead));
            readPosition += bytesRead;
        }

        copy.Sync();
    }

    /// <summary>Copies consecutive segments, from the batch on that holds an offset.</summary>
    /// <returns>False if the copy would be too large, or a shortage has left it incomplete.</returns>
    public static bool TrySaveCopyFrom(IDisk disk, Segment[] segments, long offset)
    {
        try
        {
            var first = segments[0];
            first.TryLocate(offset, first.Size, out var position, out _);
            if (!HasSpaceFor(disk, first.Folder, segments.Sum(segment => (long)segment.Size) - position))
            {
                return false;
            }

            SaveCopyOfTail(disk, first, position, offset);
            foreach (var segment in segments.Skip(1).Where(segment => segment.Size > 0))
            {
                SaveCopyOfTail(disk, segment, position: 0, segment.BaseOffset);
            }

            disk.SyncFolder(first.Folder);
            return true;
        }
        catch (Exception error) when (error.IsShortage())
        {
            return false;
        }
    }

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

    private static string FindUnusedPath(IDisk disk, string folder, long offset)
    {
        while (disk.FileExists(LogFiles.Path(folder, offset, Suffix)))
        {
            offset++;
        }

        return LogFiles.Path(folder, offset, Suffix);
    }
}
