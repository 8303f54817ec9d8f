using System.Globalization;

namespace Milena.Storage;

/// <summary>
/// The file <c>purged-offset-checkpoint</c>, which holds <see cref="LogCompaction.PurgedOffset"/>. Thread-safe.
/// </summary>
/// <remarks>
/// A copy of a compacted log may hold a record whose tombstone the source removed before it was copied. The deleted key
/// would then survive in the copy. The same applies to transaction markers. So each log tracks the offset up to which
/// they were removed (the purged offset), and a copy that ends below that offset starts again.
/// </remarks>
internal sealed class PurgedOffsetFile(LogFolder folder, long logEndOffset)
{
    private long _offset = ReadOffset(folder, logEndOffset);

    public long Offset => Volatile.Read(ref _offset);

    /// <summary>
    /// Raises the purged offset. Call this before swapping in a segment that lacks a tombstone or marker below it.
    /// </summary>
    public void Raise(long offset) => Update(current => Math.Max(current, offset));

    public void Update(Func<long, long> change)
    {
        lock (folder.CloseLock)
        {
            var offset = change(_offset);
            if (offset == _offset)
            {
                return;
            }

            ObjectDisposedException.ThrowIf(folder.IsClosed, typeof(Log));
            TextCheckpoint.Write(
                folder.Disk, GetFilePath(folder), [offset.ToString(CultureInfo.InvariantCulture)], sync: true);
            Volatile.Write(ref _offset, offset);
        }
    }

    private static string GetFilePath(LogFolder folder) => Path.Combine(folder.FullPath, LogFiles.PurgedOffset);

    private static long ReadOffset(LogFolder folder, long logEndOffset)
    {
        var entries = TextCheckpoint.TryRead(folder.Disk, GetFilePath(folder), fields: 1);
        if (entries is [])
        {
            return 0;
        }

        if (entries is [[var text]] && TextCheckpoint.TryParseLong(text, out var offset))
        {
            return offset;
        }

        // The file is damaged, so assume that any tombstone may be missing.
        StorageEvents.Unreadable(folder.Environment.Logger, GetFilePath(folder));
        return logEndOffset;
    }
}
