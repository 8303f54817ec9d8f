using System.Runtime.CompilerServices;

namespace Milena.Sql.Columns;

/// <summary>As <see cref="PullQueries.Split"/>, for rows in batches.</summary>
internal delegate Task<IReadOnlyList<IAsyncEnumerable<Batch>>> BatchSplit(
    bool keepsPartitions, CancellationToken cancellation);

/// <summary>Consecutive rows of a relation. Valid until its reader is asked for the next batch.</summary>
internal abstract class Batch
{
    public abstract IAsyncEnumerable<object?[]> ReadRows();
}

/// <summary>
/// Rows that take the row path. They are computed as they are read, so errors and dropped records come in the order of
/// the rows.
/// </summary>
internal sealed class RowBatch(IAsyncEnumerable<object?[]> rows) : Batch
{
    /// <summary>Makes one batch of each part.</summary>
    public static IReadOnlyList<IAsyncEnumerable<Batch>> Of(IReadOnlyList<IAsyncEnumerable<object?[]>> parts) =>
        [.. parts.Select(part => new Batch[] { new RowBatch(part) }.ToAsyncEnumerable())];

    public override IAsyncEnumerable<object?[]> ReadRows() => rows;
}

/// <summary>Rows as columns.</summary>
/// <param name="columns">Null for a column that is null in all rows. No two share their codes.</param>
internal sealed class ColumnBatch(ColumnVector?[] columns, int count, Scratch scratch) : Batch
{
    /// <summary>The most rows of a batch. A few columns of this length fit into a core's own cache.</summary>
    public const int MaxCount = 4096;

    public ColumnVector?[] Columns => columns;

    public int Count { get; private set; } = count;

    public Scratch Scratch => scratch;

    /// <summary>
    /// The test by which the row path leaves out records before any condition can fail on them; null for none.
    /// </summary>
    public Func<object?[], bool>? Admits { get; set; }

    /// <summary>Converts rows of one width.</summary>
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

            if (Admits is null || Admits(row))
            {
                yield return row;
            }
        }
    }
}
