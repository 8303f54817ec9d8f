using System.Runtime.CompilerServices;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>The held side of a hash join, as columns. Rows with equal keys form a chain in their order. Thread-safe once it is built.</summary>
internal sealed class JoinTable
{
    /// <summary>Up to so many different texts of a column are kept once, and all batches share them as their dictionary.</summary>
    private const int MaxSharedTexts = 256;

    /// <summary>How many rows of the row path are converted to columns together, and how large they may be.</summary>
    private const int RowsPerPiece = 1024, BytesPerPiece = 256 << 10;

    private readonly ColumnVector?[] _columns;
    private readonly KeyTable[] _tables;
    private readonly int[] _first;
    private readonly int[] _next;
    private readonly int _count;

    /// <param name="pieces">From <see cref="CollectAsync"/>.</param>
    public JoinTable(List<Piece> pieces, int width, VectorFunction[] keys, Run.Holding held, Run run)
    {
        using var scratch = new Scratch(run.Memory);
        _count = pieces.Sum(piece => piece.Count);
        _tables = Array.ConvertAll(keys, _ => new KeyTable(held));
        Array.ForEach(_tables, table => table.EnsureCapacity(_count));
        held.Grow(2L * sizeof(int) * _count);
        _first = new int[_count];
        _next = new int[_count];
        IsIndexed = TryIndex(pieces, keys, scratch, run.Cancellation);
        _columns = [.. Enumerable.Range(0, width).Select(column => Concatenate(pieces, column, held, scratch))];
    }

    /// <summary>False if the keys need the row path. Only <see cref="Rows"/> works then.</summary>
    public bool IsIndexed { get; }

    /// <summary>Reads one part of the held side into memory.</summary>
    public static async Task<List<Piece>> CollectAsync(IAsyncEnumerable<Batch> batches, Run.Holding held, Run run)
    {
        using var scratch = new Scratch(run.Memory);
        var pieces = new List<Piece>();
        var rows = new List<object?[]>();
        var bytes = 0L;
        await foreach (var batch in batches)
        {
            if (batch is ColumnBatch columns)
            {
                KeepRows();
                Keep(columns);
                continue;
            }

            await foreach (var row in batch.ReadRows())
            {
                rows.Add(row);
                if ((bytes += Sizes.Of(row)) > BytesPerPiece || rows.Count == RowsPerPiece)
                {
                    KeepRows();
                }
            }
        }

        KeepRows();
        return pieces;

        void KeepRows()
        {
            if (rows.Count > 0)
            {
                scratch.Reset();
                Keep(ColumnBatch.Of(rows, scratch));
                rows.Clear();
                bytes = 0;
            }
        }

        void Keep(ColumnBatch batch)
        {
            var packed = Array.ConvertAll(
                batch.Columns, column => column is null ? null : new PackedColumn(WithoutUnused(column, batch), batch.Count));
            held.AddRows(batch.Count, Sizes.Entry + packed.Sum(column => sizeof(long) + (column?.Bytes ?? 0)));
            pieces.Add(new Piece(packed, batch.Count));
        }
    }

    public IEnumerable<object?[]> Rows() => Enumerable.Range(0, _count).Select(row => Array.ConvertAll(_columns, column => column?[row]));

    /// <returns>For each row of a batch, its first partner or -1; null if the batch must take the row path.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public long[]? Find(ColumnBatch batch, VectorFunction[] keys)
    {
        if (!IsIndexed || Evaluate(keys, batch) is not var (values, ids))
        {
            return null;
        }

        for (var i = 0; i < values.Length; i++)
        {
            _tables[i].Find(values[i], batch, ids);
        }

        foreach (ref var id in ids.AsSpan(0, batch.Count))
        {
            id = id < 0 ? -1 : _first[id];
        }

        return ids;
    }

    /// <summary>Joins the rows of a batch with their partners.</summary>
    /// <param name="partners">From <see cref="Find"/>.</param>
    /// <param name="keepsAll">Whether a row without a partner is joined with nulls.</param>
    /// <param name="scratch">For the results.</param>
    public IEnumerable<ColumnBatch> Join(ColumnBatch batch, long[] partners, bool isLeft, bool keepsAll, Scratch scratch)
    {
        for (var row = 0; row < batch.Count;)
        {
            scratch.Reset();
            var capacity = Math.Max(batch.Count, Math.Min(_count, ColumnBatch.MaxCount));
            var streamedRows = scratch.Rent(capacity);
            var heldRows = scratch.Rent(capacity);
            var count = Pair(partners.AsSpan(0, batch.Count), ref row, keepsAll, streamedRows.AsSpan(0, capacity), heldRows);
            if (count > 0)
            {
                var streamed = batch.Columns.Select(column => Gather(column, streamedRows, count, scratch));
                var held = _columns.Select(column => Gather(column, heldRows, count, scratch));
                yield return new ColumnBatch(isLeft ? [.. held, .. streamed] : [.. streamed, .. held], count, scratch);
            }
        }
    }

    private static ColumnVector? Gather(ColumnVector? column, long[] rows, int count, Scratch scratch)
    {
        if (column is null)
        {
            return null;
        }

        var codes = scratch.Rent(count);
        Kernels.Gather(column.Codes, rows.AsSpan(0, count), codes);
        if (column.Dictionary is not { Length: > ColumnBatch.MaxCount } all)
        {
            return column with { Codes = codes };
        }

        // Later steps take time for each entry of a dictionary.
        var dictionary = new List<object>();
        foreach (ref var code in codes.AsSpan(0, count))
        {
            if (code != Layout.Null)
            {
                dictionary.Add(all[code]);
                code = dictionary.Count - 1;
            }
        }

        return new ColumnVector(default, codes, [.. dictionary]);
    }

    /// <summary>Lets go of the values of rows that a filter has removed.</summary>
    private static ColumnVector WithoutUnused(ColumnVector column, ColumnBatch batch)
    {
        if (column.Dictionary is not { } all)
        {
            return column;
        }

        var codes = batch.Rent();
        var places = batch.Scratch.Rent(all.Length);
        var used = new List<object>();
        places.AsSpan(0, all.Length).Fill(-1);
        for (var row = 0; row < batch.Count; row++)
        {
            var code = column.Codes[row];
            if (code != Layout.Null && places[code] < 0)
            {
                places[code] = used.Count;
                used.Add(all[code]);
            }

            codes[row] = code == Layout.Null ? code : places[code];
        }

        return new ColumnVector(default, codes, [.. used]);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int Pair(Span<long> partners, ref int row, bool keepsAll, Span<long> streamedRows, long[] heldRows)
    {
        var count = 0;
        while (row < partners.Length && count < streamedRows.Length)
        {
            var partner = partners[row];
            if (partner >= 0 || keepsAll)
            {
                streamedRows[count] = row;
                heldRows[count++] = partner;
            }

            partners[row] = partner < 0 ? -1 : _next[partner];
            row += partners[row] < 0 ? 1 : 0;
        }

        return count;
    }

    /// <returns>The keys of a batch, and a zero for each row.</returns>
    private (ColumnVector[] Values, long[] Ids)? Evaluate(VectorFunction[] keys, ColumnBatch batch)
    {
        if (BatchSteps.Evaluate(keys, batch) is not { } values || !values.Zip(_tables).All(key => key.Second.Accepts(key.First)))
        {
            return null;
        }

        var ids = batch.Rent();
        ids.AsSpan(0, batch.Count).Clear();
        return (values, ids);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool TryIndex(List<Piece> pieces, VectorFunction[] keys, Scratch scratch, CancellationToken cancellation)
    {
        // From the last row to the first, so that each row is put before the later ones of its chain.
        Array.Fill(_first, -1);
        var end = _count;
        foreach (var piece in Enumerable.Reverse(pieces))
        {
            cancellation.ThrowIfCancellationRequested();
            scratch.Reset();
            var batch = new ColumnBatch(Array.ConvertAll(piece.Columns, column => column?.Unpack(0, piece.Count, scratch)), piece.Count, scratch);
            if (Evaluate(keys, batch) is not var (values, ids))
            {
                return false;
            }

            for (var i = 0; i < values.Length; i++)
            {
                _tables[i].Add(values[i], batch, ids);
            }

            for (var row = piece.Count - 1; row >= 0; row--)
            {
                _next[--end] = _first[ids[row]];
                _first[ids[row]] = end;
            }
        }

        return true;
    }

    private ColumnVector? Concatenate(List<Piece> pieces, int column, Run.Holding held, Scratch scratch)
    {
        var layouts = pieces.Select(piece => piece.Columns[column]?.Layout).OfType<Layout>().Distinct().ToList();
        if (layouts.Count == 0)
        {
            return null;
        }

        var layout = layouts is [var only] ? only : default;
        held.Grow((layouts.Count == 1 ? sizeof(long) : Sizes.Entry) * (long)_count);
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
            var places = values.Dictionary is null ? null : Array.ConvertAll(values.Dictionary, PlaceOf);
            foreach (ref var code in layout.Kind == ValueKind.Object ? target : [])
            {
                code = code == Layout.Null ? code : places?[code] ?? PlaceOf(values.Layout.Decode(code));
            }
        }

        return new ColumnVector(layout, codes, layout.Kind == ValueKind.Object ? [.. dictionary] : null);

        int PlaceOf(object value)
        {
            if (value is string text && dictionary.Count < MaxSharedTexts && !texts.TryAdd(text, dictionary.Count))
            {
                return texts[text];
            }

            dictionary.Add(value);
            return dictionary.Count - 1;
        }
    }

    /// <summary>Some held rows.</summary>
    internal sealed record Piece(PackedColumn?[] Columns, int Count);
}
