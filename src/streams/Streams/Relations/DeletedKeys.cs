using System.Buffers;

namespace Milena.Streams;

/// <summary>
/// Removes the entries of <see cref="LatestRows{T}"/> that have held only tombstones for a day, as compaction does by
/// default. Otherwise the state would grow with every key that was ever deleted.
/// </summary>
/// <remarks>
/// The keys wait in a queue of batches in the table's own store, which so needs no order. The encoding is that of
/// <see cref="StateBytes"/>:
/// <code>
/// key        value
/// 1          the number of the oldest batch, and that of the next batch
/// 2, number  when the batch was written; then each entry's key, and the timestamp of its winning tombstone
/// </code>
/// </remarks>
internal sealed class DeletedKeys
{
    private const long RetentionMs = TimeSpan.MillisecondsPerDay;
    private const byte BatchPrefix = 2;

    /// <summary>Bounds the work that one commit does for a backlog.</summary>
    private const int MaxBatchesPerCall = 16;
    private const int MaxBatchBytes = 64 << 10;

    private readonly RelationStore _store;
    private readonly TimeProvider _time;
    private readonly ArrayBufferWriter<byte> _batch = new();
    private long _firstNumber;
    private long _nextNumber;

    /// <summary>No batch expires before this time.</summary>
    private long _nextExpiryMs = long.MinValue;

    public DeletedKeys(RelationStore store, TimeProvider time)
    {
        _store = store;
        _time = time;
        if (store.TryRead(RangeKey, out var range))
        {
            _firstNumber = StateBytes.ReadNumber(ref range);
            _nextNumber = StateBytes.ReadNumber(ref range);
        }
    }

    private static ReadOnlySpan<byte> RangeKey => [1];

    private long NowMs => _time.GetUtcNow().ToUnixTimeMilliseconds();

    public void Add(ReadOnlySpan<byte> key, long timestampMs)
    {
        if (_batch.WrittenCount == 0)
        {
            StateBytes.WriteNumber(_batch, NowMs);
        }

        StateBytes.WriteBytes(_batch, key);
        StateBytes.WriteNumber(_batch, timestampMs);
        if (_batch.WrittenCount >= MaxBatchBytes)
        {
            Save();
        }
    }

    /// <summary>Stores the keys that were added. Call it before each commit.</summary>
    public void Save()
    {
        if (_batch.WrittenCount == 0)
        {
            return;
        }

        _store.Write(BuildBatchKey(_nextNumber), _batch.WrittenSpan);
        _batch.ResetWrittenCount();
        _nextNumber++;
        SaveRange();
    }

    public void RemoveExpired()
    {
        for (var count = 0; count < MaxBatchesPerCall && _firstNumber < _nextNumber && NowMs >= _nextExpiryMs; count++)
        {
            RemoveFirstBatchIfExpired();
        }
    }

    private void RemoveFirstBatchIfExpired()
    {
        if (!_store.TryRead(BuildBatchKey(_firstNumber), out var batch))
        {
            throw RelationStore.CreateMissingRowError();
        }

        _nextExpiryMs = StateBytes.ReadNumber(ref batch) + RetentionMs;
        if (NowMs < _nextExpiryMs)
        {
            return;
        }

        while (!batch.IsEmpty)
        {
            var key = StateBytes.ReadBytes(ref batch);
            RemoveUnlessRewritten(key, StateBytes.ReadNumber(ref batch));
        }

        _store.Remove(BuildBatchKey(_firstNumber));
        _firstNumber++;
        SaveRange();
    }

    private void RemoveUnlessRewritten(ReadOnlySpan<byte> key, long timestampMs)
    {
        if (_store.TryRead(key, out var entry)
            && KeyEntry.HasOnlyTombstones(entry)
            && KeyEntry.FindWinner(entry).TimestampMs == timestampMs)
        {
            _store.Remove(key, entry.Length);
        }
    }

    private void SaveRange()
    {
        _store.ValueBuffer.ResetWrittenCount();
        StateBytes.WriteNumber(_store.ValueBuffer, _firstNumber);
        StateBytes.WriteNumber(_store.ValueBuffer, _nextNumber);
        _store.Write(RangeKey, _store.ValueBuffer.WrittenSpan);
    }

    private ReadOnlySpan<byte> BuildBatchKey(long number)
    {
        _store.KeyBuffer.ResetWrittenCount();
        _store.KeyBuffer.Write([BatchPrefix]);
        StateBytes.WriteNumber(_store.KeyBuffer, number);
        return _store.KeyBuffer.WrittenSpan;
    }
}
