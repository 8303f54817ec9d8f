using System.Globalization;

namespace Milena.Storage;

/// <remarks>
/// A copy of a compacted log may hold a record whose tombstone the source removed before it was copied. The deleted key would then survive in the
/// copy. The same applies to transaction markers. So each log tracks the offset up to which they were removed (the purged offset), and a copy that
/// ends below that offset starts again.
/// </remarks>
public sealed partial class Log
{
    private readonly Lock _purging = new();
    private long _purgedOffset;

    /// <summary>Tombstones and transaction markers may be missing below this offset, and only there. Durable and thread-safe.</summary>
    /// <remarks>
    /// In a copy that is still catching up, it can be above the log end offset. Such a copy started after the removals, and so holds none of the
    /// records that the removed tombstones deleted.
    /// </remarks>
    public long PurgedOffset => Volatile.Read(ref _purgedOffset);

    /// <summary>
    /// Whether <see cref="AdoptPurgedOffset"/> must be called before more records are copied from a source with this purged offset.
    /// </summary>
    /// <param name="ofSource">The source's purged offset, read after the records that are to be appended.</param>
    public bool MustAdoptPurgedOffset(long ofSource) => Math.Max(ofSource, LogEndOffset) != Math.Max(PurgedOffset, LogEndOffset);

    /// <summary>Whether this copy may hold records whose tombstones or markers a log with that purged offset no longer has.</summary>
    public bool HasMissedTombstones(long ofSource) => LogStartOffset < LogEndOffset && ofSource > Math.Max(PurgedOffset, LogEndOffset);

    /// <summary>Takes over the <see cref="PurgedOffset"/> of the log that this log copies. Blocks on the disk.</summary>
    /// <remarks>Records that were read from the source before this call must not be appended.</remarks>
    /// <exception cref="InvalidOperationException"><see cref="HasMissedTombstones"/>: the log has to be emptied and flushed first.</exception>
    public void AdoptPurgedOffset(long ofSource)
    {
        if (HasMissedTombstones(ofSource)) throw new InvalidOperationException($"The log of {TopicPartition} has missed tombstones.");
        Guarded(() => KeepPurgedOffset(own => Math.Max(ofSource, Math.Min(own, _logEndOffset))));
    }

    /// <summary>The cleaner must call this before it swaps in a segment from which it removed a tombstone or marker below the offset.</summary>
    internal void RaisePurgedOffset(long offset) => KeepPurgedOffset(own => Math.Max(own, offset));

    private void KeepPurgedOffset(Func<long, long> change)
    {
        lock (_purging)
        {
            var offset = change(_purgedOffset);
            if (offset == _purgedOffset) return;
            // A closed log must not write, because its folder's name may already belong to another log.
            ObjectDisposedException.ThrowIf(IsClosed, this);
            var path = Path.Combine(Folder, LogFiles.PurgedOffset);
            TextCheckpoint.Write(_environment.Disk, path, [offset.ToString(CultureInfo.InvariantCulture)], sync: true);
            Volatile.Write(ref _purgedOffset, offset);
        }
    }

    private long ReadPurgedOffset()
    {
        var path = Path.Combine(Folder, LogFiles.PurgedOffset);
        var entries = TextCheckpoint.TryRead(_environment.Disk, path, fields: 1);
        if (entries is []) return 0;
        if (entries is [[var text]] && TextCheckpoint.TryLong(text, out var offset)) return offset;
        // The file is damaged, so assume that any tombstone may be missing.
        StorageEvents.Unreadable(_environment.Logger, path);
        return _logEndOffset;
    }
}
