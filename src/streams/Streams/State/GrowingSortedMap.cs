namespace Milena.Streams;

/// <summary>A sorted map in memory that moves all its entries to the disk when the memory is full.</summary>
/// <remarks>An entry in memory hides the one on the disk. Removals go straight to the disk.</remarks>
internal sealed class GrowingSortedMap : SortedMap, ISpillable
{
    private readonly string _name;
    private readonly StateMemory _memory;
    private readonly StoreSize _size;
    private readonly OrderedMap _inMemory;
    private readonly Lock _lock = new();
    private readonly SpillGuard _spills = new();
    private IDiskMap? _disk;
    private bool _isHolder;

    /// <summary>
    /// A lower bound for the keys on the disk; null if it has none. Scans start here, to skip the tombstones of removed
    /// entries.
    /// </summary>
    private byte[]? _diskStart;

    public GrowingSortedMap(string name, StateMemory memory)
    {
        _name = name;
        _memory = memory;
        _size = new StoreSize(memory.Add);
        _inMemory = new OrderedMap { Size = _size };
    }

    /// <summary>An estimate once there are entries on the disk.</summary>
    public override long Count
    {
        get
        {
            lock (_lock)
            {
                return _inMemory.Count + (_disk?.Count ?? 0);
            }
        }
    }

    public long SpillableBytes => _spills.HasFailed ? 0 : _size.Bytes;

    public override byte[]? Get(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            return _inMemory.Get(key) ?? _disk?.Get(key);
        }
    }

    public override void Put(ReadOnlySpan<byte> key, byte[] value)
    {
        lock (_lock)
        {
            _spills.ThrowIfFailed();
            if (!_isHolder)
            {
                _memory.Budget.AddHolder(this);
                _isHolder = true;
            }

            _inMemory.Put(key, value);
            if (_memory.IsFull && SpillableBytes >= _memory.MinSpillBytes)
            {
                _memory.Budget.SpillLargerHolder(SpillableBytes);
                SpillIfFull();
            }
        }
    }

    public override void Remove(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            // Most removed entries have never spilled, and every scan would have to pass their tombstones.
            if (_disk?.Get(key) is not null)
            {
                _disk.Write([new(key.ToArray(), null)]);
            }

            _inMemory.Remove(key);
        }
    }

    public override IEnumerable<KeyValuePair<byte[], byte[]>> Scan(byte[]? from = null, byte[]? to = null)
    {
        lock (_lock)
        {
            return MergeWithDisk(_inMemory.Scan(from, to), from, to);
        }
    }

    public override IEnumerable<KeyValuePair<byte[], byte[]>> EnumerateUnlocked()
    {
        // Unlike a map without a disk, this one is also changed by the threads that make it spill.
        _lock.Enter();
        try
        {
            foreach (var entry in MergeWithDisk(_inMemory.EnumerateUnlocked(), from: null, to: null))
            {
                yield return entry;
            }
        }
        finally
        {
            _lock.Exit();
        }
    }

    public void TrySpill() => _spills.SpillIfIdle(_lock, SpillIfFull);

    public override void Save(StateWriter writer)
    {
        lock (_lock)
        {
            writer.WriteMap(_disk);
            _disk?.Dispose();
            _disk = null;
            _inMemory.Save(writer);
        }
    }

    public override void Load(StateReader reader)
    {
        lock (_lock)
        {
            _disk = reader.ReadMap() is { } savedPath ? _memory.OpenDisk(_name, savedPath) : null;
            _diskStart = _disk is null ? null : [];
            base.Load(reader);
        }
    }

    public override void Close()
    {
        lock (_lock)
        {
            _memory.Budget.RemoveHolder(this);
            _isHolder = false;
            _spills.Reset();
            _inMemory.Close();
            _diskStart = null;
            _disk?.Dispose();
            _disk = null;
        }
    }

    private IEnumerable<KeyValuePair<byte[], byte[]>> MergeWithDisk(
        IEnumerable<KeyValuePair<byte[], byte[]>> inMemory, byte[]? from, byte[]? to)
    {
        if (_disk is null || _diskStart is null || !ByteOrder.IsWithin(_diskStart, from: null, to))
        {
            return inMemory;
        }

        var isFromStart = from is null || ByteOrder.Instance.Compare(from, _diskStart) <= 0;

        // Without an end, the scan also finds a first key that lies beyond the range.
        var onDisk = SortedScans.StartEagerly(_disk.Scan(isFromStart ? _diskStart : from, to: null), out var first)
            .TakeWhile(entry => ByteOrder.IsWithin(entry.Key, from: null, to));
        if (isFromStart)
        {
            _diskStart = first;
        }

        return SortedScans.Merge<byte[], RawFormat>(inMemory.Select(ToChange), onDisk, ByteOrder.Instance);
    }

    private static KeyValuePair<byte[], byte[]?> ToChange(KeyValuePair<byte[], byte[]> entry) =>
        new(entry.Key, entry.Value);

    private void SpillIfFull()
    {
        if (!_memory.IsFull || _inMemory.Count == 0)
        {
            return;
        }

        _disk ??= _memory.OpenDisk(_name);
        var lowest = _inMemory.EnumerateUnlocked().First().Key;
        if (_diskStart is null || ByteOrder.Instance.Compare(lowest, _diskStart) < 0)
        {
            _diskStart = lowest;
        }

        _disk.Write(_inMemory.EnumerateUnlocked().Select(ToChange));
        _inMemory.Close();
    }
}
