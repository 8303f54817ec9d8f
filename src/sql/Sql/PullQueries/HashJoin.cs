using System.Runtime.CompilerServices;
using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>
/// A hash join. The build side is held in memory, indexed by the join keys, and the probe side is streamed.
/// </summary>
/// <remarks>
/// In ksqlDB's dialect, the right side is the build side, so that results keep the order of the left side. In
/// PostgreSQL's dialect, the smaller side is the build side.
/// </remarks>
internal sealed partial class HashJoin
{
    private readonly Relation _left;
    private readonly Relation _right;
    private readonly JoinNode _join;
    private readonly FunctionCatalog _functions;
    private readonly Run _run;
    private readonly List<(Compiled Left, Compiled Right)> _compiledKeys = [];
    private readonly List<Compiled> _residualConditions = [];
    private readonly Func<object?[], object?[], bool> _isWithinWindow;

    public HashJoin(Relation left, Relation right, JoinNode join, FunctionCatalog functions, Run run)
    {
        _left = left;
        _right = right;
        _join = join;
        _functions = functions;
        _run = run;
        var scope = new Scope([.. left.Scope.Columns, .. right.Scope.Columns]);
        Rows = Relation.Of(scope, [.. left.Selectable, .. right.Selectable], SplitAsync, run) with
        {
            CountAsync = async () => Math.Max(await left.CountAsync(), await right.CountAsync()),
        };
        if (left.Batches is not null || right.Batches is not null)
        {
            Rows = Rows.WithBatches(SplitBatchesAsync, run);
        }

        var compiler = functions.CreateCompiler(Rows.Scope);
        foreach (var condition in join.On)
        {
            if (!TryAddJoinKey(condition))
            {
                _residualConditions.Add(compiler.Condition(condition));
                _residualExpressions.Add(condition);
            }
        }

        _isWithinWindow = CreateWindowTest();
    }

    /// <summary>The columns of both sides.</summary>
    public Relation Rows { get; }

    /// <summary>Joins each left row with the rows that a query or function gives for it.</summary>
    /// <param name="outer">The columns of the left side that the right one uses.</param>
    public static Relation JoinLateral(
        Relation left,
        Relation right,
        OuterColumns outer,
        bool keepsLeft,
        IEnumerable<Expression> on,
        FunctionCatalog functions,
        Run run)
    {
        var scope = new Scope([.. left.Scope.Columns, .. right.Scope.Columns]);
        var arguments = outer.Arguments.Select(functions.CreateCompiler(left.Scope).Compile).ToArray();
        var conditions = on.Select(functions.CreateCompiler(scope).Condition).ToList();
        return new Relation(scope, [.. left.Selectable, .. right.Selectable], ReadAsync)
        {
            CountAsync = left.CountAsync,
        };

        async IAsyncEnumerable<object?[]> ReadAsync()
        {
            await foreach (var row in left.Read())
            {
                outer.Values = Parts.EvaluateAll(arguments, row);
                var hasMatch = false;
                await foreach (var rightRow in right.Read())
                {
                    object?[] joined = [.. row, .. rightRow];
                    if (AreAllSatisfied(conditions, joined, run))
                    {
                        hasMatch = true;
                        yield return joined;
                    }
                }

                if (keepsLeft && !hasMatch)
                {
                    yield return [.. row, .. new object?[right.Scope.Columns.Count]];
                }
            }
        }
    }

    private static bool AreAllSatisfied(List<Compiled> conditions, object?[] row, Run run)
    {
        foreach (var condition in conditions)
        {
            if (!Planner.IsSatisfied(condition, row, run.Report))
            {
                return false;
            }
        }

        return true;
    }

    private bool TryAddJoinKey(Expression condition)
    {
        if (JoinNode.SplitEquality(condition, _left.Scope, _right.Scope) is not { } operands)
        {
            return false;
        }

        var leftKey = _functions.CreateCompiler(_left.Scope).Compile(operands.Left);
        var rightKey = _functions.CreateCompiler(_right.Scope).Compile(operands.Right);
        if (_functions.Dialect.AsHashKeys(leftKey, rightKey) is not { } hashKeys)
        {
            return false;
        }

        _compiledKeys.Add(hashKeys);
        _keys.Add(operands);
        return true;
    }

    /// <summary>
    /// Returns a test for whether the right row's time is within the WITHIN interval of the left row's.
    /// </summary>
    private Func<object?[], object?[], bool> CreateWindowTest()
    {
        if (_join.Within is not { Before: var before, After: var after })
        {
            return (_, _) => true;
        }

        var getLeftTime = TimeWindows.CreateTimeExtractor(_left.Scope, "WITHIN");
        var getRightTime = TimeWindows.CreateTimeExtractor(_right.Scope, "WITHIN");
        return (leftRow, rightRow) =>
        {
            if (getRightTime(rightRow) is not { } rightTime || getLeftTime(leftRow) is not { } leftTime)
            {
                return false;
            }

            var distanceMs = rightTime - leftTime;
            return distanceMs >= -before.TotalMilliseconds && distanceMs <= after.TotalMilliseconds;
        };
    }

    private bool KeepsUnmatchedRows(bool isLeft) => isLeft ? _join.KeepsLeft : _join.KeepsRight;

    private async Task<bool> IsLeftBuildSideAsync() =>
        _functions.Dialect.Rules.ReordersJoins && await _left.CountAsync() < await _right.CountAsync();

    private async Task<IReadOnlyList<IAsyncEnumerable<object?[]>>> SplitAsync(
        bool keepsPartitions, CancellationToken cancellation)
    {
        var isLeftBuildSide = await IsLeftBuildSideAsync();
        var buildSide = isLeftBuildSide ? _left : _right;
        var probeSide = isLeftBuildSide ? _right : _left;
        var table = new HeldSide(isLeftBuildSide, _run.OpenReservation());
        table.BuildIndex(await Parts.LoadAllRowsAsync(buildSide, table.Reservation, _run), this);

        // The unmatched build rows are known only after the whole probe side was read, so they need a single reader.
        var parts = KeepsUnmatchedRows(isLeftBuildSide)
            ? [probeSide.Read()]
            : await probeSide.SplitAsync(keepsPartitions, cancellation);
        table.ReaderCount = parts.Count;
        return [.. parts.Select(part => ProbeAsync(part, table, cancellation))];
    }

    private async IAsyncEnumerable<object?[]> ProbeAsync(
        IAsyncEnumerable<object?[]> part, HeldSide table, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var readerLease = table;
        var leftNulls = new object?[_left.Scope.Columns.Count];
        var rightNulls = new object?[_right.Scope.Columns.Count];
        var isMatched = KeepsUnmatchedRows(table.IsLeft) ? new bool[table.Rows.Count] : null;
        var key = new object?[_compiledKeys.Count];
        var keepsUnmatchedProbeRows = KeepsUnmatchedRows(!table.IsLeft);
        await foreach (var row in part)
        {
            var hasMatch = false;
            var hasKey = TryComputeKey(row, !table.IsLeft, key);
            var firstMatch = hasKey ? table.FindFirstMatch(key) : -1;
            for (var index = firstMatch; index >= 0; index = table.FindNextMatch(index))
            {
                cancellation.ThrowIfCancellationRequested();
                var left = table.IsLeft ? table.Rows[index] : row;
                var right = table.IsLeft ? row : table.Rows[index];
                object?[] joined = [.. left, .. right];
                if (_isWithinWindow(left, right) && AreAllSatisfied(_residualConditions, joined, _run))
                {
                    hasMatch = true;
                    isMatched?[index] = true;
                    yield return joined;
                }
            }

            if (keepsUnmatchedProbeRows && !hasMatch)
            {
                yield return table.IsLeft ? [.. leftNulls, .. row] : [.. row, .. rightNulls];
            }
        }

        if (isMatched is null)
        {
            yield break;
        }

        for (var index = 0; index < isMatched.Length; index++)
        {
            if (!isMatched[index])
            {
                yield return table.IsLeft
                    ? [.. table.Rows[index], .. rightNulls]
                    : [.. leftNulls, .. table.Rows[index]];
            }
        }
    }

    /// <returns>False if one of the values is null, because null equals nothing.</returns>
    private bool TryComputeKey(object?[] row, bool isLeft, object?[] key)
    {
        for (var i = 0; i < key.Length; i++)
        {
            var expression = isLeft ? _compiledKeys[i].Left : _compiledKeys[i].Right;
            key[i] = Planner.EvaluateOrNull(expression, row);
            if (key[i] is null)
            {
                // An outer side keeps its unmatched rows, so they do not count as dropped.
                if (!KeepsUnmatchedRows(isLeft))
                {
                    _run.Report(RowProblems.TakeFailure(row, null));
                }

                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// The build side. Rows with equal keys form a chain, in input order. Each reader disposes it once.
    /// </summary>
    private sealed class HeldSide(bool isLeft, Run.Holding reservation) : IDisposable
    {
        private readonly Dictionary<object?[], int> _chainHeads = new(RowEqualityComparer.Instance);
        private int[] _nextInChain = [];
        private int _finishedReaders;

        public bool IsLeft => isLeft;

        public Run.Holding Reservation => reservation;

        public List<object?[]> Rows { get; private set; } = [];

        public int ReaderCount { get; set; }

        public void BuildIndex(List<object?[]> rows, HashJoin join)
        {
            Rows = rows;
            _nextInChain = new int[rows.Count];
            for (var index = rows.Count - 1; index >= 0; index--)
            {
                var key = new object?[join._compiledKeys.Count];
                if (join.TryComputeKey(rows[index], isLeft, key))
                {
                    _nextInChain[index] = FindFirstMatch(key);
                    var isNewKey = _nextInChain[index] < 0;
                    if (isNewKey)
                    {
                        reservation.Grow(Sizes.Entry + Sizes.Of(key));
                    }

                    _chainHeads[key] = index;
                }
            }
        }

        public int FindFirstMatch(object?[] key) => _chainHeads.GetValueOrDefault(key, -1);

        public int FindNextMatch(int index) => _nextInChain[index];

        public void Dispose()
        {
            if (Interlocked.Increment(ref _finishedReaders) == ReaderCount)
            {
                reservation.Dispose();
            }
        }
    }
}
