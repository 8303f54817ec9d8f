using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Stores a value and its timestamp for each key and window.</summary>
internal sealed class WindowStore<TKey, TValue>(
    string name, WindowEntries entries, TimeSpan size, ISerde<TKey> keys, ISerde<TValue> values, Changelog? changelog)
    : ExpiringStore(entries, changelog), IReadOnlyWindowStore<TKey, TValue>, IPersistentStore
{
    private const int TimeBytes = HeadroomBytes.Headroom;

    /// <summary>
    /// The size of a changelog key's suffix: the window's start, and a sequence number that is always 0 in this store.
    /// </summary>
    private const int KeySuffixBytes = sizeof(long) + sizeof(int);

    private readonly SerdeBytes<TKey> _keys = new(keys, changelog?.Topic ?? name, isKey: true);
    private readonly SerdeBytes<TValue> _values = new(values, changelog?.Topic ?? name, isKey: false);

    public string Name => name;

    public Stamped<TValue> Get(TKey key, long startMs)
    {
        using var bytes = _keys.Write(key);
        return Entries.Get(bytes.Span, startMs) is { } found ? DecodeEntry(found) : default;
    }

    /// <param name="value">A missing value removes the window.</param>
    public void Put(TKey key, long startMs, in Maybe<TValue> value, long timestampMs)
    {
        using var keyBytes = _keys.Write(key);
        byte[]? entry = null;
        if (value.Has)
        {
            using var valueBytes = _values.Write(value.Value);
            entry = PrependTimestamp(valueBytes.Span, timestampMs);
        }

        Entries.Put(keyBytes.Span, startMs, entry);
        if (Changelog is not null)
        {
            var windowedKey = new byte[keyBytes.Span.Length + KeySuffixBytes];
            keyBytes.Span.CopyTo(windowedKey);
            BinaryPrimitives.WriteInt64BigEndian(windowedKey.AsSpan(keyBytes.Span.Length), startMs);
            Changelog.Write(windowedKey, entry?.AsMemory(TimeBytes), timestampMs, isKept: true);
        }
    }

    /// <summary>The windows of a key that begin between two times, both included, the earliest first.</summary>
    public IReadOnlyList<(long StartMs, Stamped<TValue> Value)> Fetch(TKey key, long fromMs, long toMs)
    {
        using var bytes = _keys.Write(key);
        return [.. Entries.Fetch(bytes.Span, fromMs, toMs).Select(entry => (entry.StartMs, DecodeEntry(entry.Value)))];
    }

    /// <summary>All values of windows that begin between two times, both included.</summary>
    public IEnumerable<(Windowed<TKey> Key, Stamped<TValue> Value)> FetchAll(long fromMs, long toMs) =>
        Entries.FetchAll(fromMs, toMs)
            .Select(
                entry =>
                    (new Windowed<TKey>(_keys.Read(entry.Key), CreateWindow(entry.StartMs)), DecodeEntry(entry.Value)));

    public void Restore(ReadOnlySpan<byte> key, byte[]? value, long timestampMs)
    {
        var entry = value is null ? null : PrependTimestamp(value, timestampMs);
        RestoreEntry(key, entry);
    }

    public void RestoreBorrowed(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long timestampMs) =>
        RestoreWithHeadroom(key, HeadroomBytes.Instance.Read(value), timestampMs);

    public void RestoreWithHeadroom(ReadOnlySpan<byte> key, byte[]? value, long timestampMs)
    {
        if (value is not null)
        {
            BinaryPrimitives.WriteInt64BigEndian(value, timestampMs);
        }

        RestoreEntry(key, value);
    }

    bool IReadOnlyWindowStore<TKey, TValue>.TryGet(
        TKey key, DateTimeOffset start, [MaybeNullWhen(false)] out TValue value)
    {
        var found = Get(key, start.ToUnixTimeMilliseconds());
        value = found.Value;
        return found.Has;
    }

    IEnumerable<KeyValuePair<DateTimeOffset, TValue>> IReadOnlyWindowStore<TKey, TValue>.Fetch(
        TKey key, DateTimeOffset from, DateTimeOffset to) =>
        Fetch(key, from.ToUnixTimeMilliseconds(), to.ToUnixTimeMilliseconds())
            .Select(entry => KeyValuePair.Create(CreateWindow(entry.StartMs).Start, entry.Value.Value));

    IEnumerable<KeyValuePair<Windowed<TKey>, TValue>> IReadOnlyWindowStore<TKey, TValue>.FetchAll(
        DateTimeOffset from, DateTimeOffset to) =>
        FetchAll(from.ToUnixTimeMilliseconds(), to.ToUnixTimeMilliseconds())
            .Select(entry => KeyValuePair.Create(entry.Key, entry.Value.Value));

    private static byte[] PrependTimestamp(ReadOnlySpan<byte> value, long timestampMs)
    {
        var entry = GC.AllocateUninitializedArray<byte>(TimeBytes + value.Length);
        BinaryPrimitives.WriteInt64BigEndian(entry, timestampMs);
        value.CopyTo(entry.AsSpan(TimeBytes));
        return entry;
    }

    private void RestoreEntry(ReadOnlySpan<byte> changelogKey, byte[]? entry)
    {
        var key = changelogKey[..^KeySuffixBytes];
        var startMs = BinaryPrimitives.ReadInt64BigEndian(changelogKey[^KeySuffixBytes..]);
        Entries.Put(key, startMs, entry);
    }

    private Window CreateWindow(long startMs) => new(startMs, Milliseconds.Add(startMs, Milliseconds.Of(size)));

    private Stamped<TValue> DecodeEntry(byte[] entry) =>
        new(new Maybe<TValue>(_values.Read(entry.AsSpan(TimeBytes))), BinaryPrimitives.ReadInt64BigEndian(entry));
}
