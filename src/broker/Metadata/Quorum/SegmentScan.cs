using Milena.Model;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>The intact beginning of one segment of the metadata log.</summary>
/// <param name="EndOffset">The offset after the last intact batch.</param>
/// <param name="LastEpoch">The epoch of that batch; 0 if there is none.</param>
/// <param name="Problem">
/// What is wrong with the bytes at <paramref name="IntactBytes"/>; null if the file ends there.
/// </param>
internal sealed record SegmentScan(
    string Path, long BaseOffset, long EndOffset, int LastEpoch, long IntactBytes, string? Problem)
{
    /// <summary>Reads every segment of the folder, in the order of their offsets. Changes nothing.</summary>
    /// <param name="hasValidEpoch">Tests whether the leader epoch in a batch header is plausible.</param>
    public static List<SegmentScan> OfFolder(IDisk disk, string folder, Func<RecordBatchHeader, bool> hasValidEpoch)
    {
        List<SegmentScan> segments = [];
        foreach (var path in disk.Files(folder).Order(StringComparer.Ordinal))
        {
            if (LogFiles.TryParse(path, LogFiles.LogSuffix, out var baseOffset))
            {
                segments.Add(ScanSegment(disk, path, baseOffset, hasValidEpoch));
            }
        }

        return segments;
    }

    private static SegmentScan ScanSegment(
        IDisk disk, string path, long baseOffset, Func<RecordBatchHeader, bool> hasValidEpoch)
    {
        using var file = disk.Open(path, FileOpenMode.Read);
        var length = disk.FileLength(path);
        var scan =
            new SegmentScan(path, baseOffset, EndOffset: baseOffset, LastEpoch: 0, IntactBytes: 0, Problem: null);
        var buffer = new byte[RecordBatchHeader.Size];
        while (scan.IntactBytes < length)
        {
            var read = file.Read(scan.IntactBytes, buffer.AsSpan(0, RecordBatchHeader.Size));
            if (RecordBatchHeader.TryRead(buffer.AsSpan(0, read), out var header) != ErrorCode.None
                || header.SizeInBytes > length - scan.IntactBytes)
            {
                return scan with { Problem = "no whole batch" };
            }

            if (buffer.Length < header.SizeInBytes)
            {
                buffer = new byte[header.SizeInBytes];
            }

            var batch = buffer.AsSpan(0, header.SizeInBytes);
            if (file.Read(scan.IntactBytes, batch) < batch.Length || RecordBatchHeader.ComputeCrc(batch) != header.Crc)
            {
                return scan with { Problem = "a batch with a wrong CRC" };
            }

            if (header.BaseOffset != scan.EndOffset || header.LeaderEpoch < scan.LastEpoch || !hasValidEpoch(header))
            {
                return scan with { Problem = "a batch with a wrong offset or epoch" };
            }

            scan = scan with
            {
                EndOffset = header.NextOffset,
                LastEpoch = header.LeaderEpoch,
                IntactBytes = scan.IntactBytes + batch.Length,
            };
        }

        return scan;
    }
}
