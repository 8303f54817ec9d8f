using System.Buffers.Binary;

namespace Milena.Streams;

/// <summary>A buffer in memory that moves all its entries to the disk when the memory is full.</summary>
/// <remarks>
/// An entry is either in memory or on the disk, and returns to memory when it changes. On the disk it has two rows.
/// The index rows sort in the order in which entries leave. Numbers are big-endian.
/// <code>
/// row    key                                       value
/// data   'k', key                                  time (int64), size (int32), value
/// index  't', time (int64, sign bit flipped), key  one zero byte
/// </code>
/// </remarks>
internal sealed class GrowingBuffer(string name, StateMemory memory) : BufferEntries
{
    private const byte DataPrefix = (byte)'k';
    private const byte IndexPrefix = (byte)'t';
    private const int KeyPosition = 1 + sizeof(long);
    private const int ValuePosition = sizeof(long) + sizeof(int);

    /// <summary>The most index keys that one scan of the disk reads.</summary>
    private const int ReadAhead = 1024;

    private readonly MemoryBuffer _inMemory = new();

    /// <summary>A cache of the first index keys on the disk.</summary>
    private readonly SortedSet<byte[]> _lowestIndexKeys = new(ByteOrder.Instance);

    /// <summary>
    /// A lower bound for the index keys on the disk. Scans start here, to skip the tombstones of removed entries.
    /// </summary>
    private byte[] _indexScanStart = [IndexPrefix];
    private IDiskMap? _disk;
    private long _diskCount;
    private long _diskBytes;

    /// <summary>The bytes that this buffer has charged to the shared memory budget.</summary>
    private long _accountedBytes;

    public override long Count => _inMemory.Count + _diskCount;

    public override long SizeBytes => _inMemory.SizeBytes + _diskBytes;

    public override long? FirstTimeMs
    {
        get
        {
            if (PeekFirstIndexKey() is not { } indexKey)
            {
                return _inMemory.FirstTimeMs;
            }

            return Math.Min(ReadIndexTime(indexKey), _inMemory.FirstTimeMs ?? long.MaxValue);
        }
    }

    public override (long TimeMs, byte[] Key, byte[] Value)? First
    {
        get
        {
            var firstInMemory = _inMemory.First;
            if (PeekFirstIndexKey() is not { } indexKey)
            {
                return firstInMemory;
            }

            if (firstInMemory is { } entry
                && ByteOrder.Instance.Compare(CreateIndexKey(entry.TimeMs, entry.Key), indexKey) < 0)
            {
                return firstInMemory;
            }

            var key = indexKey[KeyPosition..];
            var stored = ReadDataRow(key)!;
            return (ReadIndexTime(indexKey), key, stored[ValuePosition..]);
        }
    }

    public override byte[]? Get(ReadOnlySpan<byte> key) => _inMemory.Get(key) ?? ReadDataRow(key)?[ValuePosition..];

    public override long Put(ReadOnlySpan<byte> key, long timeMs, byte[] value, int sizeBytes)
    {
        var timeOnDiskMs = RemoveFromDisk(key);
        timeMs = _inMemory.Put(key, timeOnDiskMs ?? timeMs, value, sizeBytes);
        UpdateMemoryAccount();
        if (memory.IsFull && _accountedBytes >= memory.MinSpillBytes)
        {
            SpillToDisk();
        }

        return timeMs;
    }

    public override void Remove(ReadOnlySpan<byte> key)
    {
        var timeOnDiskMs = RemoveFromDisk(key);
        if (timeOnDiskMs is null)
        {
            _inMemory.Remove(key);
            UpdateMemoryAccount();
        }
    }

    public override void Save(StateWriter writer)
    {
        writer.WriteMap(_disk);
        writer.Write(_diskCount);
        writer.Write(_diskBytes);
        _inMemory.Save(writer);
    }

    public override void Load(StateReader reader)
    {
        _disk = reader.ReadMap() is { } savedPath ? memory.OpenDisk(name, savedPath) : null;
        _diskCount = reader.ReadInt64();
        _diskBytes = reader.ReadInt64();
        base.Load(reader);
    }

    public override void Close()
    {
        _inMemory.Close();
        _lowestIndexKeys.Clear();
        UpdateMemoryAccount();
        _disk?.Dispose();
        _disk = null;
        _diskCount = 0;
        _diskBytes = 0;
        _indexScanStart = [IndexPrefix];
    }

    /// <summary>The sign bit is flipped, so that the bytes sort as the times do.</summary>
    private static byte[] CreateIndexKey(long timeMs, ReadOnlySpan<byte> key)
    {
        var bytes = new byte[KeyPosition + key.Length];
        bytes[0] = IndexPrefix;
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(1), timeMs ^ long.MinValue);
        key.CopyTo(bytes.AsSpan(KeyPosition));
        return bytes;
    }

    private static long ReadIndexTime(byte[] indexKey) =>
        BinaryPrimitives.ReadInt64BigEndian(indexKey.AsSpan(1)) ^ long.MinValue;

    private static KeyValuePair<byte[], byte[]?>[] CreateDiskRows(
        (byte[] Key, long TimeMs, byte[] Value, int SizeBytes) entry)
    {
        var stored = new byte[ValuePosition + entry.Value.Length];
        BinaryPrimitives.WriteInt64BigEndian(stored, entry.TimeMs);
        BinaryPrimitives.WriteInt32BigEndian(stored.AsSpan(sizeof(long)), entry.SizeBytes);
        entry.Value.CopyTo(stored, ValuePosition);
        return [new([DataPrefix, .. entry.Key], stored), new(CreateIndexKey(entry.TimeMs, entry.Key), [0])];
    }

    private byte[]? ReadDataRow(ReadOnlySpan<byte> key) => _diskCount == 0 ? null : _disk!.Get([DataPrefix, .. key]);

    private byte[]? PeekFirstIndexKey()
    {
        if (_diskCount > 0 && _lowestIndexKeys.Count == 0)
        {
            _lowestIndexKeys.UnionWith(_disk!.Scan(_indexScanStart, null).Take(ReadAhead).Select(entry => entry.Key));
            _indexScanStart = _lowestIndexKeys.Min
                ?? throw new StreamsException(
                    $"The disk that keeps the state store {name} has lost {_diskCount} entries.");
        }

        return _lowestIndexKeys.Min;
    }

    /// <returns>The entry's time; null if the disk does not have it.</returns>
    private long? RemoveFromDisk(ReadOnlySpan<byte> key)
    {
        if (_diskCount == 0 || _inMemory.Get(key) is not null || ReadDataRow(key) is not { } stored)
        {
            return null;
        }

        var timeMs = BinaryPrimitives.ReadInt64BigEndian(stored);
        var indexKey = CreateIndexKey(timeMs, key);
        _disk!.Write([new([DataPrefix, .. key], null), new(indexKey, null)]);
        _lowestIndexKeys.Remove(indexKey);
        _diskCount--;
        _diskBytes -= BinaryPrimitives.ReadInt32BigEndian(stored.AsSpan(sizeof(long)));
        return timeMs;
    }

    private void SpillToDisk()
    {
        var (timeMs, key, _) = _inMemory.First!.Value;
        _disk ??= memory.OpenDisk(name);
        _disk.Write(_inMemory.All.SelectMany(CreateDiskRows));
        var lowestIndexKey = CreateIndexKey(timeMs, key);
        if (ByteOrder.Instance.Compare(lowestIndexKey, _indexScanStart) < 0)
        {
            _indexScanStart = lowestIndexKey;
        }

        _diskCount += _inMemory.Count;
        _diskBytes += _inMemory.SizeBytes;
        _lowestIndexKeys.Clear();
        _inMemory.Close();
        UpdateMemoryAccount();
    }

    private void UpdateMemoryAccount()
    {
        // Count the overhead twice, because each in-memory entry is in both a dictionary and a sorted set.
        var bytes = _inMemory.SizeBytes + (_inMemory.Count * 2 * StateMemory.EntryBytes);
        memory.Add(bytes - _accountedBytes);
        _accountedBytes = bytes;
    }
}
