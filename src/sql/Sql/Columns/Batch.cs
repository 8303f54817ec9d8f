using System.Runtime.CompilerServices;

namespace Milena.Sql.Columns;

/// <summary>The batch counterpart of <see cref="PullQueries.Split"/>.</summary>
internal delegate Task<IReadOnlyList<IAsyncEnumerable<Batch>>> BatchSplit(
    bool keepsPartitions, CancellationToken cancellation);

/// <summary>Consecutive rows of a relation. Valid until its reader is asked for the next batch.</summary>
internal abstract class Batch
{
    public abstract IAsyncEnumerable<object?[]> ReadRows();
}

/// <summary>
/// A batch that is processed row by row rather than by column. Rows are computed lazily, so errors and dropped records
/// are reported in row order.
/// </summary>
internal sealed class RowBatch(IAsyncEnumerable<object?[]> rows) : Batch
{
    /// <summary>Makes one batch of each part.</summary>
    public static IReadOnlyList<IAsyncEnumerable<Batch>> Of(IReadOnlyList<IAsyncEnumerable<object?[]>> parts) =>
        [.. parts.Select(part => new Batch[] { new RowBatch(part) }.ToAsyncEnumerable())];

    public override IAsyncEnumerable<object?[]> ReadRows() => rows;
}

/// <summary>A batch of rows stored by column.</summary>
/// <param name="columns">
/// The column vectors; an entry is null if the column is null in every row. Vectors must not share a code array,
/// because filtering modifies the arrays in place.
/// </param>
internal sealed class ColumnBatch(ColumnVector?[] columns, int count, Scratch scratch) : Batch
{
    /// <summary>
    /// The maximum number of rows in a batch, chosen so that a few columns fit into a CPU core's private cache.
    /// </summary>
    public const int MaxCount = 4096;

    public ColumnVector?[] Columns => columns;

    public int Count { get; private set; } = count;

    public Scratch Scratch => scratch;

    /// <summary>
    /// A filter that is applied when the batch is read row by row. It removes rows before any condition is evaluated
    /// and could fail on them. Null if there is no filter.
    /// </summary>
    public Func<object?[], bool>? RowPrefilter { get; set; }

    /// <summary>Converts rows, which must all have the same length, to columns.</summary>
    public static ColumnBatch Of(List<object?[]> rows, Scratch scratch)
    {
        var columns = new ColumnVector?[rows[0].Length];
        for (var column = 0; column < columns.Length; column++)
        {
            if (!rows.Exists(row => row[column] is not null))
            {
                continue;
            }

            var values = new List<object>();
            var indexes = scratch.Rent(rows.Count);
            for (var row = 0; row < rows.Count; row++)
            {
                if (rows[row][column] is { } value)
                {
                    indexes[row] = values.Count;
                    values.Add(value);
                }
                else
                {
                    indexes[row] = Layout.Null;
                }
            }

            columns[column] = ColumnVector.Of(values, indexes, rows.Count, default, scratch);
        }

        return new ColumnBatch(columns, rows.Count, scratch);
    }

    public override IAsyncEnumerable<object?[]> ReadRows() => EnumerateRows().ToAsyncEnumerable();

    /// <summary>A column that has one value in all rows.</summary>
    /// <param name="defaultLayout">The layout if the value is null.</param>
    public ColumnVector CreateConstant(object? value, Layout defaultLayout)
    {
        var layout = value is null ? defaultLayout : Layout.Of(value);
        var code = Layout.Null;
        if (value is not null && !layout.TryEncode(value, out code))
        {
            // The value has no numeric encoding, so store it as entry 0 of an object dictionary.
            layout = default;
            code = 0;
        }

        var codes = Rent();
        codes.AsSpan(0, Count).Fill(code);
        if (layout.Kind != ValueKind.Object)
        {
            return new ColumnVector(layout, codes, null);
        }

        object[] dictionary = value is null ? [] : [value];
        return new ColumnVector(layout, codes, dictionary);
    }

    public long[] Rent() => scratch.Rent(Count);

    /// <summary>Removes the rows for which a condition is not true.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void KeepRowsWhere(ColumnVector condition)
    {
        var flags = condition.Codes.AsSpan(0, Count);
        var keptCount = flags.Count(1);
        if (keptCount > 0 && keptCount < Count)
        {
            var rows = Rent();
            // Collects the indexes of the kept rows without a branch: the next row overwrites a rejected one.
            for (int row = 0, next = 0; row < flags.Length; row++)
            {
                rows[next] = row;
                next += (int)(flags[row] & 1);
            }

            foreach (var column in columns)
            {
                if (column is not null)
                {
                    Kernels.Gather(column.Codes, rows.AsSpan(0, keptCount), column.Codes);
                }
            }
        }

        Count = keptCount;
    }

    private IEnumerable<object?[]> EnumerateRows()
    {
        for (var index = 0; index < Count; index++)
        {
            var row = new object?[columns.Length];
            for (var column = 0; column < row.Length; column++)
            {
                row[column] = columns[column]?[index];
            }

            if (RowPrefilter is null || RowPrefilter(row))
            {
                yield return row;
            }
        }
    }
}
