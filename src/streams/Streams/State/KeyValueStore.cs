using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Stores a value and its timestamp for each key.</summary>
internal class KeyValueStore<TKey, TValue>(
    string name, ByteMap entries, ISerde<TKey> keys, ISerde<TValue> values, TaskContext context, Changelog? changelog)
    : IKeyValueStore<TKey, TValue>, IReadOnlyVersions<TKey, TValue>, IPersistentStore, IRawKeys
{
    /// <summary>The size of the timestamp that precedes the value in each entry.</summary>
    private protected const int TimeBytes = HeadroomBytes.Headroom;

    protected readonly SerdeBytes<TKey> Keys = new(keys, changelog?.Topic ?? name, isKey: true);
    private readonly SerdeBytes<TValue> _values = new(values, changelog?.Topic ?? name, isKey: false);

    public string Name => name;

    public long Count => entries.Count;

    public virtual string? Shape => entries.Shape;

    public IEnumerable<byte[]> RawKeys => entries.Scan().Select(entry => entry.Key);

    public Stamped<TValue> Get(TKey key)
    {
        using var bytes = Keys.Write(key);
        return entries.Get(bytes.Span) is { } found ? DecodeEntry(found) : default;
    }

    /// <summary>Returns the key's value at the given time, or its latest value if the store has no history.</summary>
    public virtual Stamped<TValue> GetAsOf(TKey key, long timestampMs) => Get(key);

    public virtual IReadOnlyList<Versioned<TValue>> VersionsOf(
        TKey key, DateTimeOffset? from = null, DateTimeOffset? to = null)
    {
        var latest = Get(key);
        if (!latest.Has)
        {
            return [];
        }

        var validFrom = DateTimeOffset.FromUnixTimeMilliseconds(latest.TimestampMs);
        var beginsAfterRange = to is not null && validFrom > to;
        var isRangeEmpty = from is not null && to is not null && from > to;
        if (beginsAfterRange || isRangeEmpty)
        {
            return [];
        }

        return [new(latest.Value, validFrom, Until: null)];
    }

    /// <param name="value">A missing value deletes the entry.</param>
    public PutResult Put(TKey key, in Maybe<TValue> value, long timestampMs)
    {
        using var keyBytes = Keys.Write(key);
        byte[]? entry = null;
        if (value.Has)
        {
            using var valueBytes = _values.Write(value.Value);
            entry = PrependTimestamp(valueBytes.Span, timestampMs);
        }

        var result = PutEntry(keyBytes.Span, entry, timestampMs);
        if (changelog is not null)
        {
            Log(changelog, keyBytes.Memory, entry, timestampMs, result);
        }

        return result;
    }

    public void Restore(ReadOnlySpan<byte> key, byte[]? value, long timestampMs)
    {
        var entry = value is null ? null : PrependTimestamp(value, timestampMs);
        RestoreEntry(key, entry, timestampMs);
    }

    public void RestoreWithHeadroom(ReadOnlySpan<byte> key, byte[]? value, long timestampMs)
    {
        if (value is not null)
        {
            BinaryPrimitives.WriteInt64BigEndian(value, timestampMs);
        }

        RestoreEntry(key, value, timestampMs);
    }

    public virtual void RestoreBorrowed(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long timestampMs)
    {
        if (TimeBytes + value.Length > PackedEntries.SmallValueBytes)
        {
            entries.Put(key, PrependTimestamp(value, timestampMs));
            return;
        }

        Span<byte> entry = stackalloc byte[PackedEntries.SmallValueBytes];
        BinaryPrimitives.WriteInt64BigEndian(entry, timestampMs);
        value.CopyTo(entry[TimeBytes..]);
        entries.PutSmall(key, entry[..(TimeBytes + value.Length)]);
    }

    public void BeginRestore() => entries.BeginRestore();

    public void EndRestore() => entries.EndRestore();

    public virtual void Save(StateWriter writer) => entries.Save(writer);

    public virtual void Load(StateReader reader) => entries.Load(reader);

    public virtual void Close() => entries.Close();

    private protected virtual void RestoreEntry(ReadOnlySpan<byte> key, byte[]? entry, long timestampMs) =>
        PutEntry(key, entry, timestampMs);

    private protected virtual PutResult PutEntry(ReadOnlySpan<byte> key, byte[]? entry, long timestampMs)
    {
        if (entry is null)
        {
            entries.Remove(key);
        }
        else
        {
            entries.Put(key, entry);
        }

        return PutResult.Latest;
    }

    private protected virtual void Log(
        Changelog changelog, ReadOnlyMemory<byte> key, byte[]? entry, long timestampMs, PutResult result) =>
        changelog.Write(key, entry?.AsMemory(TimeBytes), timestampMs, isKept: true);

    private protected Stamped<TValue> DecodeEntry(byte[] entry) =>
        new(new Maybe<TValue>(_values.Read(entry.AsSpan(TimeBytes))), BinaryPrimitives.ReadInt64BigEndian(entry));

    bool IReadOnlyKeyValueStore<TKey, TValue>.TryGet(TKey key, [MaybeNullWhen(false)] out TValue value)
    {
        var found = Get(key);
        value = found.Value;
        return found.Has;
    }

    IEnumerable<KeyValuePair<TKey, TValue>> IReadOnlyKeyValueStore<TKey, TValue>.All() =>
        entries.Scan().Select(DecodePair);

    IEnumerable<KeyValuePair<TKey, TValue>> IReadOnlyKeyValueStore<TKey, TValue>.Range(TKey from, TKey to) =>
        entries.Scan(SerializeKey(from), SerializeKey(to)).Select(DecodePair);

    IEnumerable<KeyValuePair<TKey, TValue>> IReadOnlyKeyValueStore<TKey, TValue>.ReverseAll() =>
        entries.ScanBack().Select(DecodePair);

    IEnumerable<KeyValuePair<TKey, TValue>> IReadOnlyKeyValueStore<TKey, TValue>.ReverseRange(TKey from, TKey to) =>
        entries.ScanBack(SerializeKey(from), SerializeKey(to)).Select(DecodePair);

    public IEnumerable<KeyValuePair<TKey, TValue>> WithPrefix<TPrefix>(TPrefix prefix, ISerde<TPrefix>? format = null)
    {
        var serde = new SerdeBytes<TPrefix>(
            format ?? SerdeSource.Default.For<TPrefix>(), changelog?.Topic ?? name, isKey: true);
        using var bytes = serde.Write(prefix);
        return entries.ScanPrefix(bytes.Span.ToArray()).Select(DecodePair);
    }

    void IKeyValueStore<TKey, TValue>.Put(TKey key, TValue value) => Put(key, Maybe.Of(value), RecordTimeMs);

    void IKeyValueStore<TKey, TValue>.Delete(TKey key) => Put(key, default, RecordTimeMs);

    /// <summary>The timestamp for entries that a processor writes: the time of the current record.</summary>
    private long RecordTimeMs => context.RecordTimeMs;

    private static byte[] PrependTimestamp(ReadOnlySpan<byte> value, long timestampMs)
    {
        var entry = GC.AllocateUninitializedArray<byte>(TimeBytes + value.Length);
        BinaryPrimitives.WriteInt64BigEndian(entry, timestampMs);
        value.CopyTo(entry.AsSpan(TimeBytes));
        return entry;
    }

    private byte[] SerializeKey(TKey key)
    {
        using var bytes = Keys.Write(key);
        return bytes.Span.ToArray();
    }

    private KeyValuePair<TKey, TValue> DecodePair(KeyValuePair<byte[], byte[]> entry) =>
        new(Keys.Read(entry.Key), DecodeEntry(entry.Value).Value);
}
