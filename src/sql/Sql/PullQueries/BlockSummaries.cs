using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Milena.Sql.Columns;
using Milena.Sql.Execution;

namespace Milena.Sql.PullQueries;

/// <summary>Identifies the contents of a partition. While it stays the same, an offset never gets another record.</summary>
/// <param name="LeaderEpoch">A new leader may have truncated the log.</param>
/// <param name="BlockLength">How many offsets a block has.</param>
internal readonly record struct LogVersion(Guid TopicId, int LeaderEpoch, int BlockLength);

/// <summary>A column of whole numbers or times that a query compares with constants.</summary>
/// <param name="IsOfRecord">Whether a row has the column before its value is decoded.</param>
/// <param name="MayMatch">Gets the smallest and the largest value of some rows, and returns false if none of them satisfies the query.</param>
internal sealed record BoundedColumn(int Index, bool IsOfRecord, Func<long, long, bool> MayMatch);

/// <summary>
/// Lets one read of a stream skip blocks of offsets by the smallest and largest values that earlier reads have found in them. So a query about the
/// last day of a column reads the whole history only once.
/// </summary>
/// <remarks>Compaction and retention only remove records, so a summary stays true. Summaries live as long as their stream's definition.</remarks>
internal sealed class BlockSummaries(Source source, IReadOnlyList<BoundedColumn> columns)
{
    /// <summary>The limit per partition. An entry takes about 100 bytes.</summary>
    private const int MaxEntries = 50_000;

    private static readonly ConditionalWeakTable<Source, ConcurrentDictionary<int, Known>> OfSources = [];

    private readonly Dictionary<int, Known> _partitions = [];

    /// <summary>Leaves out the blocks that have no matching row. The spans that remain are cut only at the ends of blocks.</summary>
    /// <remarks>Must be called for all partitions before their records are read.</remarks>
    public List<OffsetSpan> Cut(OffsetSpan span, LogVersion version)
    {
        var known = _partitions[span.Partition] = OfSources.GetOrCreateValue(source)
            .AddOrUpdate(span.Partition, _ => new Known(version), (_, before) => before.Version == version ? before : new Known(version));
        var spans = new List<OffsetSpan>();
        for (var from = span.FromOffset; from < span.EndOffset;)
        {
            var block = from / version.BlockLength;
            var end = Math.Min((block + 1) * version.BlockLength, span.EndOffset);
            if (columns.All(column => !known.Blocks.TryGetValue((block, column.Index), out var values)
                || (values.Min <= values.Max && column.MayMatch(values.Min, values.Max))))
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
    public Learner Learn() => new(columns, _partitions);

    /// <summary>Summarizes the blocks that a reader reads whole: those between the first and the last that it sees of a partition.</summary>
    public sealed class Learner(IReadOnlyList<BoundedColumn> columns, Dictionary<int, Known> partitions)
    {
        private readonly Dictionary<int, Open> _open = [];

        /// <param name="isDecoded">False if the row has only the columns of the record itself.</param>
        public void See(in StoredRecord record, object?[] row, bool isDecoded)
        {
            if (!_open.TryGetValue(record.Partition, out var open) || record.Offset >= open.EndOffset)
            {
                if (!partitions.TryGetValue(record.Partition, out var known))
                {
                    return;
                }

                for (var i = 0; open is { IsFirst: false } && i < columns.Count; i++)
                {
                    if (open.IsDecoded || columns[i].IsOfRecord)
                    {
                        known.Add(open.Block, columns[i].Index, open.Values[i]);
                    }
                }

                var block = record.Offset / known.Version.BlockLength;
                _open[record.Partition] = open = new Open(block, (block + 1) * known.Version.BlockLength, IsFirst: open is null)
                {
                    Values = [.. columns.Select(_ => (long.MaxValue, long.MinValue))],
                };
            }

            open.IsDecoded &= isDecoded;
            for (var i = 0; i < open.Values.Length; i++)
            {
                if (row[columns[i].Index] is { } value)
                {
                    var number = value is int small ? small : (long)value;
                    open.Values[i] = (Math.Min(open.Values[i].Min, number), Math.Max(open.Values[i].Max, number));
                }
            }
        }

        /// <summary>Sees the rows of a chunk that are stored as columns. A chunk lies within one block.</summary>
        /// <param name="slots">For each column of a row, that of the chunk.</param>
        public void See(Chunk chunk, int[] slots)
        {
            var lows = new object?[slots.Length];
            var highs = new object?[slots.Length];
            foreach (var column in columns)
            {
                if (chunk.Columns[slots[column.Index]] is { } values && values.Min <= values.Max)
                {
                    (lows[column.Index], highs[column.Index]) = (values.Min, values.Max);
                }
            }

            var place = new StoredRecord { Partition = chunk.Partition, Offset = chunk.FromOffset };
            See(place, lows, isDecoded: true);
            See(place, highs, isDecoded: true);
        }

        private sealed record Open(long Block, long EndOffset, bool IsFirst)
        {
            public required (long Min, long Max)[] Values { get; init; }

            public bool IsDecoded { get; set; } = true;
        }
    }

    /// <summary>The summaries of one partition. A block with only nulls has a minimum above its maximum.</summary>
    public sealed class Known(LogVersion version)
    {
        public LogVersion Version => version;

        public ConcurrentDictionary<(long Block, int Column), (long Min, long Max)> Blocks { get; } = [];

        public void Add(long block, int column, (long Min, long Max) values)
        {
            if (Blocks.TryAdd((block, column), values) && Blocks.Count > MaxEntries)
            {
                Blocks.Clear();
            }
        }
    }
}
