using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>
/// Records that cannot be decoded, or that have a value without a code. Each query reads them on the row path.
/// </summary>
/// <param name="Row">How many rows of their chunk come before them.</param>
internal sealed record IrregularRecords(int Row, List<StoredRecord> Records);

/// <summary>The decoded records of consecutive offsets of a partition. Immutable.</summary>
/// <param name="Count">The rows of its columns.</param>
/// <param name="Columns">
/// The stream's keys and values, and the record's time, partition and offset. Null for those that were not decoded.
/// </param>
internal sealed record Chunk(
    int Partition, long FromOffset, int Count, PackedColumn?[] Columns, IrregularRecords[] Irregular)
{
    private const int OverheadBytes = 256;

    /// <summary>What the chunk takes on the heap.</summary>
    public long Bytes =>
        OverheadBytes + Columns.Sum(column => sizeof(long) + (column?.Bytes ?? 0))
        + Irregular.Sum(run => run.Records.Sum(SizeOf));

    public static long SizeOf(StoredRecord record) => OverheadBytes + Sizes.Of(record.Key) + Sizes.Of(record.Value);

    /// <summary>Adds the other columns of an earlier chunk of the same offsets, if both have the same rows.</summary>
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
