using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>The records of a stream-table join that wait for their grace period, ordered by timestamp.</summary>
/// <remarks>
/// The format is that of Kafka Streams. Numbers are big-endian. In the value, a string or byte array is preceded by its
/// length as an int32, -1 for null.
/// <code>
/// key    byte    0
///        int64   timestamp
///        bytes   the record's key
///        int32   sequence number, which makes the key unique
/// value  int64   timestamp
///        int64   offset
///        string  topic
///        int32   partition
///        int32   number of headers, followed by each name (string) and value (bytes)
///        bytes   prior value: always null
///        bytes   old value: always null
///        bytes   the record's value
///        int64   unused
/// </code>
/// </remarks>
internal sealed class RecordBuffer<TKey, TValue>(
    string name, ISerde<TKey> keys, ISerde<TValue> values, Changelog? changelog) : IManagedStore
{
    private const int KeyOffset = sizeof(byte) + sizeof(long);

    private readonly SerdeBytes<TKey> _keys = new(keys, changelog?.Topic ?? name, isKey: true);
    private readonly SerdeBytes<TValue> _values = new(values, changelog?.Topic ?? name, isKey: false);
    private readonly OrderedMap _entries = new();
    private int _sequence;

    public string Name => name;

    /// <summary>The highest timestamp of all records added so far.</summary>
    public long LatestMs { get; private set; } = -1;

    /// <returns>False if the record is so late that it need not wait.</returns>
    public bool Add(in Record<TKey, TValue> record, (TopicPartition Partition, long Offset)? source, long graceMs)
    {
        if (record.TimestampMs < LatestMs - graceMs)
        {
            return false;
        }

        LatestMs = Math.Max(LatestMs, record.TimestampMs);
        _sequence = (_sequence + 1) & int.MaxValue;
        using var key = _keys.Write(record.Key);
        var storeKey = new byte[KeyOffset + key.Span.Length + sizeof(int)];
        BinaryPrimitives.WriteInt64BigEndian(storeKey.AsSpan(1), record.TimestampMs);
        key.Span.CopyTo(storeKey.AsSpan(KeyOffset));
        BinaryPrimitives.WriteInt32BigEndian(storeKey.AsSpan(storeKey.Length - sizeof(int)), _sequence);
        var value = SerializeRecord(record, source);
        _entries.Put(storeKey, value);
        changelog?.Write(storeKey, value, record.TimestampMs);
        return true;
    }

    /// <summary>The records up to a time, the earliest first.</summary>
    public IReadOnlyList<Buffered<TKey, TValue>> FindUntil(long timestampMs)
    {
        var found = new List<Buffered<TKey, TValue>>();
        foreach (var (storeKey, value) in _entries.EnumerateUnlocked())
        {
            if (BinaryPrimitives.ReadInt64BigEndian(storeKey.AsSpan(1)) > timestampMs)
            {
                break;
            }

            found.Add(DeserializeRecord(storeKey, value));
        }

        return found;
    }

    public void Remove(byte[] entry, long recordTimeMs)
    {
        _entries.Remove(entry);
        changelog?.Write(entry, null, recordTimeMs);
    }

    public void Restore(ReadOnlySpan<byte> key, byte[]? value, long timestampMs)
    {
        LatestMs = Math.Max(LatestMs, BinaryPrimitives.ReadInt64BigEndian(key[1..]));
        _sequence = Math.Max(_sequence, BinaryPrimitives.ReadInt32BigEndian(key[^sizeof(int)..]));
        if (value is null)
        {
            _entries.Remove(key);
        }
        else
        {
            _entries.Put(key, value);
        }
    }

    public void Close() => _entries.Close();

    private byte[] SerializeRecord(in Record<TKey, TValue> record, (TopicPartition Partition, long Offset)? source)
    {
        var writer = new ArrayBufferWriter<byte>(128);
        WriteInt64(writer, record.TimestampMs);
        WriteInt64(writer, source?.Offset ?? -1);
        WriteBytes(writer, Encoding.UTF8.GetBytes(source?.Partition.Topic ?? ""));
        WriteInt32(writer, source?.Partition.Partition ?? -1);
        WriteInt32(writer, record.Headers.Count);
        foreach (var (header, value) in record.Headers)
        {
            WriteBytes(writer, Encoding.UTF8.GetBytes(header));
            WriteBytes(writer, value);
        }

        // The prior and the old value.
        WriteBytes(writer, (byte[]?)null);
        WriteBytes(writer, (byte[]?)null);
        using var bytes = _values.Write(record.Value);
        WriteInt32(writer, bytes.Span.Length);
        writer.Write(bytes.Span);
        WriteInt64(writer, 0L); // Unused.
        return writer.WrittenSpan.ToArray();
    }

    private Buffered<TKey, TValue> DeserializeRecord(byte[] storeKey, byte[] value)
    {
        var reader = new Reader(value);
        var timestamp = reader.ReadInt64();
        var offset = reader.ReadInt64();
        var topic = Encoding.UTF8.GetString(reader.ReadBytes()!);
        var partition = reader.ReadInt32();
        var headers = new KeyValuePair<string, byte[]?>[reader.ReadInt32()];
        for (var i = 0; i < headers.Length; i++)
        {
            headers[i] = new KeyValuePair<string, byte[]?>(
                Encoding.UTF8.GetString(reader.ReadBytes()!), reader.ReadBytes());
        }

        // Skip the prior and the old value.
        reader.ReadBytes();
        reader.ReadBytes();

        var key = _keys.Read(storeKey.AsSpan(KeyOffset, storeKey.Length - KeyOffset - sizeof(int)));
        var record = new Record<TKey, TValue>(
            new Maybe<TKey>(key), new Maybe<TValue>(_values.Read(reader.ReadBytes())), timestamp, headers);
        (TopicPartition, long)? source = partition < 0 ? null : (new TopicPartition(topic, partition), offset);
        return new Buffered<TKey, TValue>(storeKey, record, source);
    }

    private static void WriteInt64(ArrayBufferWriter<byte> writer, long value)
    {
        BinaryPrimitives.WriteInt64BigEndian(writer.GetSpan(sizeof(long)), value);
        writer.Advance(sizeof(long));
    }

    private static void WriteInt32(ArrayBufferWriter<byte> writer, int value)
    {
        BinaryPrimitives.WriteInt32BigEndian(writer.GetSpan(sizeof(int)), value);
        writer.Advance(sizeof(int));
    }

    private static void WriteBytes(ArrayBufferWriter<byte> writer, byte[]? value)
    {
        WriteInt32(writer, value?.Length ?? -1);
        writer.Write(value);
    }

    private ref struct Reader(ReadOnlySpan<byte> bytes)
    {
        private ReadOnlySpan<byte> _rest = bytes;

        public long ReadInt64() => BinaryPrimitives.ReadInt64BigEndian(ConsumeBytes(sizeof(long)));

        public int ReadInt32() => BinaryPrimitives.ReadInt32BigEndian(ConsumeBytes(sizeof(int)));

        public byte[]? ReadBytes()
        {
            var length = ReadInt32();
            return length >= 0 ? ConsumeBytes(length).ToArray() : null;
        }

        private ReadOnlySpan<byte> ConsumeBytes(int length)
        {
            var taken = _rest[..length];
            _rest = _rest[length..];
            return taken;
        }
    }
}

/// <summary>A record in a <see cref="RecordBuffer{TKey, TValue}"/>.</summary>
/// <param name="Entry">The key by which it is removed from the buffer.</param>
/// <param name="Source">The partition and offset from which the record was read.</param>
internal readonly record struct Buffered<TKey, TValue>(
    byte[] Entry, Record<TKey, TValue> Record, (TopicPartition Partition, long Offset)? Source);
