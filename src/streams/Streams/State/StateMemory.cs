namespace Milena.Streams;

/// <summary>The memory budget that all stores of one instance share, and the disk for state that exceeds it.</summary>
internal sealed class StateMemory
{
    /// <summary>The approximate memory of an entry, without its key and value.</summary>
    public const int EntryBytes = 96;

    private readonly IStateDisk? _disk;
    private readonly Action<long>? _reserve;
    private int _waitingRestores;
    private volatile bool _hasOpenedDisk;

    /// <param name="reserve">As <see cref="StreamsOptions.ReserveMemory"/>, for state that cannot spill.</param>
    public StateMemory(IStateDisk? disk, long maxBytes, Action<long>? reserve = null)
        : this(disk, new StateBudget(maxBytes), reserve)
    {
    }

    private StateMemory(IStateDisk? disk, StateBudget budget, Action<long>? reserve)
    {
        _disk = disk;
        _reserve = reserve;
        Budget = budget;
    }

    public StateBudget Budget { get; }

    /// <summary>Keeps state from filling a disk that others need; null to use all of the disk.</summary>
    public FreeSpaceCheck? FreeSpace { get; init; }

    /// <summary>Whether the budget is exceeded, so that stores must spill entries to the disk.</summary>
    public bool IsFull => Budget.IsFull;

    public bool HasDisk => _disk is not null;

    /// <summary>
    /// Whether stores should be saved as disk files, which are faster to reopen than entries are to load. True if the
    /// state has already spilled, and the disk keeps files across restarts.
    /// </summary>
    public bool SavesToDisk => _hasOpenedDisk && _disk?.Folder is not null;

    /// <inheritdoc cref="StateBudget.MinSpillBytes"/>
    public long MinSpillBytes => Budget.MinSpillBytes;

    /// <summary>Whether any restore is waiting to start. It will need memory for sorting.</summary>
    public bool HasWaitingRestores => Volatile.Read(ref _waitingRestores) > 0;

    /// <summary>Creates the memory of another instance in this process, with the same budget and disk.</summary>
    /// <inheritdoc cref="StateMemory(IStateDisk, long, Action{long})" path="/param"/>
    public StateMemory Share(Action<long>? reserve) => new(_disk, Budget, reserve) { FreeSpace = FreeSpace };

    public void AddWaitingRestores(int count) => Interlocked.Add(ref _waitingRestores, count);

    public void Add(long bytes) => Budget.Add(bytes);

    /// <param name="savedPath">The folder of a saved map to reopen; null for an empty map.</param>
    public IDiskMap OpenDisk(string name, string? savedPath = null)
    {
        _hasOpenedDisk = true;
        return GuardedDisk.Open(_disk!, name, savedPath, FreeSpace);
    }

    /// <returns>Null if memory is not reserved.</returns>
    public StoreSize? CreateSize() => _reserve is null ? null : new StoreSize(_reserve);

    public ByteMap CreateMap(string name) =>
        HasDisk ? new GrowingMap(name, this) : new MemoryMap { Size = CreateSize() };

    public SortedMap CreateSortedMap(string name) =>
        HasDisk ? new GrowingSortedMap(name, this) : new OrderedMap { Size = CreateSize() };

    public BufferEntries CreateBuffer(string name) => HasDisk ? new GrowingBuffer(name, this) : new MemoryBuffer();

    /// <inheritdoc cref="MemoryWindows(long, bool)" path="/param"/>
    public WindowEntries CreateWindows(string name, long retentionMs, bool isOrderedByTime = false)
    {
        if (!HasDisk)
        {
            return new MemoryWindows(retentionMs, isOrderedByTime) { Size = CreateSize() };
        }

        return new GrowingWindows(name, this, retentionMs, isOrderedByTime);
    }
}
