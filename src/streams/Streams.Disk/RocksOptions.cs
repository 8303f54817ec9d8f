namespace Milena.Streams.Disk;

/// <summary>The native options that all databases of the process use. They are never freed.</summary>
internal static class RocksOptions
{
    /// <summary>
    /// A small write buffer, because stores use the disk only when memory is full. RocksDB's default is 64 MB per
    /// store.
    /// </summary>
    public const int WriteBufferBytes = 8 << 20;

    /// <summary>
    /// A store spills many entries at once. With the default of two buffers, it would wait for the sync of each file.
    /// </summary>
    private const int MaxWriteBuffers = 4;

    /// <summary>
    /// One flush and two merges. With the default of one merge, writes would stop while a large one is running.
    /// </summary>
    private const int MaxBackgroundJobs = 3;

    /// <summary>
    /// One cache for the process, since stores keep their recent entries themselves. RocksDB's default is 32 MB per
    /// store.
    /// </summary>
    private const int BlockCacheBytes = 32 << 20;

    /// <summary>
    /// The share of a write buffer for its Bloom filter, which saves the search for a key that is not in it.
    /// </summary>
    private const double WriteBufferFilterRatio = 0.02;

    /// <summary>
    /// The sorted runs that a database collects before it merges some. Bloom filters keep most reads out of them, and
    /// the default of 4 would write each entry about twice as often.
    /// </summary>
    private const int MaxSortedRuns = 12;

    /// <summary>The default is 4 MB of disk for each database, and a node may have hundreds of small ones.</summary>
    private const int ManifestPreallocationBytes = 64 << 10;

    /// <summary>A merge has such a buffer for each of its sorted runs. The default is 2 MB.</summary>
    private const int CompactionReadaheadBytes = 256 << 10;

    /// <summary>
    /// An index in blocks, which share the block cache. The default keeps each file's whole index in memory, which is
    /// 5 MB for each GB of state.
    /// </summary>
    private const int PartitionedIndex = 2;

    private const int BloomFilterBitsPerKey = 10;
    private const int UniversalCompaction = 1;
    private const int MaxLogFileBytes = 1 << 20;

    private static readonly nint Tables = CreateTableOptions();

    public static nint ForNewDatabase { get; } = CreateOptions(createsDatabase: true);

    /// <summary>A saved database that has lost its files must fail, and not open empty.</summary>
    public static nint ForSavedDatabase { get; } = CreateOptions(createsDatabase: false);

    public static nint ForReads { get; } = RocksApi.CreateReadOptions();

    public static nint ForWrites { get; } = CreateWriteOptions();

    public static nint ForFiles { get; } = RocksApi.CreateFileOptions();

    public static nint ForIngestion { get; } = CreateIngestOptions();

    public static nint ForAwaitedFlush { get; } = CreateFlushOptions(waits: true);

    public static nint ForBackgroundFlush { get; } = CreateFlushOptions(waits: false);

    private static nint CreateTableOptions()
    {
        var tables = RocksApi.CreateTableOptions();
        RocksApi.SetBlockCache(tables, RocksApi.CreateCache(BlockCacheBytes));
        RocksApi.SetFilter(tables, RocksApi.CreateBloomFilter(BloomFilterBitsPerKey));
        RocksApi.SetIndexType(tables, PartitionedIndex);
        return tables;
    }

    private static nint CreateOptions(bool createsDatabase)
    {
        var options = RocksApi.CreateOptions();
        RocksApi.SetCreateIfMissing(options, Convert.ToByte(createsDatabase));
        RocksApi.SetTableOptions(options, Tables);
        RocksApi.SetCompactionStyle(options, UniversalCompaction);
        RocksApi.SetCompactionTrigger(options, MaxSortedRuns);
        RocksApi.SetCompactionReadahead(options, CompactionReadaheadBytes);
        RocksApi.SetWriteBufferSize(options, WriteBufferBytes);
        RocksApi.SetMaxWriteBuffers(options, MaxWriteBuffers);
        RocksApi.SetMaxBackgroundJobs(options, MaxBackgroundJobs);
        RocksApi.SetWriteBufferFilterRatio(options, WriteBufferFilterRatio);
        RocksApi.SetWriteBufferFiltersKeys(options, 1);
        RocksApi.SetManifestPreallocation(options, ManifestPreallocationBytes);

        // At a close, the files are deleted anyway, unless they have just been flushed to be kept.
        RocksApi.SetAvoidFlushAtClose(options, 1);

        // By default, a database's own log grows for as long as it is open, and each opening adds one.
        RocksApi.SetMaxLogFileSize(options, MaxLogFileBytes);
        RocksApi.SetKeptLogFiles(options, 2);
        RocksApi.SetStatisticsPeriod(options, 0);
        return options;
    }

    /// <summary>After a crash, state comes from its changelog, so nothing would read a write-ahead log.</summary>
    private static nint CreateWriteOptions()
    {
        var options = RocksApi.CreateWriteOptions();
        RocksApi.DisableWriteAheadLog(options, 1);
        return options;
    }

    private static nint CreateIngestOptions()
    {
        var options = RocksApi.CreateIngestOptions();
        RocksApi.SetIngestMovesFiles(options, 1);
        return options;
    }

    private static nint CreateFlushOptions(bool waits)
    {
        var options = RocksApi.CreateFlushOptions();
        RocksApi.SetFlushWaits(options, Convert.ToByte(waits));
        return options;
    }
}
