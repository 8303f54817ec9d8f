using System.Runtime.CompilerServices;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>
/// The build side of a hash join, stored as columns. Rows with equal keys are linked into a chain, in input order.
/// Thread-safe once built.
/// </summary>
internal sealed class JoinTable
{
    /// <summary>
    /// The maximum number of distinct strings per column that are deduplicated in the dictionary that all batches
    /// share.
    /// </summary>
    private const int MaxSharedTexts = 256;

    /// <summary>Input that arrives as rows is converted to columns in pieces, limited to this count and size.</summary>
    private const int RowsPerPiece = 1024, BytesPerPiece = 256 << 10;

    private readonly ColumnVector?[] _columns;
    private readonly KeyTable[] _keyTables;
    private readonly int[] _firstRowByKey;
    private readonly int[] _nextRowInChain;
    private readonly int _count;

    /// <param name="pieces">The rows of the build side, as returned by <see cref="CollectAsync"/>.</param>
    public JoinTable(List<Piece> pieces, int columnCount, VectorFunction[] keys, Run.Holding memory, Run run)
    {
        using var scratch = new Scratch(run.Memory);
        _count = pieces.Sum(piece => piece.Count);
        _keyTables = Array.ConvertAll(keys, _ => new KeyTable(memory));
        Array.ForEach(_keyTables, table => table.EnsureCapacity(_count));
        memory.Grow(2L * sizeof(int) * _count);
        _firstRowByKey = new int[_count];
        _nextRowInChain = new int[_count];
        IsIndexed = TryBuildIndex(pieces, keys, scratch, run.Cancellation);
        _columns =
        [
            .. Enumerable.Range(0, columnCount).Select(column => ConcatenateColumn(pieces, column, memory, scratch)),
        ];
    }

    /// <summary>
    /// False if the keys can only be evaluated row by row. In that case, only <see cref="EnumerateRows"/> can be used.
    /// </summary>
    public bool IsIndexed { get; }

    /// <summary>Reads one part of the build side into memory.</summary>
    public static async Task<List<Piece>> CollectAsync(IAsyncEnumerable<Batch> batches, Run.Holding memory, Run run)
    {
        using var scratch = new Scratch(run.Memory);
        var pieces = new List<Piece>();
        var rows = new List<object?[]>();
        var bytes = 0L;
        await foreach (var batch in batches)
        {
            if (batch is ColumnBatch columns)
            {
                FlushRows();
                AddPiece(columns);
                continue;
            }

            await foreach (var row in batch.ReadRows())
            {
                rows.Add(row);
                bytes += Sizes.Of(row);
                if (bytes > BytesPerPiece || rows.Count == RowsPerPiece)
                {
                    FlushRows();
                }
            }
        }

        FlushRows();
        return pieces;

        void FlushRows()
        {
            if (rows.Count > 0)
            {
                scratch.Reset();
                AddPiece(ColumnBatch.Of(rows, scratch));
                rows.Clear();
                bytes = 0;
            }
        }

        void AddPiece(ColumnBatch batch)
        {
            var packed = new PackedColumn?[batch.Columns.Length];
            for (var i = 0; i < packed.Length; i++)
            {
                if (batch.Columns[i] is { } vector)
                {
                    packed[i] = new PackedColumn(CompactDictionary(vector, batch), batch.Count);
                }
            }

            memory.AddRows(batch.Count, Sizes.Entry + packed.Sum(column => sizeof(long) + (column?.Bytes ?? 0)));
            pieces.Add(new Piece(packed, batch.Count));
        }
    }

    public IEnumerable<object?[]> EnumerateRows() =>
        Enumerable.Range(0, _count).Select(row => Array.ConvertAll(_columns, column => column?[row]));

    /// <returns>
    /// For each row of the batch, the index of the first matching build row, or -1. Null if the batch must be joined
    /// row by row.
    /// </returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public long[]? FindFirstMatches(ColumnBatch batch, VectorFunction[] keys)
    {
        if (!IsIndexed || TryEvaluateKeys(keys, batch) is not { } values)
        {
            return null;
        }

        var ids = RentZeroedIds(batch);
        for (var i = 0; i < values.Length; i++)
        {
            _keyTables[i].Find(values[i], batch, ids);
        }

        foreach (ref var id in ids.AsSpan(0, batch.Count))
        {
            id = id < 0 ? -1 : _firstRowByKey[id];
        }

        return ids;
    }

    /// <summary>Joins the rows of a probe batch with their matches.</summary>
    /// <param name="matches">The result of <see cref="FindFirstMatches"/> for the batch.</param>
    /// <param name="isLeft">Whether the build side is the left side, whose columns come first.</param>
    /// <param name="keepsUnmatched">Whether a row without a match is joined with nulls.</param>
    /// <param name="scratch">Provides the buffers of the result batches.</param>
    public IEnumerable<ColumnBatch> Join(
        ColumnBatch batch, long[] matches, bool isLeft, bool keepsUnmatched, Scratch scratch)
    {
        var row = 0;
        while (row < batch.Count)
        {
            scratch.Reset();
            var capacity = Math.Max(batch.Count, Math.Min(_count, ColumnBatch.MaxCount));
            var probeRows = scratch.Rent(capacity);
            var buildRows = scratch.Rent(capacity);
            var count = CollectRowPairs(
                matches.AsSpan(0, batch.Count), ref row, keepsUnmatched, probeRows.AsSpan(0, capacity), buildRows);
            if (count > 0)
            {
                var probeColumns = batch.Columns.Select(column => GatherRows(column, probeRows, count, scratch));
                var buildColumns = _columns.Select(column => GatherRows(column, buildRows, count, scratch));
                ColumnVector?[] columns = isLeft
                    ? [.. buildColumns, .. probeColumns]
                    : [.. probeColumns, .. buildColumns];
                yield return new ColumnBatch(columns, count, scratch);
            }
        }
    }

    private static ColumnVector? GatherRows(ColumnVector? column, long[] rows, int count, Scratch scratch)
    {
        if (column is null)
        {
            return null;
        }

        var codes = scratch.Rent(count);
        Kernels.Gather(column.Codes, rows.AsSpan(0, count), codes);
        if (column.Dictionary is not { Length: > ColumnBatch.MaxCount } fullDictionary)
        {
            return column with { Codes = codes };
        }

        // Keep only the entries of these rows, because later steps take time for each entry of a dictionary.
        var dictionary = new List<object>();
        foreach (ref var code in codes.AsSpan(0, count))
        {
            if (code != Layout.Null)
            {
                dictionary.Add(fullDictionary[code]);
                code = dictionary.Count - 1;
            }
        }

        return new ColumnVector(default, codes, [.. dictionary]);
    }

    /// <summary>Drops the dictionary entries of rows that a filter has removed.</summary>
    private static ColumnVector CompactDictionary(ColumnVector column, ColumnBatch batch)
    {
        if (column.Dictionary is not { } fullDictionary)
        {
            return column;
        }

        var codes = batch.Rent();
        var newCodes = batch.Scratch.Rent(fullDictionary.Length);
        var usedValues = new List<object>();
        newCodes.AsSpan(0, fullDictionary.Length).Fill(-1);
        for (var row = 0; row < batch.Count; row++)
        {
            var code = column.Codes[row];
            if (code != Layout.Null && newCodes[code] < 0)
            {
                newCodes[code] = usedValues.Count;
                usedValues.Add(fullDictionary[code]);
            }

            codes[row] = code == Layout.Null ? code : newCodes[code];
        }

        return new ColumnVector(default, codes, [.. usedValues]);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int CollectRowPairs(
        Span<long> matches, ref int row, bool keepsUnmatched, Span<long> probeRows, long[] buildRows)
    {
        var count = 0;
        while (row < matches.Length && count < probeRows.Length)
        {
            var match = matches[row];
            if (match >= 0 || keepsUnmatched)
            {
                probeRows[count] = row;
                buildRows[count] = match;
                count++;
            }

            // Stay on this probe row until its chain of matches ends.
            matches[row] = match < 0 ? -1 : _nextRowInChain[match];
            row += matches[row] < 0 ? 1 : 0;
        }

        return count;
    }

    /// <returns>Null if the keys must be evaluated row by row.</returns>
    private ColumnVector[]? TryEvaluateKeys(VectorFunction[] keys, ColumnBatch batch)
    {
        if (BatchSteps.Evaluate(keys, batch) is not { } values)
        {
            return null;
        }

        foreach (var (column, table) in values.Zip(_keyTables))
        {
            if (!table.Accepts(column))
            {
                return null;
            }
        }

        return values;
    }

    private static long[] RentZeroedIds(ColumnBatch batch)
    {
        var ids = batch.Rent();
        ids.AsSpan(0, batch.Count).Clear();
        return ids;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool TryBuildIndex(
        List<Piece> pieces, VectorFunction[] keys, Scratch scratch, CancellationToken cancellation)
    {
        // Iterate backwards and prepend each row to its chain, so that the chains end up in input order.
        Array.Fill(_firstRowByKey, -1);
        var buildRow = _count;
        foreach (var piece in Enumerable.Reverse(pieces))
        {
            cancellation.ThrowIfCancellationRequested();
            scratch.Reset();
            var columns = Array.ConvertAll(piece.Columns, column => column?.Unpack(0, piece.Count, scratch));
            var batch = new ColumnBatch(columns, piece.Count, scratch);
            if (TryEvaluateKeys(keys, batch) is not { } values)
            {
                return false;
            }

            var ids = RentZeroedIds(batch);
            for (var i = 0; i < values.Length; i++)
            {
                _keyTables[i].Add(values[i], batch, ids);
            }

            for (var row = piece.Count - 1; row >= 0; row--)
            {
                buildRow--;
                _nextRowInChain[buildRow] = _firstRowByKey[ids[row]];
                _firstRowByKey[ids[row]] = buildRow;
            }
        }

        return true;
    }

    private ColumnVector? ConcatenateColumn(List<Piece> pieces, int column, Run.Holding memory, Scratch scratch)
    {
        var layouts = pieces.Select(piece => piece.Columns[column]?.Layout).OfType<Layout>().Distinct().ToList();
        if (layouts.Count == 0)
        {
            return null;
        }

        // Pieces with different layouts are merged as boxed values.
        var layout = layouts.Count == 1 ? layouts[0] : new Layout(ValueKind.Object);
        var bytesPerRow = layouts.Count == 1 ? sizeof(long) : Sizes.Entry;
        memory.Grow(bytesPerRow * (long)_count);
        var codes = new long[_count];
        var start = 0;
        var dictionary = new List<object>();
        var texts = new Dictionary<string, int>();
        foreach (var piece in pieces)
        {
            scratch.Reset();
            var target = codes.AsSpan(start, piece.Count);
            start += piece.Count;
            if (piece.Columns[column]?.Unpack(0, piece.Count, scratch) is not { } values)
            {
                target.Fill(Layout.Null);
                continue;
            }

            values.Codes.AsSpan(0, piece.Count).CopyTo(target);
            if (layout.Kind != ValueKind.Object)
            {
                continue;
            }

            var newCodes = values.Dictionary is null ? null : Array.ConvertAll(values.Dictionary, AddToDictionary);
            foreach (ref var code in target)
            {
                if (code != Layout.Null)
                {
                    code = newCodes is null ? AddToDictionary(values.Layout.Decode(code)) : newCodes[code];
                }
            }
        }

        return new ColumnVector(layout, codes, layout.Kind == ValueKind.Object ? [.. dictionary] : null);

        int AddToDictionary(object value)
        {
            if (value is string text && dictionary.Count < MaxSharedTexts && !texts.TryAdd(text, dictionary.Count))
            {
                return texts[text];
            }

            dictionary.Add(value);
            return dictionary.Count - 1;
        }
    }

    /// <summary>Consecutive rows of the build side.</summary>
    internal sealed record Piece(PackedColumn?[] Columns, int Count);
}
