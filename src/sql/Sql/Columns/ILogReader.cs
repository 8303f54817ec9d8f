using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>Reads the record batches of streams in place.</summary>
internal interface ILogReader
{
    ColumnCache Cache { get; }

    /// <summary>Finds the offsets that <see cref="ITopicReader.SplitAsync"/> would read.</summary>
    Task<ScanPlan> PlanAsync(Source source, RecordRange range, bool keepsPartitions, CancellationToken cancellation);

    IBatchCursor Open(string topic);
}

/// <summary>Reads one partition at a time, without the records of aborted transactions.</summary>
internal interface IBatchCursor : IAsyncDisposable
{
    void Seek(int partition, long offset);

    /// <returns>
    /// The next batch, which is valid until the next call on this cursor. The first batch after <see cref="Seek"/> may
    /// start before the requested offset.
    /// </returns>
    ValueTask<StoredBatch> NextAsync(CancellationToken cancellation);
}

/// <summary>The offset ranges that a scan reads, divided among its readers.</summary>
/// <param name="Parts">The ranges of each reader. No range extends past its partition's last stable offset.</param>
/// <param name="ChunkLength">
/// The maximum number of offsets in a <see cref="Chunk"/>. The block length of <see cref="BlockSummaries"/> is a
/// multiple of this value.
/// </param>
/// <param name="Versions">
/// The log version of each partition that may be cached. As long as the version is unchanged, records are removed only
/// from the start of the log.
/// </param>
internal sealed record ScanPlan(
    List<List<OffsetSpan>> Parts, int ChunkLength, IReadOnlyDictionary<int, ScanVersion> Versions);

/// <summary>A record batch. An empty batch only reports that the cursor's position has advanced.</summary>
/// <param name="Records">The uncompressed records. Empty if there are none to read.</param>
/// <param name="NextOffset">All records below this offset were returned.</param>
internal readonly record struct StoredBatch(RecordBatchHeader Header, ReadOnlyMemory<byte> Records, long NextOffset)
{
    public InvalidDataException CreateMalformedError() =>
        new($"A record in the batch at offset {Header.BaseOffset} is malformed.");
}
