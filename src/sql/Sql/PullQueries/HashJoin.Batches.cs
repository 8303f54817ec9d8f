using System.Runtime.CompilerServices;
using Milena.Sql.Columns;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>The join of a streamed side that has batches.</summary>
internal sealed partial class HashJoin
{
    private readonly List<(Expression Left, Expression Right)> _keys = [];
    private readonly List<Expression> _residualExpressions = [];
    private (VectorFunction[] Left, VectorFunction[] Right, VectorFunction[] Others)? _vectors;

    /// <summary>Whether the keys are equal exactly if their codes are, without the casts of the dialect.</summary>
    private bool CanCompareKeysWithoutCasts() => _keys.Count > 0 && _keys.TrueForAll(key =>
    {
        var left = _functions.CreateCompiler(_left.Scope).Compile(key.Left).Type;
        var right = _functions.CreateCompiler(_right.Scope).Compile(key.Right).Type;
        return left == right
            || Array.TrueForAll([left, right], type => type == SqlType.Integer || type == SqlType.Bigint);
    });

    private async Task<IReadOnlyList<IAsyncEnumerable<Batch>>> SplitBatchesAsync(
        bool keepsPartitions, CancellationToken cancellation)
    {
        var holdsLeft = await ShouldHoldLeftAsync();
        var buildSide = holdsLeft ? _left : _right;
        var probeSide = holdsLeft ? _right : _left;
        if (probeSide.Batches is null || !CanJoinBatches(holdsLeft))
        {
            return RowBatch.Of(await SplitAsync(keepsPartitions, cancellation));
        }

        _vectors ??= (
            [.. _keys.Select(key => key.Left).Select(new VectorCompiler(_left.Scope, _functions).Compile)],
            [.. _keys.Select(key => key.Right).Select(new VectorCompiler(_right.Scope, _functions).Compile)],
            [.. _residualExpressions.Select(new VectorCompiler(Rows.Scope, _functions).Compile)]);
        var (leftKeys, rightKeys, others) = _vectors.Value;
        var buildKeys = holdsLeft ? leftKeys : rightKeys;
        var probeKeys = holdsLeft ? rightKeys : leftKeys;

        var owner = new HeldSide(holdsLeft, _run.Hold());
        var splitBuildSide = buildSide.Batches
            ?? (async (byPartition, token) => RowBatch.Of(await buildSide.SplitAsync(byPartition, token)));
        var pieces =
            await Parts.ReduceAsync(splitBuildSide, part => JoinTable.CollectAsync(part, owner.Held, _run), _run);
        var table = new JoinTable(
            [.. pieces.SelectMany(part => part)], buildSide.Scope.Columns.Count, buildKeys, owner.Held, _run);
        var buildRows = new Lazy<HeldSide>(() => ConvertToRows(table, owner));
        if (!table.IsIndexed)
        {
            // Convert at once: keys that fail must be reported even if no row is streamed.
            _ = buildRows.Value;
        }

        var parts = await probeSide.Batches(keepsPartitions, cancellation);
        owner.Readers = parts.Count;
        return [.. parts.Select(part => JoinBatchesAsync(part, cancellation))];

        async IAsyncEnumerable<Batch> JoinBatchesAsync(
            IAsyncEnumerable<Batch> part, [EnumeratorCancellation] CancellationToken partCancellation)
        {
            using var readerLease = owner;
            using var scratch = new Scratch(_run.Memory);
            await foreach (var batch in part)
            {
                if (batch is not ColumnBatch columns || table.FindFirstMatches(columns, probeKeys) is not { } matches)
                {
                    yield return new RowBatch(JoinRowsAsync(batch.ReadRows(), buildRows, partCancellation));
                    continue;
                }

                foreach (var joined in table.Join(columns, matches, holdsLeft, KeepsUnmatchedRows(!holdsLeft), scratch))
                {
                    partCancellation.ThrowIfCancellationRequested();
                    if (BatchSteps.Filter(joined, others, _residualConditions, _run) is { } result)
                    {
                        yield return result;
                    }
                }
            }
        }
    }

    private bool CanJoinBatches(bool holdsLeft)
    {
        var preservesBuildSide = KeepsUnmatchedRows(holdsLeft);
        var isOuterJoinWithResidual = KeepsUnmatchedRows(!holdsLeft) && _residualExpressions.Count > 0;
        var isWindowed = _clause.Before is not null;
        if (preservesBuildSide || isOuterJoinWithResidual || isWindowed)
        {
            return false;
        }

        return CanCompareKeysWithoutCasts();
    }

    /// <remarks>
    /// Most records that take the row path are dropped, so the held side is converted only when a row arrives.
    /// </remarks>
    private async IAsyncEnumerable<object?[]> JoinRowsAsync(
        IAsyncEnumerable<object?[]> rows, Lazy<HeldSide> table, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var enumerator = rows.GetAsyncEnumerator(CancellationToken.None);
        if (await enumerator.MoveNextAsync())
        {
            await foreach (var row in ProbeAsync(ReadFromCurrentAsync(), table.Value, cancellation))
            {
                yield return row;
            }
        }

        async IAsyncEnumerable<object?[]> ReadFromCurrentAsync()
        {
            do
            {
                yield return enumerator.Current;
            }
            while (await enumerator.MoveNextAsync());
        }
    }

    /// <returns>A side without readers of its own, so that only the owner releases the memory.</returns>
    private HeldSide ConvertToRows(JoinTable table, HeldSide owner)
    {
        var rows = new List<object?[]>();
        foreach (var row in table.EnumerateRows())
        {
            owner.Held.Grow(Sizes.Entry + Sizes.Of(row));
            rows.Add(row);
        }

        var side = new HeldSide(owner.IsLeft, owner.Held);
        side.BuildIndex(rows, this);
        return side;
    }
}
