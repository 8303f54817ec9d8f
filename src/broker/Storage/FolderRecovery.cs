using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// Completes or undoes what an interrupted Milena or Kafka process was doing in a partition's folder.
/// </summary>
internal static class FolderRecovery
{
    private static readonly string[] IndexSuffixes =
        [LogFiles.IndexSuffix, LogFiles.TimeIndexSuffix, LogFiles.TransactionIndexSuffix];

    /// <returns>The files that are left.</returns>
    public static IReadOnlyList<string> Run(IDisk disk, string folder)
    {
        var files = disk.Files(folder);
        if (!files.Any(path => IsTemporaryOrDeleted(path) || IsSwapFileOrOrphanedIndex(disk, folder, path)))
        {
            return files;
        }

        foreach (var path in files.Where(IsTemporaryOrDeleted))
        {
            disk.DeleteFile(path);
        }

        foreach (var path in files)
        {
            if (LogFiles.TryParse(path, LogFiles.LogSuffix + LogFiles.SwapSuffix, out var baseOffset))
            {
                CompleteSwap(disk, folder, path, baseOffset);
            }
        }
        foreach (var path in disk.Files(folder).Where(path => IsSwapFileOrOrphanedIndex(disk, folder, path)))
        {
            disk.DeleteFile(path);
        }

        return disk.Files(folder);
    }

    private static bool IsTemporaryOrDeleted(string path) =>
        Path.GetExtension(path.AsSpan()) is LogFiles.DeletedSuffix or LogFiles.CleanedSuffix
            or LogFiles.TemporarySuffix;

    // Indexes that have no log file or are left over from a swap. Indexes are derived data, and are rebuilt where
    // needed.
    private static bool IsSwapFileOrOrphanedIndex(IDisk disk, string folder, string path) =>
        path.EndsWith(LogFiles.SwapSuffix, StringComparison.Ordinal) || IsOrphanedIndex(disk, folder, path);

    private static bool IsOrphanedIndex(IDisk disk, string folder, string path)
    {
        foreach (var suffix in IndexSuffixes)
        {
            if (LogFiles.TryParse(path, suffix, out var offset))
            {
                return !disk.FileExists(LogFiles.Path(folder, offset, LogFiles.LogSuffix));
            }
        }
        return false;
    }

    // The cleaner renames a replacement segment to .swap only when it is complete. So delete the segments that it
    // replaces, and rename it.
    private static void CompleteSwap(IDisk disk, string folder, string path, long baseOffset)
    {
        var endOffset = ReadEndOffset(disk, path, baseOffset);
        foreach (var segmentPath in disk.Files(folder))
        {
            if (!LogFiles.TryParse(segmentPath, LogFiles.LogSuffix, out var offset))
            {
                continue;
            }

            if (offset < baseOffset || offset >= Math.Max(endOffset, baseOffset + 1))
            {
                continue;
            }

            disk.DeleteFile(segmentPath);
        }
        // The indexes at this base offset describe the replaced segment, and may exist even if its log file is gone.
        // The indexes of the other replaced segments are deleted later, as orphans.
        foreach (var suffix in IndexSuffixes)
        {
            disk.DeleteFile(LogFiles.Path(folder, baseOffset, suffix));
        }

        disk.MoveFile(path, path[..^LogFiles.SwapSuffix.Length]);
    }

    private static long ReadEndOffset(IDisk disk, string path, long baseOffset)
    {
        using var file = disk.Open(path, FileOpenMode.Read);
        Span<byte> buffer = stackalloc byte[BatchScanner.BufferBytes];
        var scanner = new BatchScanner(file, 0, (int)Math.Min(int.MaxValue, disk.FileLength(path)), buffer);
        var end = baseOffset;
        while (scanner.MoveNext())
        {
            end = scanner.Header.NextOffset;
        }

        return end;
    }
}
