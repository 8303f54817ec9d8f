using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>Why a request for a key cannot be served now.</summary>
internal sealed class KeyRequestException(ErrorCode error, string? message = null) : Exception(message)
{
    public ErrorCode Error { get; } = error;

    public string? Detail { get; } = message;
}

/// <summary>
/// Reads one key from a leader's log: finds the key's index entries, and determines which refer to committed records.
/// </summary>
/// <remarks>Serves one request. Its methods throw <see cref="KeyRequestException"/>, and what the log throws.</remarks>
/// <param name="start">The partition's first offset.</param>
internal sealed class KeyView(Replica replica, Log log, KeyHash hash, long start, TimeProvider time) : IDisposable
{
    private const int EntriesPerLookup = 256;

    private PooledBytes? _batch;
    private PooledBytes? _decompressedRecords;
    private RecordBatchHeader? _header;
    private bool _isAborted;

    /// <summary>
    /// The current record's byte position within the batch's records, and its offset. Reading resumes there.
    /// </summary>
    private (int Position, long Offset) _cursor;

    public long Start => start;

    /// <summary>The bytes of all batches that were read.</summary>
    public long BytesRead { get; private set; }

    /// <summary>The header of the batch that <see cref="MoveToAsync"/> has read.</summary>
    public RecordBatchHeader Header => _header!.Value;

    /// <summary>The uncompressed records of that batch.</summary>
    public ReadOnlySpan<byte> Records =>
        _decompressedRecords is null ? _batch!.Span[RecordBatchHeader.Size..] : _decompressedRecords.Span;

    public static KeyRequestException CreateNotIndexedError(Replica replica, string? failure = null)
    {
        var message = failure switch
        {
            null => $"The key index of {replica.TopicPartition} is being built from the log. Try again later.",
            _ => $"The key index of {replica.TopicPartition} cannot follow the log: {failure}",
        };
        return new(ErrorCode.OffsetNotAvailable, message);
    }

    /// <param name="keyOrAppendId">The key's hash, or that of one of its append ids.</param>
    public KeyEntry? FindLast(KeyHash keyOrAppendId, long below)
    {
        if (!log.Keys.TryFindLast(keyOrAppendId, start, below, out var entry))
        {
            throw CreateNotIndexedError(replica);
        }

        return entry is { } found && found.Offset >= start ? found : null;
    }

    /// <summary>The key's entries in a range, ascending.</summary>
    public IEnumerable<KeyEntry> EnumerateEntries(long from, long below)
    {
        var nextOffset = Math.Max(from, start);
        while (nextOffset < below)
        {
            if (!log.Keys.TryCollect(hash, nextOffset, below, EntriesPerLookup, out var entries))
            {
                throw CreateNotIndexedError(replica);
            }

            foreach (var entry in entries)
            {
                yield return entry;
            }

            if (entries.Count < EntriesPerLookup)
            {
                yield break;
            }

            nextOffset = entries[^1].Offset + 1;
        }
    }

    /// <summary>
    /// The offset of the key's first record in a range that belongs to a transaction; null if there is none.
    /// </summary>
    public long? FindTransactional(long from, long below)
    {
        if (from >= below)
        {
            return null;
        }

        foreach (var entry in EnumerateEntries(from, below))
        {
            if (entry.MayBeAborted)
            {
                return entry.Offset;
            }
        }

        return null;
    }

    /// <summary>Returns the offset at which to start reading, skipping entries that compaction has removed.</summary>
    public long SkipCompacted(long from, long below)
    {
        var cleanedEnd = Math.Min(below, log.Keys.CleanedOffset);
        var last = cleanedEnd > Math.Max(from, start) ? FindLast(hash, cleanedEnd) : null;
        while (last is { MayBeAborted: true } entry)
        {
            last = FindLast(hash, entry.Offset);
        }

        return Math.Max(from, last?.Offset ?? 0);
    }

    /// <summary>
    /// The key's last entry that is not aborted. All of its transactions below the offset must have ended.
    /// </summary>
    public async ValueTask<KeyEntry?> FindLatestAsync(long below)
    {
        var last = FindLast(hash, below);
        while (last is { MayBeAborted: true } entry)
        {
            await MoveToAsync(entry);
            if (TryRead(entry, out _))
            {
                break;
            }

            // An aborted batch is skipped as a whole.
            var searchBelow = _isAborted ? Header.BaseOffset : entry.Offset;
            last = FindLast(hash, searchBelow);
        }

        return last;
    }

    /// <summary>The last record of the key's append with this id; null if the log has none.</summary>
    public async ValueTask<KeyEntry?> FindAppendAsync(KeyHash id, long below)
    {
        if (FindLast(id, below) is { } found)
        {
            return found;
        }

        // The index drops the append ids of compacted offsets. The key has only one record left there, which carries
        // its append id in a header.
        var cleanedEnd = Math.Min(below, log.Keys.CleanedOffset);
        if (cleanedEnd <= start)
        {
            return null;
        }

        if (await FindLatestAsync(cleanedEnd) is not { } retainedEntry)
        {
            return null;
        }

        await MoveToAsync(retainedEntry);
        var hasSameId = TryRead(retainedEntry, out var record)
            && hash.WithAppendId(KeyBatches.AppendIdOf(record)) == id;
        return hasSameId ? retainedEntry : null;
    }

    /// <summary>Reads an entry's batch, unless it is the current one.</summary>
    public ValueTask MoveToAsync(KeyEntry entry)
    {
        var isLoaded = _header is { } header && entry.Offset >= _cursor.Offset && entry.Offset <= header.LastOffset;
        return isLoaded ? ValueTask.CompletedTask : LoadBatchAsync(entry);
    }

    /// <summary>
    /// Finds an entry's record, after <see cref="MoveToAsync"/>. False if it is aborted, or no longer in the log.
    /// </summary>
    public bool TryRead(KeyEntry entry, out RecordView record)
    {
        record = default;
        if (_header is null || _isAborted)
        {
            return false;
        }

        var baseOffset = Header.BaseOffset;
        var startPosition = _cursor.Position;
        var reader = new RecordReader(Records[startPosition..]);
        var recordPosition = startPosition;
        while (reader.TryRead(out record))
        {
            _cursor = (recordPosition, baseOffset + record.OffsetDelta);
            if (_cursor.Offset >= entry.Offset)
            {
                return _cursor.Offset == entry.Offset && record.HasKey && KeyHash.Of(record.Key) == hash;
            }

            recordPosition = startPosition + reader.Position;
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
        _decompressedRecords?.Dispose();
    }

    private static bool ContainsBatch(in AbortedTransaction aborted, in RecordBatchHeader header) =>
        aborted.ProducerId == header.ProducerId
        && aborted.FirstOffset <= header.LastOffset
        && header.LastOffset <= aborted.LastOffset;

    private async ValueTask LoadBatchAsync(KeyEntry entry)
    {
        _batch ??= new PooledBytes(RecordBatchHeader.Size);
        _decompressedRecords?.Dispose();
        _decompressedRecords = null;
        _header = null;
        _isAborted = false;
        var aborted = ReadLocalBatch(entry, _batch);

        // Check the log start offset after the read: if the segment was deleted meanwhile, its aborted transactions
        // are missing from the result.
        var localStart = log.LogStartOffset;
        if (entry.Offset < localStart)
        {
            _batch.Clear();
            // Fail rather than skip the record, because an older record would then be mistaken for the latest.
            if (entry.Offset < replica.StartOffset)
            {
                throw new KeyRequestException(ErrorCode.OffsetNotAvailable, "Records were deleted meanwhile.");
            }

            var tiered = await TieredBatches.ReadAsync(replica, entry.Offset, localStart, maxBytes: 0, time)
                ?? throw new KeyRequestException(
                    ErrorCode.OffsetNotAvailable,
                    $"Tiered storage has not returned offset {entry.Offset} of {replica.TopicPartition} yet.");
            _batch.Append(tiered.Records.Span);
            aborted = tiered.Aborted;
        }

        BytesRead += _batch.Length;
        OpenBatch(entry, _batch.Span, aborted);
    }

    /// <returns>The aborted transactions that may contain the entry.</returns>
    private IEnumerable<AbortedTransaction> ReadLocalBatch(KeyEntry entry, PooledBytes destination)
    {
        var error = KeyBatches.Read(log, entry, destination);
        switch (error)
        {
            case ErrorCode.None when entry.MayBeAborted:
                return log.AbortedTransactions(entry.Offset, entry.Offset + 1);
            case ErrorCode.None or ErrorCode.OffsetOutOfRange:
                return [];
            case ErrorCode.CorruptMessage:
                throw new KeyRequestException(
                    error, $"The log of {replica.TopicPartition} is damaged at offset {entry.Offset}.");
            default:
                throw new KeyRequestException(error);
        }
    }

    /// <summary>Makes the batch the current one, unless it cannot hold the entry's record.</summary>
    private void OpenBatch(KeyEntry entry, ReadOnlySpan<byte> batch, IEnumerable<AbortedTransaction> aborted)
    {
        var isValid = RecordBatchHeader.TryRead(batch, out var header) == ErrorCode.None;
        if (!isValid || header.IsControl || header.BaseOffset > entry.Offset)
        {
            return;
        }

        _isAborted = header.IsTransactional && aborted.Any(transaction => ContainsBatch(transaction, header));
        if (!_isAborted)
        {
            _decompressedRecords = KeyBatches.Unpack(header, batch);
            BytesRead += _decompressedRecords?.Length ?? 0;
        }

        _header = header;
        _cursor = (0, header.BaseOffset);
    }
}
