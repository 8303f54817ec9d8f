using System.Runtime.CompilerServices;
using Milena.Sql.Columns;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>The join of a streamed side that has batches.</summary>
internal sealed partial class HashJoin
{
    private readonly List<(Expression Left, Expression Right)> _keys = [];
    private readonly List<Expression> _others = [];
    private (VectorFunction[] Left, VectorFunction[] Right, VectorFunction[] Others)? _vectors;

    /// <summary>Whether the keys are equal exactly if their codes are, without the casts of the dialect.</summary>
    private bool HasPlainKeys() => _keys.Count > 0 && _keys.TrueForAll(key =>
    {
        var left = _functions.CreateCompiler(_left.Scope).Compile(key.Left).Type;
        var right = _functions.CreateCompiler(_right.Scope).Compile(key.Right).Type;
        return left == right || Array.TrueForAll([left, right], type => type == SqlType.Integer || type == SqlType.Bigint);
    });

    private async Task<IReadOnlyList<IAsyncEnumerable<Batch>>> SplitBatchesAsync(bool keepsPartitions, CancellationToken cancellation)
    {
        var holdsLeft = await HoldsLeftAsync();
        var (kept, streamed) = holdsLeft ? (_left, _right) : (_right, _left);
        if (streamed.Batches is null || Keeps(holdsLeft) || (Keeps(!holdsLeft) && _others.Count > 0) || _clause.Before is not null || !HasPlainKeys())
        {
            return RowBatch.Of(await SplitAsync(keepsPartitions, cancellation));
        }

        var (left, right, others) = _vectors ??= (
            [.. _keys.Select(key => key.Left).Select(new VectorCompiler(_left.Scope, _functions).Compile)],
            [.. _keys.Select(key => key.Right).Select(new VectorCompiler(_right.Scope, _functions).Compile)],
            [.. _others.Select(new VectorCompiler(Rows.Scope, _functions).Compile)]);
        var owner = new HeldSide(holdsLeft, _run.Hold());
        var pieces = await Parts.ReduceAsync(
            kept.Batches ?? (async (keeps, ending) => RowBatch.Of(await kept.SplitAsync(keeps, ending))),
            part => JoinTable.CollectAsync(part, owner.Held, _run),
            _run);
        var table = new JoinTable([.. pieces.SelectMany(part => part)], kept.Scope.Columns.Count, holdsLeft ? left : right, owner.Held, _run);

        // Keys that fail must be reported even if no row is streamed.
        var asRows = table.IsIndexed ? new Lazy<HeldSide>(() => RowsOf(table, owner)) : new Lazy<HeldSide>(RowsOf(table, owner));
        var parts = await streamed.Batches(keepsPartitions, cancellation);
        owner.Readers = parts.Count;
        return [.. parts.Select(part => JoinBatchesAsync(part, cancellation))];

        async IAsyncEnumerable<Batch> JoinBatchesAsync(IAsyncEnumerable<Batch> part, [EnumeratorCancellation] CancellationToken ending)
        {
            using var leaving = owner;
            using var scratch = new Scratch(_run.Memory);
            await foreach (var batch in part)
            {
                if (batch is not ColumnBatch columns || table.Find(columns, holdsLeft ? right : left) is not { } partners)
                {
                    yield return new RowBatch(JoinRowsAsync(batch.ReadRows(), asRows, ending));
                    continue;
                }

                foreach (var joined in table.Join(columns, partners, holdsLeft, Keeps(!holdsLeft), scratch))
                {
                    ending.ThrowIfCancellationRequested();
                    if (BatchSteps.Filter(joined, others, _conditions, _run) is { } result)
                    {
                        yield return result;
                    }
                }
            }
        }
    }

    /// <remarks>Most records that take the row path are dropped, so the held side is converted only when a row arrives.</remarks>
    private async IAsyncEnumerable<object?[]> JoinRowsAsync(
        IAsyncEnumerable<object?[]> rows, Lazy<HeldSide> table, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var reading = rows.GetAsyncEnumerator(CancellationToken.None);
        if (await reading.MoveNextAsync())
        {
            await foreach (var row in JoinAsync(RestAsync(), table.Value, cancellation))
            {
                yield return row;
            }
        }

        async IAsyncEnumerable<object?[]> RestAsync()
        {
            do
            {
                yield return reading.Current;
            }
            while (await reading.MoveNextAsync());
        }
    }

    /// <returns>A side without readers of its own, so that only the owner releases the memory.</returns>
    private HeldSide RowsOf(JoinTable table, HeldSide owner)
    {
        var rows = new List<object?[]>();
        foreach (var row in table.Rows())
        {
            owner.Held.Grow(Sizes.Entry + Sizes.Of(row));
            rows.Add(row);
        }

        var side = new HeldSide(owner.IsLeft, owner.Held);
        side.Fill(rows, this);
        return side;
    }
}
