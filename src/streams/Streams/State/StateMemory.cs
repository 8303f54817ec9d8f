namespace Milena.Streams;

/// <summary>The memory budget that all stores of one instance share, and the disk for state that exceeds it.</summary>
/// <param name="reserve">As <see cref="StreamsOptions.ReserveMemory"/>, for maps and windows without a disk.</param>
internal sealed class StateMemory(IStateDisk? disk, long maxBytes, Action<long>? reserve = null)
{
    /// <summary>The approximate memory of an entry, without its key and value.</summary>
    public const int EntryBytes = 96;

    private long _bytes;
    private int _waitingRestores;
    private volatile bool _hasOpenedDisk;

    /// <summary>Whether the budget is exceeded, so that stores must spill entries to the disk.</summary>
    public bool IsFull => Volatile.Read(ref _bytes) > maxBytes;

    public bool HasDisk => disk is not null;

    /// <summary>
    /// Whether stores should be saved as disk files, which are faster to reopen than entries are to load. True if the
    /// state has already spilled, and the disk keeps files across restarts.
    /// </summary>
    public bool SavesToDisk => _hasOpenedDisk && disk?.Folder is not null;

    /// <summary>The smallest amount of memory that is worth writing to disk.</summary>
    public long MinSpillBytes => maxBytes / 32;

    /// <summary>Whether any restore is waiting to start. It will need memory for sorting.</summary>
    public bool HasWaitingRestores => Volatile.Read(ref _waitingRestores) > 0;

    public void AddWaitingRestores(int count) => Interlocked.Add(ref _waitingRestores, count);

    public void Add(long bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <param name="savedPath">The folder of a saved map to reopen; null for an empty map.</param>
    public IDiskMap OpenDisk(string name, string? savedPath = null)
    {
        _hasOpenedDisk = true;
        return GuardedDisk.Open(disk!, name, savedPath);
    }

    /// <returns>Null if memory is not reserved.</returns>
    public StoreSize? CreateSize() => reserve is null ? null : new StoreSize(reserve);

    public ByteMap CreateMap(string name) =>
        disk is null ? new MemoryMap { Size = CreateSize() } : new GrowingMap(name, this);

    public BufferEntries CreateBuffer(string name) => disk is null ? new MemoryBuffer() : new GrowingBuffer(name, this);

    /// <inheritdoc cref="MemoryWindows(long, bool)" path="/param"/>
    public WindowEntries CreateWindows(string name, long retentionMs, bool isOrderedByTime = false)
    {
        if (disk is null)
        {
            return new MemoryWindows(retentionMs, isOrderedByTime) { Size = CreateSize() };
        }

        return new GrowingWindows(name, this, retentionMs, isOrderedByTime);
    }
}
