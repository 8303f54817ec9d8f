using System.Runtime.CompilerServices;
using Milena.Sql.Columns;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>The vectorized join, for a probe side that can be read as column batches.</summary>
internal sealed partial class HashJoin
{
    private readonly List<(Expression Left, Expression Right)> _keys = [];
    private readonly List<Expression> _residualExpressions = [];
    private (VectorFunction[] Left, VectorFunction[] Right, VectorFunction[] Residuals)? _vectors;

    /// <summary>Whether the join keys can be compared by their encoded values, without the dialect's casts.</summary>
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
        var isLeftBuildSide = await IsLeftBuildSideAsync();
        var buildSide = isLeftBuildSide ? _left : _right;
        var probeSide = isLeftBuildSide ? _right : _left;
        if (probeSide.Batches is null || !CanJoinBatches(isLeftBuildSide))
        {
            return RowBatch.Of(await SplitAsync(keepsPartitions, cancellation));
        }

        _vectors ??= (
            [.. _keys.Select(key => key.Left).Select(new VectorCompiler(_left.Scope, _functions).Compile)],
            [.. _keys.Select(key => key.Right).Select(new VectorCompiler(_right.Scope, _functions).Compile)],
            [.. _residualExpressions.Select(new VectorCompiler(Rows.Scope, _functions).Compile)]);
        var (leftKeys, rightKeys, residualVectors) = _vectors.Value;
        var buildKeys = isLeftBuildSide ? leftKeys : rightKeys;
        var probeKeys = isLeftBuildSide ? rightKeys : leftKeys;

        var memoryOwner = new HeldSide(isLeftBuildSide, _run.OpenReservation());
        var splitBuildSide = buildSide.Batches
            ?? (async (byPartition, token) => RowBatch.Of(await buildSide.SplitAsync(byPartition, token)));
        var pieces =
            await Parts.ReduceAsync(
                splitBuildSide, part => JoinTable.CollectAsync(part, memoryOwner.Reservation, _run), _run);
        var table = new JoinTable(
            [.. pieces.SelectMany(part => part)],
            buildSide.Scope.Columns.Count,
            buildKeys,
            memoryOwner.Reservation,
            _run);
        var buildRows = new Lazy<HeldSide>(() => ConvertToRows(table, memoryOwner));
        if (!table.IsIndexed)
        {
            // Convert eagerly, because errors in evaluating build keys must be reported even if the probe side is
            // empty.
            _ = buildRows.Value;
        }

        var parts = await probeSide.Batches(keepsPartitions, cancellation);
        memoryOwner.ReaderCount = parts.Count;
        return [.. parts.Select(part => JoinBatchesAsync(part, cancellation))];

        async IAsyncEnumerable<Batch> JoinBatchesAsync(
            IAsyncEnumerable<Batch> part, [EnumeratorCancellation] CancellationToken partCancellation)
        {
            using var readerLease = memoryOwner;
            using var scratch = new Scratch(_run.Memory);
            await foreach (var batch in part)
            {
                if (batch is not ColumnBatch columns || table.FindFirstMatches(columns, probeKeys) is not { } matches)
                {
                    yield return new RowBatch(JoinRowsAsync(batch.ReadRows(), buildRows, partCancellation));
                    continue;
                }

                foreach (var joined in table.Join(
                    columns, matches, isLeftBuildSide, KeepsUnmatchedRows(!isLeftBuildSide), scratch))
                {
                    partCancellation.ThrowIfCancellationRequested();
                    if (BatchSteps.Filter(joined, residualVectors, _residualConditions, _run) is { } result)
                    {
                        yield return result;
                    }
                }
            }
        }
    }

    private bool CanJoinBatches(bool isLeftBuildSide)
    {
        var preservesBuildSide = KeepsUnmatchedRows(isLeftBuildSide);
        var isOuterJoinWithResidual = KeepsUnmatchedRows(!isLeftBuildSide) && _residualExpressions.Count > 0;
        var isWindowed = _join.Within is not null;
        if (preservesBuildSide || isOuterJoinWithResidual || isWindowed)
        {
            return false;
        }

        return CanCompareKeysWithoutCasts();
    }

    /// <remarks>
    /// Most records that fall back to row-by-row processing are dropped before they get here, so the build side is
    /// converted to rows only when a probe row actually arrives.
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

    /// <returns>
    /// A build side whose reader count is zero. Disposing it does nothing, so only <paramref name="owner"/> releases
    /// the shared memory reservation.
    /// </returns>
    private HeldSide ConvertToRows(JoinTable table, HeldSide owner)
    {
        var rows = new List<object?[]>();
        foreach (var row in table.EnumerateRows())
        {
            owner.Reservation.Grow(Sizes.Entry + Sizes.Of(row));
            rows.Add(row);
        }

        var side = new HeldSide(owner.IsLeft, owner.Reservation);
        side.BuildIndex(rows, this);
        return side;
    }
}
