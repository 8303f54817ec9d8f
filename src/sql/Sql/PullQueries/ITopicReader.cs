using Milena.Platform;
using Milena.Sql.Columns;
using Milena.Sql.Execution;

namespace Milena.Sql.PullQueries;

/// <summary>Reads the records of topics for pull queries.</summary>
internal interface ITopicReader
{
    /// <summary>The memory budget that all queries of this reader share.</summary>
    ServiceMemory Memory => ServiceMemory.OfProcess;

    /// <summary>Reads streams as record batches. If null, queries read single records and run row by row.</summary>
    ILogReader? Logs => null;

    /// <summary>Reads the records that a source's topic holds when the reading begins.</summary>
    /// <remarks>
    /// For a stream, these are all records, in order within each partition. For a table, they are the row of each key
    /// that was not deleted, ordered by key bytes. <see cref="TableRecords"/> computes them for one partition.
    /// </remarks>
    /// <param name="key">
    /// If given, the query needs only records with these key bytes, followed by a window if the source is windowed.
    /// Other records may be returned too; the query filters them out.
    /// </param>
    IAsyncEnumerable<StoredRecord> ReadAsync(Source source, byte[]? key, CancellationToken cancellation);

    /// <summary>As <see cref="ReadAsync"/> for several keys of a view that is a table, all at one moment.</summary>
    IAsyncEnumerable<StoredRecord> ReadViewKeysAsync(
        Source view, IReadOnlyList<byte[]> keys, CancellationToken cancellation) =>
        keys.ToAsyncEnumerable().SelectMany(
            key => ReadAsync(view, key, cancellation).Where(record => record.Key.AsSpan().SequenceEqual(key)));

    /// <summary>As <see cref="ReadAsync"/> for all keys, in parts that can be read at the same time.</summary>
    /// <param name="range">The records of a stream that the query needs. Others may be returned too.</param>
    /// <param name="keepsPartitions">As in <see cref="Split"/>.</param>
    Task<IReadOnlyList<IAsyncEnumerable<StoredRecord>>> SplitAsync(
        Source source, RecordRange range, bool keepsPartitions, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<IAsyncEnumerable<StoredRecord>>>([ReadAsync(source, null, cancellation)]);

    /// <summary>Whether a topic has a key index now.</summary>
    /// <param name="key">One of the query's keys. Only that key's partition needs to be available.</param>
    Task<bool> HasKeyIndexAsync(string topic, byte[] key, CancellationToken cancellation) => Task.FromResult(false);

    /// <summary>
    /// Like <see cref="ReadAsync"/>, but reads only the given keys, through the topic's key index. A table's records
    /// are returned in the order of the keys.
    /// </summary>
    /// <param name="keys">One or more distinct keys.</param>
    /// <param name="range">As in <see cref="SplitAsync"/>.</param>
    /// <returns>Null if the topic has no key index.</returns>
    Task<IAsyncEnumerable<StoredRecord>?> LookUpAsync(
        Source source, IReadOnlyList<byte[]> keys, RecordRange range, CancellationToken cancellation) =>
        Task.FromResult<IAsyncEnumerable<StoredRecord>?>(null);

    /// <summary>
    /// Estimates how many records <see cref="SplitAsync"/> returns, so that a join can keep its smaller side in memory.
    /// </summary>
    Task<long> CountAsync(Source source, RecordRange range, CancellationToken cancellation) => Task.FromResult(0L);

    /// <summary>
    /// The records of a table's topic that the last read skipped because they have no key; null for none.
    /// </summary>
    KeylessRecords? FindKeyless(Source table) => null;
}

/// <summary>Counts the records of a table's topic that were skipped because they have no key.</summary>
/// <param name="Partition">The partition of the last such record.</param>
/// <param name="Offset">The offset of the last such record.</param>
internal sealed record KeylessRecords(long Count, int Partition, long Offset);

/// <summary>The records of a stream that can satisfy the conditions of a query.</summary>
/// <param name="EndOffset">Exclusive.</param>
/// <param name="FromTimeMs">No record with an earlier timestamp is needed; 0 for all.</param>
internal sealed record RecordRange(Func<int, bool> HasPartition, long FromOffset, long EndOffset, long FromTimeMs)
{
    public static RecordRange All { get; } = new(_ => true, 0, long.MaxValue, 0);

    /// <summary>
    /// The min/max index for skipping blocks of offsets; null if no condition of the query can use it.
    /// </summary>
    public BlockSummaries? Summaries { get; init; }

    /// <summary>Gets each row of a table that a tombstone in another partition deletes; null to report none.</summary>
    public Action<StoredRecord>? ReportHidden { get; init; }
}

/// <summary>A record as a topic holds it.</summary>
internal readonly record struct StoredRecord(
    byte[]? Key, byte[]? Value, long TimestampMs, IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers = null)
{
    public int Partition { get; init; }

    public long Offset { get; init; }
}
