using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>A table's updates that wait to be emitted: the last one of each key.</summary>
internal sealed class SuppressBuffer<TKey, TValue>(
    string name,
    BufferEntries entries,
    ISerde<TKey> keys,
    ISerde<TValue> values,
    TaskContext context,
    Changelog? changelog) : IPersistentStore
{
    private readonly SerdeBytes<TKey> _keys = new(keys, changelog?.Topic ?? name, isKey: true);
    private readonly SerdeBytes<TValue> _values = new(values, changelog?.Topic ?? name, isKey: false);

    /// <summary>Keys whose entries have changed since the last <see cref="WriteToChangelog"/>.</summary>
    private readonly HashSet<byte[]> _dirtyKeys = new(ByteKeys.Instance);

    public string Name => name;

    public long Count => entries.Count;

    public long SizeBytes => entries.SizeBytes;

    /// <summary>The saved format; null, which prevents saving, while there are unlogged changes.</summary>
    public string? Shape => _dirtyKeys.Count == 0 ? entries.GetType().Name : null;

    /// <summary>The time of the next entry to emit; null if the buffer is empty.</summary>
    public long? FirstTimeMs => entries.FirstTimeMs;

    /// <param name="timeMs">
    /// The time that decides when the entry is emitted. An entry that is already buffered keeps its time.
    /// </param>
    public void Put(long timeMs, in Record<TKey, Change<TValue>> record)
    {
        using var keyBytes = _keys.Write(record.Key);
        var buffered = entries.Get(keyBytes.Span);
        var old = SerializeValue(record.Value.Old);
        var leavesAt = timeMs;
        var prior = old;
        if (buffered is not null)
        {
            prior = BufferedChange.Read(buffered, out leavesAt).Prior;
        }

        var change = new BufferedChange(
            context.Source, record.TimestampMs, record.Headers, prior, old, SerializeValue(record.Value.New));
        entries.Put(keyBytes.Span, leavesAt, change.Write(leavesAt), change.EstimateSize(keyBytes.Span.Length));
        MarkDirty(keyBytes.Span);
    }

    /// <summary>Returns the next entry to emit, with the partition and offset of its source record.</summary>
    public (Record<TKey, Change<TValue>> Record, (TopicPartition Partition, long Offset)? Source) PeekFirst()
    {
        var (_, keyBytes, value) = entries.First ?? throw new InvalidOperationException("Nothing waits.");
        var buffered = BufferedChange.Read(value, out _);
        var key = new Maybe<TKey>(_keys.Read(keyBytes));

        // Later steps have not seen the updates that were held back, so their old value is the one before all of them.
        var change = new Maybe<Change<TValue>>(
            new Change<TValue>(DeserializeValue(buffered.New), DeserializeValue(buffered.Prior)));
        var record = new Record<TKey, Change<TValue>>(key, change, buffered.TimestampMs, buffered.Headers);
        return (record, buffered.Source);
    }

    public void RemoveFirst()
    {
        if (entries.First is { } first)
        {
            entries.Remove(first.Key);
            MarkDirty(first.Key);
        }
    }

    /// <summary>The value that was last emitted for a key with a buffered update.</summary>
    /// <returns>False if the key has no buffered update.</returns>
    public bool TryGetPrior(TKey key, out Maybe<TValue> prior)
    {
        using var bytes = _keys.Write(key);
        var buffered = entries.Get(bytes.Span);
        if (buffered is null)
        {
            prior = default;
            return false;
        }

        prior = DeserializeValue(BufferedChange.Read(buffered, out _).Prior);
        return true;
    }

    /// <summary>
    /// Writes the changes to the changelog. An entry that was added and removed since the last call is written as a
    /// tombstone.
    /// </summary>
    public void WriteToChangelog()
    {
        if (changelog is null || _dirtyKeys.Count == 0)
        {
            return;
        }

        var now = context.Time.GetUtcNow().ToUnixTimeMilliseconds();
        foreach (var key in _dirtyKeys)
        {
            var buffered = entries.Get(key);
            var headers = buffered is null ? null : BufferedChange.Version;
            changelog.Write(key, buffered?.AsMemory(), now, headers);
        }

        _dirtyKeys.Clear();
    }

    public void Restore(ReadOnlySpan<byte> key, byte[]? value, long timestampMs)
    {
        if (value is null)
        {
            entries.Remove(key);
            return;
        }

        var change = BufferedChange.Read(value, out var leavesAt);
        entries.Put(key, leavesAt, value, change.EstimateSize(key.Length));
    }

    public void Save(StateWriter writer) => entries.Save(writer);

    public void Load(StateReader reader) => entries.Load(reader);

    public void Close() => entries.Close();

    private void MarkDirty(ReadOnlySpan<byte> key)
    {
        if (changelog is not null)
        {
            _dirtyKeys.GetAlternateLookup<ReadOnlySpan<byte>>().Add(key);
        }
    }

    private byte[]? SerializeValue(in Maybe<TValue> value)
    {
        if (!value.Has)
        {
            return null;
        }

        using var bytes = _values.Write(value.Value);
        return bytes.Span.ToArray();
    }

    private Maybe<TValue> DeserializeValue(byte[]? bytes) =>
        bytes is null ? default : new Maybe<TValue>(_values.Read(bytes));
}
