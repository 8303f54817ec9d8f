using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Milena.Sql.Columns;
using Milena.Sql.Execution;

namespace Milena.Sql.PullQueries;

/// <summary>
/// Identifies a version of a partition's log. Within one version, the record at an offset is never replaced.
/// </summary>
/// <param name="LeaderEpoch">Part of the version, because a new leader may have truncated the log.</param>
/// <param name="BlockLength">The number of offsets per block.</param>
internal readonly record struct ScanVersion(Guid TopicId, int LeaderEpoch, int BlockLength);

/// <summary>A column of whole numbers or times that a query compares with constants.</summary>
/// <param name="IsOfRecord">Whether the column is available without decoding the record's value.</param>
/// <param name="MayMatch">
/// Gets the smallest and the largest value of some rows, and returns false if none of them satisfies the query.
/// </param>
internal sealed record BoundedColumn(int Index, bool IsOfRecord, Func<long, long, bool> MayMatch);

/// <summary>
/// A min/max index over fixed-size blocks of offsets. Reads of a stream record each block's smallest and largest column
/// values, and later reads skip the blocks that cannot match. For example, a query that filters a time column to the
/// last day scans the whole history only the first time.
/// </summary>
/// <remarks>
/// Compaction and retention only remove records, so a summary remains valid. Summaries are kept as long as the stream's
/// <see cref="Source"/> object is alive.
/// </remarks>
internal sealed class BlockSummaries(Source source, IReadOnlyList<BoundedColumn> columns)
{
    /// <summary>The limit per partition. An entry takes about 100 bytes.</summary>
    private const int MaxEntries = 50_000;

    private static readonly ConditionalWeakTable<Source, ConcurrentDictionary<int, PartitionSummaries>> SummariesBySource = [];

    private readonly Dictionary<int, PartitionSummaries> _partitions = [];

    /// <summary>
    /// Removes the blocks that cannot contain a matching row from a span. The span is split only at block boundaries.
    /// </summary>
    /// <remarks>Must be called for all partitions before their records are read.</remarks>
    public List<OffsetSpan> PruneBlocks(OffsetSpan span, ScanVersion version)
    {
        var summaries = SummariesBySource.GetOrCreateValue(source).AddOrUpdate(
            span.Partition,
            _ => new PartitionSummaries(version),
            (_, existing) => existing.Version == version ? existing : new PartitionSummaries(version));
        _partitions[span.Partition] = summaries;
        var spans = new List<OffsetSpan>();
        for (var from = span.FromOffset; from < span.EndOffset;)
        {
            var block = from / version.BlockLength;
            var end = Math.Min((block + 1) * version.BlockLength, span.EndOffset);
            if (columns.All(column => summaries.MayMatch(block, column)))
            {
                if (spans is [.., var last] && last.EndOffset == from)
                {
                    spans[^1] = last with { EndOffset = end };
                }
                else
                {
                    spans.Add(new OffsetSpan(span.Partition, from, end));
                }
            }

            from = end;
        }

        return spans;
    }

    /// <summary>Creates the learner for one reader. The reader must pass it each partition's rows in order.</summary>
    public Learner CreateLearner() => new(columns, _partitions);

    /// <summary>
    /// Builds summaries from the rows that one reader reads. The first and last block that the reader sees in a
    /// partition may be incomplete, so only the blocks between them are summarized.
    /// </summary>
    public sealed class Learner(IReadOnlyList<BoundedColumn> columns, Dictionary<int, PartitionSummaries> partitions)
    {
        private readonly Dictionary<int, OpenBlock> _openBlocks = [];

        /// <param name="isDecoded">
        /// False if the record's value was not decoded, so that its columns are missing.
        /// </param>
        public void ObserveRow(in StoredRecord record, object?[] row, bool isDecoded)
        {
            if (!_openBlocks.TryGetValue(record.Partition, out var openBlock) || record.Offset >= openBlock.EndOffset)
            {
                if (!partitions.TryGetValue(record.Partition, out var summaries))
                {
                    return;
                }

                if (openBlock is { IsFirst: false })
                {
                    PublishSummary(openBlock, summaries);
                }

                var blockLength = summaries.Version.BlockLength;
                var block = record.Offset / blockLength;
                openBlock = new OpenBlock(block, EndOffset: (block + 1) * blockLength, IsFirst: openBlock is null)
                {
                    Values = [.. columns.Select(_ => (long.MaxValue, long.MinValue))],
                };
                _openBlocks[record.Partition] = openBlock;
            }

            openBlock.IsDecoded &= isDecoded;
            for (var i = 0; i < openBlock.Values.Length; i++)
            {
                if (row[columns[i].Index] is { } value)
                {
                    var number = value is int integer ? integer : (long)value;
                    openBlock.Values[i] = (Math.Min(openBlock.Values[i].Min, number),
                        Math.Max(openBlock.Values[i].Max, number));
                }
            }
        }

        /// <summary>Observes the rows of a chunk that are stored as columns. A chunk lies within one block.</summary>
        /// <param name="slots">For each column of a row, its index in the chunk.</param>
        public void ObserveChunk(Chunk chunk, int[] slots)
        {
            var lows = new object?[slots.Length];
            var highs = new object?[slots.Length];
            foreach (var column in columns)
            {
                if (chunk.Columns[slots[column.Index]] is { } values && values.Min <= values.Max)
                {
                    lows[column.Index] = values.Min;
                    highs[column.Index] = values.Max;
                }
            }

            var firstRecord = new StoredRecord { Partition = chunk.Partition, Offset = chunk.FromOffset };
            ObserveRow(firstRecord, lows, isDecoded: true);
            ObserveRow(firstRecord, highs, isDecoded: true);
        }

        private void PublishSummary(OpenBlock completed, PartitionSummaries summaries)
        {
            for (var i = 0; i < columns.Count; i++)
            {
                if (completed.IsDecoded || columns[i].IsOfRecord)
                {
                    summaries.Add(completed.Block, columns[i].Index, completed.Values[i]);
                }
            }
        }

        private sealed record OpenBlock(long Block, long EndOffset, bool IsFirst)
        {
            public required (long Min, long Max)[] Values { get; init; }

            public bool IsDecoded { get; set; } = true;
        }
    }

    /// <summary>The summaries of one partition. A block with only nulls has a minimum above its maximum.</summary>
    public sealed class PartitionSummaries(ScanVersion version)
    {
        public ScanVersion Version => version;

        public ConcurrentDictionary<(long Block, int Column), (long Min, long Max)> Blocks { get; } = [];

        public bool MayMatch(long block, BoundedColumn column)
        {
            if (!Blocks.TryGetValue((block, column.Index), out var range))
            {
                return true;
            }

            var hasValues = range.Min <= range.Max;
            return hasValues && column.MayMatch(range.Min, range.Max);
        }

        public void Add(long block, int column, (long Min, long Max) values)
        {
            if (Blocks.TryAdd((block, column), values) && Blocks.Count > MaxEntries)
            {
                Blocks.Clear();
            }
        }
    }
}
