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
    private const byte ByKey = (byte)'k';
    private const byte ByTime = (byte)'t';
    private const int KeyAt = 1 + sizeof(long);
    private const int ValueAt = sizeof(long) + sizeof(int);

    /// <summary>The most index keys that one scan of the disk reads.</summary>
    private const int ReadAhead = 1024;

    private readonly MemoryBuffer _young = new();

    /// <summary>A cache of the first index keys on the disk.</summary>
    private readonly SortedSet<byte[]> _next = new(ByteOrder.Instance);

    /// <summary>The disk has no lower index key. Scans begin here, to skip the tombstones of all earlier entries.</summary>
    private byte[] _from = [ByTime];
    private IDiskMap? _disk;
    private long _diskCount;
    private long _diskBytes;

    /// <summary>How many bytes count as used memory.</summary>
    private long _counted;

    public override long Count => _young.Count + _diskCount;

    public override long SizeBytes => _young.SizeBytes + _diskBytes;

    public override long? FirstTimeMs
    {
        get
        {
            if (FirstOnDisk() is not { } indexKey)
            {
                return _young.FirstTimeMs;
            }

            return Math.Min(TimeOf(indexKey), _young.FirstTimeMs ?? long.MaxValue);
        }
    }

    public override (long TimeMs, byte[] Key, byte[] Value)? First
    {
        get
        {
            var firstInMemory = _young.First;
            if (FirstOnDisk() is not { } indexKey)
            {
                return firstInMemory;
            }

            if (firstInMemory is { } entry && ByteOrder.Instance.Compare(TimeKey(entry.TimeMs, entry.Key), indexKey) < 0)
            {
                return firstInMemory;
            }

            var key = indexKey[KeyAt..];
            var stored = OnDisk(key)!;
            return (TimeOf(indexKey), key, stored[ValueAt..]);
        }
    }

    public override byte[]? Get(ReadOnlySpan<byte> key) => _young.Get(key) ?? OnDisk(key)?[ValueAt..];

    public override long Put(ReadOnlySpan<byte> key, long timeMs, byte[] value, int sizeBytes)
    {
        var timeOnDiskMs = RemoveFromDisk(key);
        timeMs = _young.Put(key, timeOnDiskMs ?? timeMs, value, sizeBytes);
        CountMemory();
        if (memory.IsFull && _counted >= memory.MinSpillBytes)
        {
            MoveToDisk();
        }

        return timeMs;
    }

    public override void Remove(ReadOnlySpan<byte> key)
    {
        var timeOnDiskMs = RemoveFromDisk(key);
        if (timeOnDiskMs is null)
        {
            _young.Remove(key);
            CountMemory();
        }
    }

    public override void Save(StateWriter writer)
    {
        writer.WriteMap(_disk);
        writer.Write(_diskCount);
        writer.Write(_diskBytes);
        _young.Save(writer);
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
        _young.Close();
        _next.Clear();
        CountMemory();
        _disk?.Dispose();
        _disk = null;
        _diskCount = 0;
        _diskBytes = 0;
        _from = [ByTime];
    }

    /// <summary>The sign bit is flipped, so that the bytes sort as the times do.</summary>
    private static byte[] TimeKey(long timeMs, ReadOnlySpan<byte> key)
    {
        var bytes = new byte[KeyAt + key.Length];
        bytes[0] = ByTime;
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(1), timeMs ^ long.MinValue);
        key.CopyTo(bytes.AsSpan(KeyAt));
        return bytes;
    }

    private static long TimeOf(byte[] indexKey) => BinaryPrimitives.ReadInt64BigEndian(indexKey.AsSpan(1)) ^ long.MinValue;

    private static KeyValuePair<byte[], byte[]?>[] Rows((byte[] Key, long TimeMs, byte[] Value, int SizeBytes) entry)
    {
        var stored = new byte[ValueAt + entry.Value.Length];
        BinaryPrimitives.WriteInt64BigEndian(stored, entry.TimeMs);
        BinaryPrimitives.WriteInt32BigEndian(stored.AsSpan(sizeof(long)), entry.SizeBytes);
        entry.Value.CopyTo(stored, ValueAt);
        return [new([ByKey, .. entry.Key], stored), new(TimeKey(entry.TimeMs, entry.Key), [0])];
    }

    private byte[]? OnDisk(ReadOnlySpan<byte> key) => _diskCount == 0 ? null : _disk!.Get([ByKey, .. key]);

    private byte[]? FirstOnDisk()
    {
        if (_diskCount > 0 && _next.Count == 0)
        {
            _next.UnionWith(_disk!.Scan(_from, null).Take(ReadAhead).Select(entry => entry.Key));
            _from = _next.Min ?? throw new StreamsException($"The disk that keeps the state store {name} has lost {_diskCount} entries.");
        }

        return _next.Min;
    }

    /// <returns>The entry's time; null if the disk does not have it.</returns>
    private long? RemoveFromDisk(ReadOnlySpan<byte> key)
    {
        if (_diskCount == 0 || _young.Get(key) is not null || OnDisk(key) is not { } stored)
        {
            return null;
        }

        var timeMs = BinaryPrimitives.ReadInt64BigEndian(stored);
        var indexKey = TimeKey(timeMs, key);
        _disk!.Write([new([ByKey, .. key], null), new(indexKey, null)]);
        _next.Remove(indexKey);
        _diskCount--;
        _diskBytes -= BinaryPrimitives.ReadInt32BigEndian(stored.AsSpan(sizeof(long)));
        return timeMs;
    }

    private void MoveToDisk()
    {
        var (timeMs, key, _) = _young.First!.Value;
        _disk ??= memory.OpenDisk(name);
        _disk.Write(_young.All.SelectMany(Rows));
        var lowestIndexKey = TimeKey(timeMs, key);
        if (ByteOrder.Instance.Compare(lowestIndexKey, _from) < 0)
        {
            _from = lowestIndexKey;
        }

        _diskCount += _young.Count;
        _diskBytes += _young.SizeBytes;
        _next.Clear();
        _young.Close();
        CountMemory();
    }

    private void CountMemory()
    {
        // An entry in memory has a place in a dictionary and one in a tree.
        var bytes = _young.SizeBytes + (_young.Count * 2 * StateMemory.EntryBytes);
        memory.Add(bytes - _counted);
        _counted = bytes;
    }
}
