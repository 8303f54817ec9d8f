using System.Buffers.Binary;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>
/// The records of a <see cref="TableCopy"/> that has outgrown the memory. One thread at a time may call it; scans that
/// have begun may continue on any thread.
/// </summary>
/// <remarks>
/// Each partition of a key has its own entry, so a write needs no read. An entry's key sorts as the normalized key does:
/// <code>
/// key without its window, with 0x00 written as 0x00 0xFF | 0x00 0x00 | window | partition (4 bytes, big-endian)
/// </code>
/// </remarks>
/// <param name="windowLength">The number of bytes of the window that ends each key.</param>
internal sealed class DiskRecords(IDiskMap disk, int windowLength) : IDisposable
{
    private const int MaxUnwrittenBytes = 256 << 10;
    private const int TerminatorLength = 2;
    private const int NoBytes = -1;

    private readonly List<KeyValuePair<byte[], byte[]?>> _unwritten = [];
    private long _unwrittenBytes;

    /// <summary>An estimate.</summary>
    public long Count => disk.Count + _unwritten.Count;

    /// <param name="key">The normalized key.</param>
    public void Put(byte[] key, in StoredRecord record) =>
        AddChange(EncodeKey(key, record.Partition), Serialize(record));

    /// <summary>Forgets the key's record in one partition.</summary>
    public void Remove(byte[] key, int partition) => AddChange(EncodeKey(key, partition), value: null);

    /// <summary>Reads a snapshot in key order. The snapshot is taken when the enumeration starts.</summary>
    /// <param name="key">A key without its window; null for all keys.</param>
    public IEnumerable<LatestRecords> Scan(byte[]? key)
    {
        WriteChanges();
        LatestRecords? latest = null;
        byte[] previousKey = [];
        foreach (var (entryKey, value) in ScanEntries(key))
        {
            var record = Deserialize(value);
            if (latest is { } complete && !DifferOnlyInPartition(previousKey, entryKey))
            {
                yield return complete;
                latest = null;
            }

            latest = latest?.With(record) ?? new LatestRecords(record, []);
            previousKey = entryKey;
        }

        if (latest is { } last)
        {
            yield return last;
        }
    }

    public void Dispose() => disk.Dispose();

    private static bool DifferOnlyInPartition(byte[] first, byte[] second) =>
        first.AsSpan(..^sizeof(int)).SequenceEqual(second.AsSpan(..^sizeof(int)));

    /// <summary>Escapes and terminates a key, and leaves space for a suffix.</summary>
    private static byte[] EscapeKey(ReadOnlySpan<byte> key, int suffixLength)
    {
        var escaped = new byte[key.Length + key.Count((byte)0) + TerminatorLength + suffixLength];
        var position = 0;
        foreach (var part in key)
        {
            escaped[position++] = part;
            if (part == 0)
            {
                escaped[position++] = byte.MaxValue;
            }
        }

        return escaped;
    }

    private static byte[] Serialize(in StoredRecord record)
    {
        const int SpareBytes = 40;
        using var stream = new MemoryStream(SpareBytes + record.Key!.Length + (record.Value?.Length ?? 0));
        using var writer = new BinaryWriter(stream);
        writer.Write(record.Partition);
        writer.Write(record.Offset);
        writer.Write(record.TimestampMs);
        WriteBytes(writer, record.Key);
        WriteBytes(writer, record.Value);
        writer.Write(record.Headers?.Count ?? 0);
        foreach (var (name, value) in record.Headers ?? [])
        {
            writer.Write(name);
            WriteBytes(writer, value);
        }

        return stream.ToArray();
    }

    private static StoredRecord Deserialize(byte[] bytes)
    {
        using var reader = new BinaryReader(new MemoryStream(bytes));
        var partition = reader.ReadInt32();
        var offset = reader.ReadInt64();
        var timestampMs = reader.ReadInt64();
        var key = ReadBytes(reader);
        var value = ReadBytes(reader);
        var headers = new KeyValuePair<string, byte[]?>[reader.ReadInt32()];
        for (var index = 0; index < headers.Length; index++)
        {
            headers[index] = KeyValuePair.Create(reader.ReadString(), ReadBytes(reader));
        }

        return new StoredRecord(key, value, timestampMs, headers) { Partition = partition, Offset = offset };
    }

    private static void WriteBytes(BinaryWriter writer, byte[]? bytes)
    {
        writer.Write(bytes?.Length ?? NoBytes);
        writer.Write(bytes ?? []);
    }

    private static byte[]? ReadBytes(BinaryReader reader)
    {
        var length = reader.ReadInt32();
        return length == NoBytes ? null : reader.ReadBytes(length);
    }

    private byte[] EncodeKey(byte[] key, int partition)
    {
        var suffixLength = windowLength + sizeof(int);
        var encoded = EscapeKey(key.AsSpan(..^windowLength), suffixLength);
        key.AsSpan(^windowLength).CopyTo(encoded.AsSpan(^suffixLength));
        BinaryPrimitives.WriteInt32BigEndian(encoded.AsSpan(^sizeof(int)), partition);
        return encoded;
    }

    private IEnumerable<KeyValuePair<byte[], byte[]>> ScanEntries(byte[]? key)
    {
        if (key is null)
        {
            return disk.Scan(from: null, to: null);
        }

        // No entry has 0x00 0x01 after this key, so that bound lies between this key's entries and the next key's.
        var from = EscapeKey(key, suffixLength: 0);
        return disk.Scan(from, to: [.. from.AsSpan(..^1), 1]);
    }

    private void AddChange(byte[] key, byte[]? value)
    {
        _unwritten.Add(KeyValuePair.Create(key, value));
        _unwrittenBytes += Sizes.Entry + key.Length + (value?.Length ?? 0);
        if (_unwrittenBytes >= MaxUnwrittenBytes)
        {
            WriteChanges();
        }
    }

    private void WriteChanges()
    {
        if (_unwritten.Count > 0)
        {
            disk.Write(_unwritten);
            _unwritten.Clear();
            _unwrittenBytes = 0;
        }
    }
}
