namespace Milena.Streams;

/// <summary>How <see cref="Generations{T, TFormat}"/> writes its values.</summary>
internal interface IDiskFormat<T>
{
    static abstract int SizeOf(T value);

    static abstract byte[] Write(T value);

    static abstract T Read(byte[] bytes);
}

/// <summary>The format of values that are bytes already.</summary>
internal readonly struct RawFormat : IDiskFormat<byte[]>
{
    public static int SizeOf(byte[] value) => value.Length;

    public static byte[] Write(byte[] value) => value;

    public static byte[] Read(byte[] bytes) => bytes;
}

/// <summary>A map in memory that moves its least recently used entries to disk when memory is full.</summary>
/// <remarks>
/// Entries are in two generations. When memory is full, the older generation is written to disk in one batch, and the
/// younger one takes its place. An entry that is read moves into the younger generation. The disk is not used until
/// memory is full, and is never written for a single entry.
/// </remarks>
/// <param name="ownerLock">The <see cref="Lock"/>, if the owner has one.</param>
internal sealed class Generations<T, TFormat>(string name, StateMemory memory, Lock? ownerLock = null) : ISpillable
    where T : class
    where TFormat : IDiskFormat<T>
{
    /// <summary>The most values that <see cref="Update"/> holds before it writes them.</summary>
    private const int UpdatesPerWrite = 128;

    /// <summary>
    /// The minimum number of changes for which a running task uses a bulk write, which waits for a file sync.
    /// </summary>
    private const int MinBulkChanges = 50_000;

    private const int MaxUnreservedValueBytes = 1 << 20;

    /// <summary>A value is in memory as an object, as bytes, and in the disk's write batch.</summary>
    private const int CopiesOfLargeValue = 3;

    /// <summary>A value in use cannot spill, and the windows of one key have no other limit.</summary>
    private readonly StoreSize? _largestValue = memory.CreateSize();
    private readonly SpillGuard _spills = new();
    private Generation<T, TFormat> _young = new();
    private Generation<T, TFormat> _old = new();
    private IDiskMap? _disk;
    private bool _isHolder;

    /// <summary>
    /// An owner that modifies values must hold this lock meanwhile, because other threads may write them to the disk.
    /// </summary>
    public Lock Lock { get; } = ownerLock ?? new();

    /// <summary>An estimate once there are entries on the disk.</summary>
    public long Count
    {
        get
        {
            lock (Lock)
            {
                if (_disk is null)
                {
                    return _young.CountValues(newer: null) + _old.CountValues(newer: _young);
                }

                return Math.Max(_disk.Count, _young.Count + _old.Count);
            }
        }
    }

    /// <summary>The bytes that it uses in memory.</summary>
    public long Bytes => _young.Bytes + _old.Bytes;

    long ISpillable.SpillableBytes => _spills.HasFailed ? 0 : Bytes;

    public T? Get(ReadOnlySpan<byte> key)
    {
        lock (Lock)
        {
            if (_young.TryGet(key, out var entry))
            {
                return entry.Value;
            }

            if (_old.TryGet(key, out entry))
            {
                Put(key, entry.Value, entry.IsWritten);
                return entry.Value;
            }

            if (_disk?.Get(key) is not { } found)
            {
                return null;
            }

            var value = TFormat.Read(found);
            Put(key, value, isWritten: true);
            return value;
        }
    }

    /// <summary>Stores a value, possibly without copying it. After modifying the value, put it again.</summary>
    /// <param name="value">Null removes the entry.</param>
    public void Put(ReadOnlySpan<byte> key, T? value)
    {
        lock (Lock)
        {
            Put(key, value, isWritten: false);
        }
    }

    /// <summary>Changes the values of distinct keys. Those that are not in memory go straight to the disk.</summary>
    /// <param name="apply">Computes the new value from the key's current value (or null) and its change.</param>
    public void Update<TChange>(IEnumerable<KeyValuePair<byte[], TChange>> changes, Func<T?, TChange, T> apply)
    {
        lock (Lock)
        {
            _disk ??= memory.OpenDisk(name);
            var disk = _disk;
            foreach (var chunk in changes.Chunk(UpdatesPerWrite))
            {
                var batch = new List<KeyValuePair<byte[], byte[]?>>(chunk.Length);
                foreach (var (key, change) in chunk)
                {
                    if (_young.TryGet(key, out var cached) || _old.TryGet(key, out cached))
                    {
                        Put(key, apply(cached.Value, change), isWritten: false);
                    }
                    else
                    {
                        var stored = disk.Get(key) is { } bytes ? TFormat.Read(bytes) : null;
                        var updated = apply(stored, change);
                        batch.Add(new(key, TFormat.Write(updated)));
                    }
                }

                disk.Write(batch);
            }
        }
    }

    /// <summary>
    /// Returns a snapshot of the entries in an inclusive key range, sorted by key bytes.
    /// </summary>
    /// <param name="isBack">Whether the last key comes first.</param>
    public IEnumerable<KeyValuePair<byte[], T>> Scan(byte[]? from, byte[]? to, bool isBack = false)
    {
        List<KeyValuePair<byte[], T?>> inMemory;
        IEnumerable<KeyValuePair<byte[], byte[]>> onDisk = [];
        lock (Lock)
        {
            inMemory = [.. GetUnsortedRange(from, to)];
            if (_disk is not null)
            {
                var scan = isBack ? _disk.ScanBack(from, to) : _disk.Scan(from, to);
                onDisk = SortedScans.StartEagerly(scan, out _);
            }
        }

        var order = isBack ? ByteOrder.Descending : ByteOrder.Instance;
        inMemory.Sort((left, right) => order.Compare(left.Key, right.Key));
        return SortedScans.Merge<T, TFormat>(inMemory, onDisk, order);
    }

    /// <summary>The keys of <see cref="Scan"/>, in any order. Only a merge with the disk needs them sorted.</summary>
    public IEnumerable<byte[]> ScanUnsortedKeys(byte[] from, byte[] to)
    {
        lock (Lock)
        {
            if (_disk is null)
            {
                var present = GetUnsortedRange(from, to).Where(entry => entry.Value is not null);
                return [.. present.Select(entry => entry.Key)];
            }
        }

        return Scan(from, to).Select(entry => entry.Key);
    }

    public void TrySpill() => _spills.SpillIfIdle(Lock, () =>
    {
        while (memory.IsFull && Bytes > 0)
        {
            SpillOldGeneration();
        }
    });

    /// <summary>Moves all in-memory entries to the disk.</summary>
    public void SpillAll()
    {
        lock (Lock)
        {
            WriteToDisk(_old, newer: _young);
            WriteToDisk(_young, newer: null);
            ClearMemory();
        }
    }

    /// <summary>Counts the map among those that share the memory, although the caller holds its entries.</summary>
    public void BeginRestore()
    {
        lock (Lock)
        {
            BecomeHolder();
        }
    }

    /// <summary>Writes restored changes straight to the disk.</summary>
    public void WriteRestored(Generation<T, TFormat> changes)
    {
        lock (Lock)
        {
            // Older entries in memory would hide these changes.
            SpillAll();
            WriteToDisk(changes, newer: null, minBulkChanges: 0);
        }
    }

    /// <summary>
    /// Takes ownership of the last changes of a restore. The caller must no longer use them or account for their
    /// memory.
    /// </summary>
    public void TakeRestored(Generation<T, TFormat> changes)
    {
        lock (Lock)
        {
            if (ShouldSpillRestored(changes))
            {
                WriteRestored(changes);
            }
            else if (Bytes == 0)
            {
                _young = changes;
                BecomeHolder();
                memory.Add(changes.Bytes);
                return;
            }
            else
            {
                foreach (var (key, value) in changes.GetUnsortedRange(from: null, to: null))
                {
                    Put(key, value, isWritten: false);
                }
            }

            changes.Clear();
        }
    }

    /// <summary>Saves its disk files, or the entries in memory if it has none.</summary>
    public void Save(StateWriter writer)
    {
        lock (Lock)
        {
            var isWorthSpilling = memory.SavesToDisk && Bytes >= memory.MinSpillBytes;
            if (_disk is not null || isWorthSpilling)
            {
                // The next start then only opens the files, however many entries were in memory.
                SpillAll();
            }

            writer.WriteMap(_disk);
            _disk?.Dispose();
            _disk = null;
            foreach (var (key, value) in GetUnsortedRange(from: null, to: null))
            {
                writer.WriteBytes(key);
                writer.WriteBytes(value is null ? null : TFormat.Write(value));
            }

            // A null key ends the entries.
            writer.WriteBytes(null);
        }
    }

    public void Load(StateReader reader)
    {
        lock (Lock)
        {
            _disk = reader.ReadMap() is { } savedPath ? memory.OpenDisk(name, savedPath) : null;
            while (reader.ReadBytes() is { } key)
            {
                var value = reader.ReadBytes() is { } bytes ? TFormat.Read(bytes) : null;
                Put(key, value);
            }
        }
    }

    public void Close()
    {
        lock (Lock)
        {
            memory.Budget.RemoveHolder(this);
            _isHolder = false;
            _spills.Reset();
            _largestValue?.Set(0);
            ClearMemory();
            _disk?.Dispose();
            _disk = null;
        }
    }

    private IEnumerable<KeyValuePair<byte[], T?>> GetUnsortedRange(byte[]? from, byte[]? to) =>
        _old.GetUnsortedRange(from, to).Where(entry => !_young.Contains(entry.Key))
            .Concat(_young.GetUnsortedRange(from, to));

    private void BecomeHolder()
    {
        if (!_isHolder)
        {
            memory.Budget.AddHolder(this);
            _isHolder = true;
        }
    }

    private void ReserveMemoryIfLarge(T? value)
    {
        if (_largestValue is null || value is null)
        {
            return;
        }

        long bytes = TFormat.SizeOf(value);
        if (bytes > MaxUnreservedValueBytes)
        {
            _largestValue.Set(Math.Max(_largestValue.Bytes, CopiesOfLargeValue * bytes));
        }
    }

    private bool ShouldSpillRestored(Generation<T, TFormat> changes)
    {
        if (_disk is null || changes.Bytes < memory.MinSpillBytes)
        {
            return false;
        }

        return memory.HasWaitingRestores || Bytes > 0;
    }

    private void Put(ReadOnlySpan<byte> key, T? value, bool isWritten)
    {
        _spills.ThrowIfFailed();
        ReserveMemoryIfLarge(value);
        BecomeHolder();
        var bytesBefore = _young.Bytes;
        var hasNothingToHide = value is null && _disk is null && !_old.Contains(key);
        if (hasNothingToHide)
        {
            _young.Remove(key);
        }
        else
        {
            _young.Put(key, value, isWritten);
        }

        memory.Add(_young.Bytes - bytesBefore);
        if (memory.IsFull && _young.Bytes >= memory.MinSpillBytes)
        {
            MakeRoom();
        }
    }

    private void MakeRoom()
    {
        memory.Budget.SpillLargerHolder(Bytes);
        if (memory.IsFull)
        {
            SpillOldGeneration();
        }
    }

    private void SpillOldGeneration()
    {
        WriteToDisk(_old, newer: _young);
        memory.Add(-_old.Bytes);
        _old.Clear(willRefill: true);
        (_old, _young) = (_young, _old);
    }

    private void WriteToDisk(
        Generation<T, TFormat> generation, Generation<T, TFormat>? newer, int minBulkChanges = MinBulkChanges)
    {
        // Removals need not be written while nothing is on disk.
        foreach (var changes in generation.GetUnwrittenChanges(newer, withRemovals: _disk is not null)
            .Where(changes => changes.Count > 0))
        {
            _disk ??= memory.OpenDisk(name);
            if (changes.Count >= minBulkChanges)
            {
                _disk.WriteSorted(changes);
            }
            else
            {
                _disk.Write(changes);
            }
        }
    }

    private void ClearMemory()
    {
        memory.Add(-Bytes);
        _young.Clear();
        _old.Clear();
    }
}

/// <summary>Orders keys by their bytes, as brokers and disks do.</summary>
internal sealed class ByteOrder : IComparer<byte[]>
{
    public static ByteOrder Instance { get; } = new();

    public static IComparer<byte[]> Descending { get; } = Comparer<byte[]>.Create(
        static (left, right) => Instance.Compare(right, left));

    public static bool IsWithin(ReadOnlySpan<byte> key, byte[]? from, byte[]? to)
    {
        if (from is not null && key.SequenceCompareTo(from) < 0)
        {
            return false;
        }

        return to is null || key.SequenceCompareTo(to) <= 0;
    }

    public int Compare(byte[]? x, byte[]? y) => x.AsSpan().SequenceCompareTo(y);
}
