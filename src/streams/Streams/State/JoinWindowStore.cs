using System.Buffers.Binary;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Stores the records of one side of a stream join. Several may have the same key and timestamp.</summary>
internal sealed class JoinWindowStore<TKey, TValue>(
    string name, WindowEntries entries, ISerde<TKey> keys, ISerde<TValue> values, Changelog? changelog)
    : ExpiringStore(entries, changelog), IPersistentStore
{
    /// <summary>
    /// The suffix of a changelog key: the timestamp, and a sequence number that makes the key unique.
    /// </summary>
    private const int KeySuffixBytes = sizeof(long) + sizeof(int);

    private readonly SerdeBytes<TKey> _keys = new(keys, changelog?.Topic ?? name, isKey: true);
    private readonly SerdeBytes<TValue> _values = new(values, changelog?.Topic ?? name, isKey: false);
    private int _sequence;

    public string Name => name;

    /// <param name="value">
    /// A missing value is written only to the changelog, as in Kafka Streams, because it never joins.
    /// </param>
    public void Add(TKey key, in Maybe<TValue> value, long timestampMs)
    {
        using var keyBytes = _keys.Write(key);
        if (!value.Has)
        {
            WriteToChangelog(keyBytes.Span, value: null, timestampMs);
            return;
        }

        using var valueBytes = _values.Write(value.Value);
        Entries.Add(keyBytes.Span, timestampMs, valueBytes.Span);
        WriteToChangelog(keyBytes.Span, valueBytes.Memory, timestampMs);
    }

    /// <summary>The values between two times, both included, the earliest first.</summary>
    public IEnumerable<(long TimestampMs, TValue Value)> Fetch(TKey key, long fromMs, long toMs)
    {
        using var bytes = _keys.Write(key);
        var found = Entries.Fetch(bytes.Span, fromMs, toMs);
        return found.Count == 0 ? [] : found.Select(entry => (entry.StartMs, _values.Read(entry.Value)));
    }

    public override void Save(StateWriter writer)
    {
        writer.Write(_sequence);
        base.Save(writer);
    }

    public override void Load(StateReader reader)
    {
        _sequence = reader.ReadInt32();
        base.Load(reader);
    }

    public void Restore(ReadOnlySpan<byte> key, byte[]? value, long timestampMs)
    {
        _sequence = BinaryPrimitives.ReadInt32BigEndian(key[^sizeof(int)..]);
        if (value is not null)
        {
            Entries.Add(key[..^KeySuffixBytes], BinaryPrimitives.ReadInt64BigEndian(key[^KeySuffixBytes..]), value);
        }
    }

    private void WriteToChangelog(ReadOnlySpan<byte> key, ReadOnlyMemory<byte>? value, long timestampMs)
    {
        // Do not log expired records. A changelog is purged only from its start, so one record with a far-future
        // timestamp would prevent all expired records after it from ever being purged.
        if (Changelog is not null && timestampMs >= FirstLoggedMs)
        {
            _sequence = (_sequence + 1) & int.MaxValue;
            var changelogKey = new byte[key.Length + KeySuffixBytes];
            key.CopyTo(changelogKey);
            BinaryPrimitives.WriteInt64BigEndian(changelogKey.AsSpan(key.Length), timestampMs);
            BinaryPrimitives.WriteInt32BigEndian(changelogKey.AsSpan(key.Length + sizeof(long)), _sequence);
            Changelog.Write(changelogKey, value, timestampMs);
        }
    }
}
