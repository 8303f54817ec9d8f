using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>Why a request for a key cannot be served now.</summary>
internal sealed class KeyRequestException(ErrorCode error, string? message = null) : Exception(message)
{
    public ErrorCode Error { get; } = error;

    public string? Detail { get; } = message;
}

/// <summary>One key of a leader's log below some offset: its entries in the index, and which of them stand for committed records.</summary>
/// <remarks>Serves one request. Its methods throw <see cref="KeyRequestException"/>, and what the log throws.</remarks>
/// <param name="start">The partition's first offset.</param>
internal sealed class KeyView(Replica replica, Log log, KeyHash hash, long start, TimeProvider time) : IDisposable
{
    private const int EntriesAtOnce = 256;

    private PooledBytes? _batch;
    private PooledBytes? _unpacked;
    private RecordBatchHeader? _header;
    private bool _isAborted;

    /// <summary>Where the current record begins among those of the batch, and its offset. Reading goes on from there.</summary>
    private (int Position, long Offset) _current;

    public long Start => start;

    /// <summary>The bytes of all batches that were read.</summary>
    public long BytesRead { get; private set; }

    /// <summary>The header of the batch that <see cref="MoveToAsync"/> has read.</summary>
    public RecordBatchHeader Header => _header!.Value;

    private ReadOnlySpan<byte> Records => _unpacked is null ? _batch!.Span[RecordBatchHeader.Size..] : _unpacked.Span;

    public static KeyRequestException NotIndexed(Replica replica, string? failure = null) => new(
        ErrorCode.OffsetNotAvailable,
        failure is null
            ? $"The key index of {replica.TopicPartition} is being built from the log. Try again later."
            : $"The key index of {replica.TopicPartition} cannot follow the log: {failure}");

    /// <param name="of">The key's hash, or that of one of its append ids.</param>
    public KeyEntry? FindLast(KeyHash of, long below) =>
        !log.Keys.TryFindLast(of, start, below, out var entry) ? throw NotIndexed(replica) : entry?.Offset >= start ? entry : null;

    /// <summary>The key's entries in a range, ascending.</summary>
    public IEnumerable<KeyEntry> Entries(long from, long below)
    {
        for (from = Math.Max(from, start); from < below;)
        {
            if (!log.Keys.TryCollect(hash, from, below, EntriesAtOnce, out var entries)) throw NotIndexed(replica);
            foreach (var entry in entries) yield return entry;
            from = entries.Count < EntriesAtOnce ? below : entries[^1].Offset + 1;
        }
    }

    /// <summary>The offset of the key's first record in a range that belongs to a transaction; null if there is none.</summary>
    public long? FindTransactional(long from, long below) =>
        from >= below ? null : Entries(from, below).Where(entry => entry.MayBeAborted).Select(entry => (long?)entry.Offset).FirstOrDefault();

    /// <summary>Where to begin reading, without the entries whose records compaction has removed.</summary>
    public long SkipCompacted(long from, long below)
    {
        var cleaned = Math.Min(below, log.Keys.CleanedOffset);
        var last = cleaned > Math.Max(from, start) ? FindLast(hash, cleaned) : null;
        while (last is { MayBeAborted: true } entry) last = FindLast(hash, entry.Offset);
        return Math.Max(from, last?.Offset ?? 0);
    }

    /// <summary>The key's last entry that is not aborted. All of its transactions below the offset must have ended.</summary>
    public async ValueTask<KeyEntry?> FindLatestAsync(long below)
    {
        var last = FindLast(hash, below);
        while (last is { MayBeAborted: true } entry)
        {
            await MoveToAsync(entry);
            if (TryRead(entry, out _)) break;
            last = FindLast(hash, _isAborted ? Header.BaseOffset : entry.Offset);
        }
        return last;
    }

    /// <summary>The last record of the key's append with this id; null if the log has none.</summary>
    public async ValueTask<KeyEntry?> FindAppendAsync(KeyHash id, long below)
    {
        if (FindLast(id, below) is { } found) return found;
        // The index forgets the ids of compacted offsets. The key has one record there, which has its own in a header.
        var cleaned = Math.Min(below, log.Keys.CleanedOffset);
        if (cleaned <= start || await FindLatestAsync(cleaned) is not { } kept) return null;
        await MoveToAsync(kept);
        return TryRead(kept, out var record) && hash.WithAppendId(KeyBatches.AppendIdOf(record)) == id ? kept : null;
    }

    /// <summary>Reads an entry's batch, unless it is the current one.</summary>
    public ValueTask MoveToAsync(KeyEntry entry) =>
        _header is { } header && entry.Offset >= _current.Offset && entry.Offset <= header.LastOffset ? default : LoadAsync(entry);

    /// <summary>Finds an entry's record, after <see cref="MoveToAsync"/>. False if it is aborted, or no longer in the log.</summary>
    public bool TryRead(KeyEntry entry, out RecordView record)
    {
        record = default;
        if (_header is not { BaseOffset: var baseOffset } || _isAborted) return false;
        var from = _current.Position;
        var reader = new RecordReader(Records[from..]);
        for (var at = from; reader.TryRead(out record); at = from + reader.Position)
        {
            _current = (at, baseOffset + record.OffsetDelta);
            if (_current.Offset >= entry.Offset) return _current.Offset == entry.Offset && record.HasKey && KeyHash.Of(record.Key) == hash;
        }
        if (reader.Failed)
        {
            throw new InvalidDataException($"The batch at offset {baseOffset} holds a malformed record.");
        }

        return false;
    }

    public void Dispose()
    {
        _batch?.Dispose();
        _unpacked?.Dispose();
    }

    private static bool Covers(in AbortedTransaction aborted, in RecordBatchHeader header) =>
        aborted.ProducerId == header.ProducerId && aborted.FirstOffset <= header.LastOffset && header.LastOffset <= aborted.LastOffset;

    private async ValueTask LoadAsync(KeyEntry entry)
    {
        _batch ??= new PooledBytes(RecordBatchHeader.Size);
        _unpacked?.Dispose();
        _unpacked = null;
        _header = null;
        _isAborted = false;
        var error = KeyBatches.Read(log, entry, _batch);
        if (error is not (ErrorCode.None or ErrorCode.OffsetOutOfRange))
        {
            throw new KeyRequestException(
                error, error == ErrorCode.CorruptMessage ? $"The log of {replica.TopicPartition} is damaged at offset {entry.Offset}." : null);
        }
        IEnumerable<AbortedTransaction> aborted = entry.MayBeAborted && error == ErrorCode.None
            ? log.AbortedTransactions(entry.Offset, entry.Offset + 1)
            : [];
        // Checked last: the list lacks the transactions of a segment that was deleted meanwhile.
        var localStart = log.LogStartOffset;
        if (entry.Offset < localStart)
        {
            _batch.Clear();
            // Skipping the record would make an older one pass for the latest.
            if (entry.Offset < replica.StartOffset) throw new KeyRequestException(ErrorCode.OffsetNotAvailable, "Records were deleted meanwhile.");
            var found = await TieredBatches.ReadAsync(replica, entry.Offset, localStart, maxBytes: 0, time)
                ?? throw new KeyRequestException(
                    ErrorCode.OffsetNotAvailable, $"Tiered storage has not returned offset {entry.Offset} of {replica.TopicPartition} yet.");
            _batch.Append(found.Records.Span);
            aborted = found.Aborted;
        }
        BytesRead += _batch.Length;
        if (RecordBatchHeader.TryRead(_batch.Span, out var header) != ErrorCode.None || header.IsControl || header.BaseOffset > entry.Offset) return;
        _isAborted = header.IsTransactional && aborted.Any(transaction => Covers(transaction, header));
        _unpacked = _isAborted ? null : KeyBatches.Unpack(header, _batch.Span);
        BytesRead += _unpacked?.Length ?? 0;
        _header = header;
        _current = (0, header.BaseOffset);
    }
}
