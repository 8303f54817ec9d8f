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
    /// Valid until the next call of any method. The first may begin before the offset that was sought.
    /// </returns>
    ValueTask<StoredBatch> NextAsync(CancellationToken cancellation);
}

/// <param name="Parts">The spans of each reader. They end at or below the last stable offsets.</param>
/// <param name="ChunkLength">
/// How many offsets a <see cref="Chunk"/> covers at most. A block of <see cref="BlockSummaries"/> is a multiple.
/// </param>
/// <param name="Versions">
/// For each partition that may be cached: while its version stays, records are removed only from its start.
/// </param>
internal sealed record ScanPlan(
    List<List<OffsetSpan>> Parts, int ChunkLength, IReadOnlyDictionary<int, LogVersion> Versions);

/// <summary>A record batch. One without records only reports that the position has advanced.</summary>
/// <param name="Records">Not compressed. Empty if there are none to read.</param>
/// <param name="NextOffset">All records below this offset were returned.</param>
internal readonly record struct StoredBatch(RecordBatchHeader Header, ReadOnlyMemory<byte> Records, long NextOffset)
{
    public InvalidDataException CreateMalformedError() =>
        new($"A record in the batch at offset {Header.BaseOffset} is malformed.");
}
