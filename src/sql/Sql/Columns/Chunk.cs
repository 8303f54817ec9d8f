using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>
/// Consecutive records that cannot be stored in columns, because they cannot be decoded or have a value that does not
/// fit the column's <see cref="Layout"/>. Each query decodes these records row by row.
/// </summary>
/// <param name="Row">The number of regular rows that precede these records in the chunk.</param>
internal sealed record IrregularRecords(int Row, List<StoredRecord> Records);

/// <summary>The decoded records of consecutive offsets of a partition. Immutable.</summary>
/// <param name="Count">The number of rows in each column.</param>
/// <param name="Columns">
/// The stream's key and value columns, followed by the record's timestamp, partition and offset. An element is null if
/// that column was not decoded.
/// </param>
internal sealed record Chunk(
    int Partition, long FromOffset, int Count, PackedColumn?[] Columns, IrregularRecords[] Irregular)
{
    private const int OverheadBytes = 256;

    /// <summary>The estimated heap size of the chunk.</summary>
    public long Bytes =>
        OverheadBytes + Columns.Sum(column => sizeof(long) + (column?.Bytes ?? 0))
        + Irregular.Sum(run => run.Records.Sum(SizeOf));

    public static long SizeOf(StoredRecord record) => OverheadBytes + Sizes.Of(record.Key) + Sizes.Of(record.Value);

    /// <summary>
    /// Fills in this chunk's missing columns from an earlier chunk for the same offsets, provided that both chunks have
    /// the same rows.
    /// </summary>
    public Chunk MergeColumns(Chunk earlier)
    {
        var hasSameRows = Count == earlier.Count
            && ListIrregularOffsets().SequenceEqual(earlier.ListIrregularOffsets());
        if (!hasSameRows)
        {
            return this;
        }

        return this with { Columns = [.. Columns.Zip(earlier.Columns, (newer, older) => newer ?? older)] };
    }

    private IEnumerable<long> ListIrregularOffsets() =>
        Irregular.SelectMany(run => run.Records).Select(record => record.Offset);
}
