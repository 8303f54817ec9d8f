using System.Globalization;

namespace Milena.Storage;

/// <remarks>
/// A copy of a compacted log may hold a record whose tombstone the original has removed before the copy came to it: the key would live on
/// in the copy. The same goes for the marker that ends a transaction. So each log knows how far such removals reach, and a copy that
/// ends before that point begins anew.
/// </remarks>
public sealed partial class Log
{
    private readonly Lock _purging = new();
    private long _purgedOffset;

    /// <summary>Tombstones and transaction markers may be missing below this offset, and only there. Durable; safe on any thread.</summary>
    /// <remarks>
    /// It lies beyond the end of a copy that is still catching up. That copy began after the removals, and so holds none of the records that
    /// were deleted by them.
    /// </remarks>
    public long PurgedOffset => Volatile.Read(ref _purgedOffset);

    /// <summary>Whether <see cref="AdoptPurgedOffset"/> is due before anything more is copied from a log with that purged offset.</summary>
    /// <param name="ofSource">Taken after the records were read that are to be appended.</param>
    public bool MustAdoptPurgedOffset(long ofSource) => Math.Max(ofSource, LogEndOffset) != Math.Max(PurgedOffset, LogEndOffset);

    /// <summary>Whether this copy may hold records whose tombstones or markers a log with that purged offset no longer has.</summary>
    public bool HasMissedTombstones(long ofSource) => LogStartOffset < LogEndOffset && ofSource > Math.Max(PurgedOffset, LogEndOffset);

    /// <summary>Takes over the <see cref="PurgedOffset"/> of the log that this one copies. Blocks for the disk.</summary>
    /// <remarks>Records that were read from the source before this call must not be appended.</remarks>
    /// <exception cref="InvalidOperationException"><see cref="HasMissedTombstones"/>: the log has to be emptied and flushed first.</exception>
    public void AdoptPurgedOffset(long ofSource)
    {
        if (HasMissedTombstones(ofSource)) throw new InvalidOperationException($"The log of {TopicPartition} has missed tombstones.");
        Guarded(() => KeepPurgedOffset(own => Math.Max(ofSource, Math.Min(own, _logEndOffset))));
    }

    /// <summary>Due before a cleaner puts a segment into the log that lacks a tombstone or marker below that offset.</summary>
    internal void RaisePurgedOffset(long offset) => KeepPurgedOffset(own => Math.Max(own, offset));

    private void KeepPurgedOffset(Func<long, long> change)
    {
        lock (_purging)
        {
            var offset = change(_purgedOffset);
            if (offset == _purgedOffset) return;
            // The folder's name may be another log's by now.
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
        // Any tombstone may be missing.
        StorageEvents.Unreadable(_environment.Logger, path);
        return _logEndOffset;
    }
}
