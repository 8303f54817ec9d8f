namespace Milena.Streams;

/// <summary>
/// Values by key and window start, for one writer and any number of readers. Entries older than the retention are
/// removed.
/// </summary>
internal abstract class WindowEntries(long retentionMs)
{
    private long _latestMs = -1;
    private long _limitMs = long.MaxValue;

    /// <summary>The earliest beginning that is still kept.</summary>
    public long FirstMs => ReachedMs - retentionMs + 1;

    /// <inheritdoc cref="IPersistentStore.Shape"/>
    public abstract string Shape { get; }

    /// <summary>
    /// The time from which the retention is counted: the latest beginning, as far as the limit has allowed. It never
    /// moves back.
    /// </summary>
    public long ReachedMs { get; private set; } = -1;

    protected long RetentionMs => retentionMs;

    /// <summary>The latest beginning of any window so far.</summary>
    protected long LatestMs => _latestMs;

    protected Lock Lock { get; } = new();

    /// <summary>What <see cref="FirstMs"/> would be with a later limit.</summary>
    public long GetFirstMsAt(long limitMs) => Math.Max(ReachedMs, Math.Min(_latestMs, limitMs)) - retentionMs + 1;

    /// <summary>Keeps all entries within the retention of this time, even if later windows are added.</summary>
    public void SetExpiryLimit(long timeMs)
    {
        if (timeMs != _limitMs)
        {
            lock (Lock)
            {
                _limitMs = timeMs;
                TryAdmitWindow(_latestMs);
            }
        }
    }

    public abstract byte[]? Get(ReadOnlySpan<byte> key, long startMs);

    /// <summary>The entries keep the array.</summary>
    /// <param name="value">Null removes the entry.</param>
    /// <returns>False if the window is older than the retention.</returns>
    public abstract bool Put(ReadOnlySpan<byte> key, long startMs, byte[]? value);

    /// <summary>
    /// Like <see cref="Put"/>, but keeps the window's existing values. An entry that is older than the retention is
    /// ignored.
    /// </summary>
    public abstract void Add(ReadOnlySpan<byte> key, long startMs, ReadOnlySpan<byte> value);

    /// <summary>
    /// Windows that begin between two times, both included, the earliest first, as they were at the call.
    /// </summary>
    public abstract IReadOnlyList<(long StartMs, byte[] Value)> Fetch(ReadOnlySpan<byte> key, long fromMs, long toMs);

    /// <summary>
    /// The windows of all keys that begin between two times, both included, ordered by time and then by key bytes.
    /// </summary>
    public abstract IEnumerable<(byte[] Key, long StartMs, byte[] Value)> FetchAll(long fromMs, long toMs);

    /// <inheritdoc cref="IPersistentStore.Save"/>
    public void Save(StateWriter writer)
    {
        lock (Lock)
        {
            writer.Write(_latestMs);
            writer.Write(_limitMs);
            writer.Write(ReachedMs);
            SaveEntries(writer);
        }
    }

    /// <inheritdoc cref="IPersistentStore.Load"/>
    public void Load(StateReader reader)
    {
        lock (Lock)
        {
            _latestMs = reader.ReadInt64();
            _limitMs = reader.ReadInt64();
            ReachedMs = reader.ReadInt64();
            LoadEntries(reader);
        }
    }

    public abstract void Close();

    /// <summary>
    /// Called under the lock when closing: after a failed load, the same store is restored from its changelog.
    /// </summary>
    protected void ResetTimes()
    {
        _latestMs = -1;
        _limitMs = long.MaxValue;
        ReachedMs = -1;
    }

    protected abstract void SaveEntries(StateWriter writer);

    protected abstract void LoadEntries(StateReader reader);

    /// <summary>Advances the time to a window's start, and removes expired entries. Called under the lock.</summary>
    /// <returns>False for a window that is too old itself.</returns>
    protected bool TryAdmitWindow(long startMs)
    {
        _latestMs = Math.Max(_latestMs, startMs);
        ReachedMs = Math.Max(ReachedMs, Math.Min(_latestMs, _limitMs));
        Release();
        return startMs >= FirstMs;
    }

    /// <summary>Frees entries that begin before <see cref="FirstMs"/>. Called under the lock.</summary>
    protected abstract void Release();
}

/// <summary>Windows in memory.</summary>
/// <param name="isOrderedByTime">
/// Keeps an index by time, so that the cost of <see cref="FetchAll"/> depends on the size of its result, not of the
/// store.
/// </param>
internal sealed class MemoryWindows(long retentionMs, bool isOrderedByTime = false) : WindowEntries(retentionMs)
{
    private readonly SortedSet<(long StartMs, byte[]? Key)>? _timeIndex = isOrderedByTime
        ? new(WindowOrder.Instance)
        : null;
    private readonly Dictionary<byte[], List<(long StartMs, byte[] Value)>> _byKey = new(ByteKeys.Instance);
    private long _sweptMs = -1;

    /// <summary>Null if memory is not reserved.</summary>
    public StoreSize? Size { get; init; }

    public override string Shape => $"memory {RetentionMs}";

    public override byte[]? Get(ReadOnlySpan<byte> key, long startMs)
    {
        lock (Lock)
        {
            if (startMs < FirstMs || FindWindows(key) is not { } windows)
            {
                return null;
            }

            return FindValue(windows, startMs);
        }
    }

    public override bool Put(ReadOnlySpan<byte> key, long startMs, byte[]? value)
    {
        lock (Lock)
        {
            if (!TryAdmitWindow(startMs))
            {
                return false;
            }

            var windows = FindWindows(key);
            if (windows is null)
            {
                if (value is null)
                {
                    return true;
                }

                windows = AddKey(key);
            }

            Size?.Add(EstimateValueBytes(value) - EstimateValueBytes(FindValue(windows, startMs)));
            var countBefore = windows.Count;
            windows.PutWindow(startMs, value);
            if (windows.Count < countBefore)
            {
                _timeIndex?.Remove((startMs, key.ToArray()));
            }
            else if (windows.Count > countBefore)
            {
                _timeIndex?.Add((startMs, GetStoredKey(_byKey, key)));
            }

            return true;
        }
    }

    public override void Add(ReadOnlySpan<byte> key, long startMs, ReadOnlySpan<byte> value)
    {
        lock (Lock)
        {
            if (!TryAdmitWindow(startMs))
            {
                return;
            }

            var windows = FindWindows(key);
            if (windows is null)
            {
                windows = AddKey(key);
            }

            var copy = value.ToArray();
            Size?.Add(EstimateValueBytes(copy));
            windows.AddWindow(startMs, copy);
        }
    }

    public override IReadOnlyList<(long StartMs, byte[] Value)> Fetch(ReadOnlySpan<byte> key, long fromMs, long toMs)
    {
        lock (Lock)
        {
            var firstMs = Math.Max(fromMs, FirstMs);
            if (firstMs > toMs || FindWindows(key) is not { } windows)
            {
                return [];
            }

            return windows.Between(firstMs, toMs);
        }
    }

    public override IEnumerable<(byte[] Key, long StartMs, byte[] Value)> FetchAll(long fromMs, long toMs)
    {
        List<(byte[] Key, long StartMs, byte[] Value)> found;
        lock (Lock)
        {
            var firstMs = Math.Max(fromMs, FirstMs);
            if (firstMs > toMs)
            {
                return [];
            }

            if (_timeIndex is not null)
            {
                return [.. _timeIndex.GetViewBetween((firstMs, []), (toMs, null))
                    .Select(window => (window.Key!, window.StartMs, GetIndexedValue(window.Key!, window.StartMs)))];
            }

            found = [];
            foreach (var (key, windows) in _byKey)
            {
                foreach (var (startMs, value) in windows)
                {
                    if (startMs >= firstMs && startMs <= toMs)
                    {
                        found.Add((key, startMs, value));
                    }
                }
            }
        }

        found.Sort(
            static (left, right) => WindowOrder.Instance.Compare((left.StartMs, left.Key), (right.StartMs, right.Key)));
        return found;
    }

    public override void Close()
    {
        lock (Lock)
        {
            Size?.Set(0);
            _byKey.Clear();
            _timeIndex?.Clear();
            _sweptMs = -1;
            ResetTimes();
        }
    }

    protected override void SaveEntries(StateWriter writer)
    {
        writer.Write(_byKey.Count);
        foreach (var (key, windows) in _byKey)
        {
            writer.WriteBytes(key);
            writer.Write(windows.Count);
            foreach (var (startMs, value) in windows)
            {
                writer.Write(startMs);
                writer.WriteBytes(value);
            }
        }
    }

    protected override void LoadEntries(StateReader reader)
    {
        for (var remainingKeys = reader.ReadInt32(); remainingKeys > 0; remainingKeys--)
        {
            var key = reader.ReadBytes()!;
            var count = reader.ReadInt32();
            Size?.Add(EstimateKeyBytes(key));
            var windows = new List<(long StartMs, byte[] Value)>(count);
            _byKey[key] = windows;
            for (var i = 0; i < count; i++)
            {
                windows.Add((reader.ReadInt64(), reader.ReadBytes()!));
                Size?.Add(EstimateValueBytes(windows[i].Value));
                _timeIndex?.Add((windows[i].StartMs, key));
            }
        }
    }

    /// <summary>Returns the key array that the dictionary already holds, so that the index needs no copy.</summary>
    private static byte[] GetStoredKey(
        Dictionary<byte[], List<(long StartMs, byte[] Value)>> byKey, ReadOnlySpan<byte> key) =>
        byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out var storedKey, out _)
            ? storedKey
            : key.ToArray();

    private static long EstimateKeyBytes(ReadOnlySpan<byte> key) => StoreSize.EstimateEntryBytes(key, []);

    private static byte[]? FindValue(List<(long StartMs, byte[] Value)> windows, long startMs)
    {
        var index = windows.IndexOfWindow(startMs);
        return index >= 0 ? windows[index].Value : null;
    }

    private List<(long StartMs, byte[] Value)> AddKey(ReadOnlySpan<byte> key)
    {
        Size?.Add(EstimateKeyBytes(key));
        var windows = new List<(long StartMs, byte[] Value)>(1);
        _byKey.GetAlternateLookup<ReadOnlySpan<byte>>()[key] = windows;
        return windows;
    }

    private long EstimateValueBytes(byte[]? value)
    {
        if (value is null)
        {
            return 0;
        }

        var overheadBytes = _timeIndex is null ? StateMemory.EntryBytes / 2 : StateMemory.EntryBytes;
        return value.LongLength + overheadBytes;
    }

    private byte[] GetIndexedValue(byte[] key, long startMs)
    {
        var windows = _byKey[key];
        return windows[windows.IndexOfWindow(startMs)].Value;
    }

    private List<(long StartMs, byte[] Value)>? FindWindows(ReadOnlySpan<byte> key) =>
        _byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out var windows) ? windows : null;

    /// <summary>Removes what is too old, each time that a quarter of the retention has passed.</summary>
    protected override void Release()
    {
        if (ReachedMs - _sweptMs < Math.Max(1, RetentionMs / 4))
        {
            return;
        }

        _sweptMs = ReachedMs;
        while (_timeIndex?.Min is { Key: not null } earliest && earliest.StartMs < FirstMs)
        {
            _timeIndex.Remove(earliest);
        }

        foreach (var (key, windows) in _byKey)
        {
            for (var i = 0; Size is not null && i < windows.Count && windows[i].StartMs < FirstMs; i++)
            {
                Size.Add(-EstimateValueBytes(windows[i].Value));
            }

            windows.RemoveBefore(FirstMs);
            if (windows.Count == 0)
            {
                Size?.Add(-EstimateKeyBytes(key));
                // Removing does not disturb the enumeration.
                _byKey.Remove(key);
            }
        }
    }
}
