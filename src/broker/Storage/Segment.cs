using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Milena.Model;

namespace Milena.Storage;

/// <summary>A range of the log in one file, with its indexes.</summary>
/// <remarks>
/// One writer, any number of readers. The files stay readable, even after a rename, while the segment is held: by the
/// log itself, or by a reader between <see cref="TryAcquire"/> and <see cref="Release"/>. The last holder closes the
/// files, and deletes them if the segment is marked for deletion.
/// </remarks>
internal sealed class Segment
{
    /// <summary>
    /// How many wrong index entries in a row a lookup tries before it starts at the segment's beginning.
    /// </summary>
    private const int MaxWrongEntries = 8;

    private readonly IDisk _disk;
    private int _holders = 1;
    private volatile int _size;
    private volatile bool _markedForDeletion;
    private volatile bool _hasChanged;
    private volatile bool _isSuspect;
    private volatile ReadPositions _readPositions;
    private volatile RecentChecks? _recentChecks;
    private long _largestTimestamp = RecordBatchHeader.None;
    private long _arrivalMs;
    private bool _isArrivalStored = true;
    private int _bytesSinceIndexEntry;

    /// <param name="mark">A suffix for the file names while the segment is not yet part of the log.</param>
    public Segment(IDisk disk, string folder, long baseOffset, long createdMs, string mark = "")
    {
        _disk = disk;
        Folder = folder;
        BaseOffset = baseOffset;
        CreatedMs = createdMs;
        _arrivalMs = createdMs;
        _readPositions = new ReadPositions(baseOffset);
        File = new LazyFile(disk, GetFilePath(LogFiles.LogSuffix) + mark);
        Offsets = new OffsetIndex(disk, GetFilePath(LogFiles.IndexSuffix) + mark, baseOffset);
        Times = new TimeIndex(disk, GetFilePath(LogFiles.TimeIndexSuffix) + mark, baseOffset);
        Transactions = new TransactionIndex(disk, GetFilePath(LogFiles.TransactionIndexSuffix) + mark);
    }

    public string Folder { get; }
    public long BaseOffset { get; }
    public long CreatedMs { get; }
    public OffsetIndex Offsets { get; }
    public TimeIndex Times { get; }
    public TransactionIndex Transactions { get; }

    /// <summary>The file with the records. It stays open at least during each operation.</summary>
    public LazyFile File { get; }
    public string Path => File.Path;
    public ReadPositions ReadPositions => _readPositions;
    public RecentChecks? RecentChecks { get => _recentChecks; set => _recentChecks = value; }

    public int Size => _size;

    /// <summary>-1 when the segment has no timestamps.</summary>
    public long LargestTimestamp => Volatile.Read(ref _largestTimestamp);

    /// <summary>
    /// A time by which all records of the segment had reached the partition. It may be late, but not early. On disk it
    /// is the modification time of the records' file, which each append sets without a further write.
    /// </summary>
    public long ArrivalMs => Volatile.Read(ref _arrivalMs);

    /// <summary>Last offset of the first batch with the largest timestamp.</summary>
    public long OffsetOfLargestTimestamp { get; private set; }

    /// <summary>
    /// The maximum timestamp of the first batch, against which <c>segment.ms</c> is measured; null in an empty segment.
    /// </summary>
    public long? FirstTimestamp { get; private set; }

    /// <summary>A reader has met a fault, and the segment has not been checked since.</summary>
    public bool IsSuspect
    {
        get => _isSuspect;
        set => _isSuspect = value;
    }

    public ImmutableArray<DamagedRange> Damage { get; set; } = [];

    /// <summary>The records can be read, but the files must be written again from them.</summary>
    public bool NeedsRewrite { get; set; }

    /// <summary>Recovery has rebuilt the producers' state without the damaged batches of this segment.</summary>
    public bool WasReplayedAcrossDamage { get; set; }

    public bool IsDamaged => NeedsRewrite || !Damage.IsEmpty;

    public bool IsFilePresent => _size == 0 || _disk.FileLength(Path) >= _size;

    public bool IsDamagedAt(long offset)
    {
        foreach (var range in Damage)
        {
            if (range.From <= offset && offset < range.To)
            {
                return true;
            }
        }
        return false;
    }

    /// <summary>The largest timestamp, or the fallback if the segment has none.</summary>
    public long RetentionTimestamp(long fallbackMs) => LargestTimestamp >= 0 ? LargestTimestamp : fallbackMs;

    private string[] FilePaths => [File.Path, Offsets.File.Path, Times.File.Path, Transactions.File.Path];

    public string GetFilePath(string suffix) => LogFiles.Path(Folder, BaseOffset, suffix);

    /// <summary>Whether the offset fits the indexes, which store it as an int32 relative to the base offset.</summary>
    public bool CanHold(long offset) => offset - BaseOffset is >= 0 and <= int.MaxValue;

    /// <summary>Writes whole batches at the end. Readers do not see them before <see cref="Publish"/>.</summary>
    public void Write(ReadOnlySpan<byte> batches)
    {
        // A flush can see the log's new end offset before the segment's new size.
        _hasChanged = true;
        File.Write(_size, batches);
    }

    /// <summary>Notes one batch at <paramref name="position"/> in the indexes.</summary>
    public void IndexBatch(in RecordBatchHeader header, int position, int indexIntervalBytes)
    {
        FirstTimestamp ??= header.MaxTimestamp;
        TrackTimestamp(header.MaxTimestamp, header.LastOffset);
        if (_bytesSinceIndexEntry > indexIntervalBytes)
        {
            Offsets.Append(header.LastOffset, position);
            Times.MaybeAppend(_largestTimestamp, OffsetOfLargestTimestamp);
            _bytesSinceIndexEntry = 0;
        }
        _bytesSinceIndexEntry += header.SizeInBytes;
    }

    public void Publish(int size) => _size = size;

    /// <summary>Notes that records have just been written.</summary>
    public void TrackArrival(long nowMs)
    {
        Volatile.Write(ref _arrivalMs, Math.Max(_arrivalMs, nowMs));
        _isArrivalStored = false;
    }

    /// <summary>Gives copied records the arrival of their originals, also on disk.</summary>
    public void SetArrival(long arrivalMs)
    {
        Volatile.Write(ref _arrivalMs, arrivalMs);
        StoreArrival();
    }

    /// <summary>Reads the arrival of a recovered segment from its file.</summary>
    public void LoadArrival(long nowMs)
    {
        var storedMs = _disk.GetWriteTimeMs(Path);
        Volatile.Write(ref _arrivalMs, storedMs ?? nowMs);
        _isArrivalStored = storedMs is not null;
        LimitArrival(nowMs);
    }

    /// <summary>
    /// Corrects an arrival in the future, which a wrong clock has left, and which would keep the segment until then. A
    /// clock that is behind the records' timestamps too is the wrong one itself.
    /// </summary>
    public void LimitArrival(long nowMs)
    {
        if (ArrivalMs > nowMs && LargestTimestamp <= nowMs)
        {
            Volatile.Write(ref _arrivalMs, nowMs);
        }
    }

    private void StoreArrival()
    {
        _disk.TrySetWriteTime(Path, ArrivalMs);
        _isArrivalStored = true;
    }

    /// <summary>
    /// Asks the operating system to drop the bytes between two positions from the page cache. An empty range does
    /// nothing.
    /// </summary>
    public void Evict(long from, long to)
    {
        if (to > from)
        {
            File.Evict(from, to - from);
        }
    }

    /// <summary>
    /// Removes any bytes that a failed write left after the end. If this fails too, the next recovery removes them.
    /// </summary>
    public void CutToSize() => File.SetLength(_size);

    public void Preallocate(int bytes) => File.SetLength(bytes);

    /// <summary>
    /// Reads the records' file. A file that was deleted reads as empty: that is damage to one log, and no failure of
    /// the disk.
    /// </summary>
    public int ReadIfPresent(int position, Span<byte> destination)
    {
        try
        {
            return File.Read(position, destination);
        }
        catch (FileNotFoundException) when (!File.IsReopenPrevented)
        {
            return 0;
        }
    }

    /// <summary>
    /// Finds a batch at or before an offset from which it is safe to scan: the index and the batch's own header agree
    /// on it.
    /// </summary>
    /// <returns>False if an index entry disagrees with its batch. The out values are valid in either case.</returns>
    [SkipLocalsInit]
    public bool TryFindStart(long offset, int end, out int position, out long baseOffset)
    {
        DamagedRange? precedingDamage = null;
        foreach (var range in Damage)
        {
            if (range.To <= offset)
            {
                precedingDamage = range;
            }
        }
        position = precedingDamage?.ResumePosition ?? 0;
        baseOffset = precedingDamage?.To ?? BaseOffset;

        var index = Offsets.FloorIndex(offset, out var entry);
        if (index < 0)
        {
            return true;
        }

        // Walk back through the index until an entry agrees with its batch.
        for (var wrongEntries = 0; wrongEntries < MaxWrongEntries; wrongEntries++)
        {
            var isIndexValid = wrongEntries == 0;
            if (precedingDamage is not null && entry.Offset < precedingDamage.To)
            {
                return isIndexValid;
            }

            var matchesBatch = TryReadHeader(entry.Position, end, out var header) && header.LastOffset == entry.Offset;
            if (matchesBatch && entry.Offset <= offset)
            {
                position = entry.Position;
                baseOffset = header.BaseOffset;
                return isIndexValid;
            }

            index--;
            if (index < 0)
            {
                return false;
            }

            entry = Offsets.ReadEntry(index);
        }

        return false;
    }

    [SkipLocalsInit]
    private bool TryReadHeader(int position, int end, out RecordBatchHeader header)
    {
        header = default;
        if (position < 0 || position > end - RecordBatchHeader.Size)
        {
            return false;
        }

        Span<byte> bytes = stackalloc byte[RecordBatchHeader.Size];
        var bytesRead = ReadIfPresent(position, bytes);
        return bytesRead == bytes.Length && RecordBatchHeader.TryRead(bytes, out header) == ErrorCode.None;
    }

    /// <summary>Finds the batch that holds <paramref name="offset"/>, or the first batch after it.</summary>
    /// <param name="position">
    /// The batch's position. If there is no such batch: <paramref name="end"/>, or the earlier position at which
    /// invalid bytes begin.
    /// </param>
    /// <returns>False if there is no such batch before the position <paramref name="end"/>.</returns>
    [SkipLocalsInit]
    public bool TryLocate(long offset, int end, out int position, out RecordBatchHeader header)
    {
        Span<byte> buffer = stackalloc byte[BatchScanner.BufferBytes];
        TryFindStart(offset, end, out position, out _);
        var scanner = new BatchScanner(File, Math.Clamp(position, 0, end), end, buffer);
        while (scanner.MoveNext())
        {
            if (scanner.Header.LastOffset < offset)
            {
                continue;
            }

            position = scanner.Position;
            header = scanner.Header;
            return true;
        }
        position = scanner.NextPosition;
        header = default;
        return false;
    }

    /// <summary>
    /// Restores the timestamps of an intact segment from the indexes and from the batches after the last index entry.
    /// </summary>
    /// <returns>The offset after the last batch; null if the file does not end with a whole batch.</returns>
    [SkipLocalsInit]
    public long? ReadTail()
    {
        ReadLargestTimestamp();
        Span<byte> buffer = stackalloc byte[BatchScanner.BufferBytes];
        if (ReadFirstTimestamp() is { } earliest)
        {
            FirstTimestamp = earliest;
        }

        var nextOffset = BaseOffset;
        TryFindStart(long.MaxValue, _size, out var start, out _);
        var scanner = new BatchScanner(File, start, _size, buffer);
        while (scanner.MoveNext())
        {
            TrackTimestamp(scanner.Header.MaxTimestamp, scanner.Header.LastOffset);
            if (scanner.Header.NextOffset <= nextOffset)
            {
                return null;
            }

            nextOffset = scanner.Header.NextOffset;
        }
        return scanner.Damaged ? null : nextOffset;
    }

    /// <returns>The maximum timestamp of the first batch; null in an empty segment.</returns>
    [SkipLocalsInit]
    public long? ReadFirstTimestamp()
    {
        Span<byte> buffer = stackalloc byte[RecordBatchHeader.Size];
        var scanner = new BatchScanner(File, 0, _size, buffer);
        if (_size <= 0 || !scanner.MoveNext())
        {
            return null;
        }

        return scanner.Header.MaxTimestamp;
    }

    /// <summary>Reads only the time index, which is enough for a sealed segment.</summary>
    public void ReadLargestTimestamp()
    {
        var (timestamp, offset) = Times.Last;
        Volatile.Write(ref _largestTimestamp, timestamp);
        OffsetOfLargestTimestamp = offset;
    }

    /// <summary>Empties the offset and time indexes and resets the timestamps.</summary>
    /// <param name="rebuild"><inheritdoc cref="IndexFile.MakeEmptyAndWritable" path="/param[@name='rebuild']"/></param>
    public void ResetIndexes(bool rebuild = false)
    {
        Offsets.File.MakeEmptyAndWritable(rebuild);
        Times.File.MakeEmptyAndWritable(rebuild);
        FirstTimestamp = null;
        Volatile.Write(ref _largestTimestamp, RecordBatchHeader.None);
        OffsetOfLargestTimestamp = BaseOffset;
        _bytesSinceIndexEntry = 0;
    }

    public void MakeWritable()
    {
        Offsets.File.MakeWritable();
        Times.File.MakeWritable();
        Transactions.File.MakeWritable();
    }

    /// <summary>Ends appending: the time index gets its closing entry, and the files get their final length.</summary>
    public void Seal(bool trim)
    {
        Times.MaybeAppend(_largestTimestamp, OffsetOfLargestTimestamp);
        Offsets.File.Seal();
        Times.File.Seal();
        Transactions.File.Seal();
        if (trim)
        {
            CutToSize();
            _isArrivalStored = false;
        }

        if (!_isArrivalStored)
        {
            StoreArrival();
        }
    }

    /// <summary>Makes the segment's current content durable. May run concurrently with the writer.</summary>
    public void Sync()
    {
        if (_size > 0 || _hasChanged)
        {
            File.Sync();
        }

        PersistIndexes(sync: true);
    }

    /// <inheritdoc cref="IndexFile.Persist(bool)"/>
    public void PersistIndexes(bool sync)
    {
        Offsets.File.Persist(sync);
        Times.File.Persist(sync);
        Transactions.File.Persist(sync);
    }

    /// <inheritdoc cref="IndexFile.WriteRebuilt"/>
    public void WriteRebuiltIndexes()
    {
        Offsets.File.WriteRebuilt();
        Times.File.WriteRebuilt();
        Transactions.File.WriteRebuilt();
    }

    /// <summary>Drops the batches from <paramref name="offset"/> on.</summary>
    /// <returns>Bytes dropped.</returns>
    public int TruncateTo(long offset)
    {
        var size = _size;

        // Also drop a damaged range that reaches the new end, because the log's end must be readable.
        foreach (var range in Damage.Reverse())
        {
            if (range.To >= offset)
            {
                offset = Math.Min(offset, range.From);
            }
        }
        var damaged = Damage.FirstOrDefault(range => range.From == offset);
        TryLocate(offset, damaged?.Position ?? size, out var position, out _);
        Damage = Damage.RemoveAll(range => range.Position >= position);
        Offsets.TruncateTo(offset);
        Times.TruncateTo(offset);
        MakeWritable();
        if (position > 0)
        {
            Transactions.TruncateTo(offset);
        }
        else
        {
            Transactions.Clear();
            NeedsRewrite = false;
        }

        _size = position;
        _hasChanged = true;
        _bytesSinceIndexEntry = 0;
        CutToSize();
        StoreArrival();
        _readPositions = new ReadPositions(BaseOffset);
        RecentChecks.Forget(this);
        FirstTimestamp = null;
        ReadTail();
        return size - position;
    }

    public bool TryAcquire()
    {
        var holders = Volatile.Read(ref _holders);
        while (holders > 0)
        {
            var actualHolders = Interlocked.CompareExchange(ref _holders, holders + 1, holders);
            if (actualHolders == holders)
            {
                return true;
            }

            holders = actualHolders;
        }
        return false;
    }

    /// <summary>
    /// Calls <see cref="DropHold"/>, and <see cref="CloseAndDeleteIfMarked"/> if the caller was the last holder.
    /// </summary>
    public void Release()
    {
        var wasLastHold = DropHold();
        if (wasLastHold)
        {
            CloseAndDeleteIfMarked();
        }
    }

    /// <returns>
    /// True if the caller was the last holder, and must now call <see cref="CloseAndDeleteIfMarked"/>.
    /// </returns>
    public bool DropHold() => Interlocked.Decrement(ref _holders) == 0;

    /// <summary>Closes the files, and deletes them if they are marked for deletion, which can be slow.</summary>
    public void CloseAndDeleteIfMarked()
    {
        CloseFiles();
        if (!_markedForDeletion)
        {
            return;
        }

        // Delete only renamed files. If a rename has failed, the log was reopened, and may use that file again.
        foreach (var path in FilePaths.Where(path => path.EndsWith(LogFiles.DeletedSuffix, StringComparison.Ordinal)))
        {
            _disk.DeleteFile(path);
        }
    }

    public bool IsMarkedForDeletion => _markedForDeletion;

    /// <summary>
    /// Called when the log closes. Remaining holders can no longer open the files, because their paths may soon belong
    /// to another log.
    /// </summary>
    public void PreventReopen()
    {
        File.PreventReopen();
        Offsets.File.PreventReopen();
        Times.File.PreventReopen();
        Transactions.File.PreventReopen();
    }

    /// <summary>Renames the files to <c>.deleted</c>; they are deleted with the last <see cref="Release"/>.</summary>
    public void MarkForDeletion()
    {
        _markedForDeletion = true;
        var mark = LogFiles.DeletedSuffix;
        // Find a free name: an earlier segment with the same base offset may still wait for deletion, and have readers.
        for (var i = 1; _disk.FileExists(GetFilePath(LogFiles.LogSuffix) + mark); i++)
        {
            mark = $".{i}{LogFiles.DeletedSuffix}";
        }

        File.Rename(GetFilePath(LogFiles.LogSuffix) + mark);
        RenameIndexes(mark);
    }

    /// <summary>Renames the index files to the segment's name plus the given suffix.</summary>
    public void RenameIndexes(string mark)
    {
        Offsets.File.Rename(GetFilePath(LogFiles.IndexSuffix) + mark);
        Times.File.Rename(GetFilePath(LogFiles.TimeIndexSuffix) + mark);
        Transactions.File.Rename(GetFilePath(LogFiles.TransactionIndexSuffix) + mark);
    }

    /// <summary>Closes and deletes the files of a segment that never was a part of the log.</summary>
    public void Discard()
    {
        CloseFiles();
        foreach (var path in FilePaths)
        {
            _disk.DeleteFile(path);
        }
    }

    private void CloseFiles()
    {
        File.Dispose();
        Offsets.Dispose();
        Times.Dispose();
        Transactions.Dispose();
    }

    private void TrackTimestamp(long timestamp, long lastOffset)
    {
        if (timestamp <= _largestTimestamp)
        {
            return;
        }

        OffsetOfLargestTimestamp = lastOffset;
        Volatile.Write(ref _largestTimestamp, timestamp);
    }
}
