using System.Buffers.Binary;
using Milena.Client;

namespace Milena.Streams;

/// <summary>The records of one side of a join of streams, by their key and time. Several may have the same.</summary>
internal sealed class JoinWindowStore<TKey, TValue>(
    string name, WindowEntries entries, ISerde<TKey> keys, ISerde<TValue> values, Changelog? changelog)
    : ExpiringStore(entries, changelog), IKeptStore
{
    /// <summary>Behind the key in the changelog: the time, and a number that tells equal ones apart.</summary>
    private const int WindowBytes = sizeof(long) + sizeof(int);

    private readonly SerdeBytes<TKey> _keys = new(keys, changelog?.Topic ?? name, isKey: true);
    private readonly SerdeBytes<TValue> _values = new(values, changelog?.Topic ?? name, isKey: false);
    private int _number;

    public string Name => name;

    /// <param name="value">None is only told to the changelog, as Kafka Streams does: it has no partner.</param>
    public void Add(TKey key, in Maybe<TValue> value, long timestampMs)
    {
        using var keyBytes = _keys.Write(key);
        byte[]? entry = null;
        if (value.Has)
        {
            using var valueBytes = _values.Write(value.Value);
            entry = valueBytes.Span.ToArray();
            Entries.Add(keyBytes.Span, timestampMs, entry);
        }

        // A changelog is cut from its beginning: an older change would stay for good behind a record of the far future.
        if (Changelog is not null && timestampMs >= FirstLoggedMs)
        {
            _number = (_number + 1) & int.MaxValue;
            var logged = new byte[keyBytes.Span.Length + WindowBytes];
            keyBytes.Span.CopyTo(logged);
            BinaryPrimitives.WriteInt64BigEndian(logged.AsSpan(keyBytes.Span.Length), timestampMs);
            BinaryPrimitives.WriteInt32BigEndian(logged.AsSpan(keyBytes.Span.Length + sizeof(long)), _number);
            Changelog.Write(logged, entry?.AsMemory(), timestampMs);
        }
    }

    /// <summary>The values between two times, both included, the earliest first.</summary>
    public IEnumerable<(long TimestampMs, TValue Value)> Fetch(TKey key, long fromMs, long toMs)
    {
        using var bytes = _keys.Write(key);
        return Entries.Fetch(bytes.Span, fromMs, toMs).Select(entry => (entry.StartMs, _values.Read(entry.Value)));
    }

    public override void Save(StateWriter writer)
    {
        writer.Write(_number);
        base.Save(writer);
    }

    public override void Load(StateReader reader)
    {
        _number = reader.ReadInt32();
        base.Load(reader);
    }

    public void Restore(ReadOnlySpan<byte> key, byte[]? value, long timestampMs)
    {
        _number = BinaryPrimitives.ReadInt32BigEndian(key[^sizeof(int)..]);
        if (value is not null)
        {
            Entries.Add(key[..^WindowBytes], BinaryPrimitives.ReadInt64BigEndian(key[^WindowBytes..]), value);
        }
    }
}
