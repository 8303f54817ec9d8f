using System.Runtime.CompilerServices;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>A hash join. The rows of one side are held in memory, indexed by the values that must be equal, and the others are streamed.</summary>
/// <remarks>ksqlDB's dialect holds the right side, so that the results have the order of the left. PostgreSQL's holds the smaller side.</remarks>
internal sealed partial class HashJoin
{
    private readonly Relation _left;
    private readonly Relation _right;
    private readonly JoinClause _clause;
    private readonly FunctionCatalog _functions;
    private readonly Run _run;
    private readonly List<(Compiled Left, Compiled Right)> _equal = [];
    private readonly List<Compiled> _conditions = [];
    private readonly Func<object?[], object?[], bool> _isNear;

    /// <param name="on">The parts of the join condition, with their names resolved.</param>
    public HashJoin(Relation left, Relation right, JoinClause clause, IEnumerable<Expression> on, FunctionCatalog functions, Run run)
    {
        _left = left;
        _right = right;
        _clause = clause;
        _functions = functions;
        _run = run;
        var scope = new Scope([.. left.Scope.Columns, .. right.Scope.Columns]);
        Rows = Relation.Of(scope, [.. left.Selectable, .. right.Selectable], SplitAsync, run) with
        {
            CountAsync = async () => Math.Max(await left.CountAsync(), await right.CountAsync()),
        };
        Rows = left.Batches is null && right.Batches is null ? Rows : Rows.WithBatches(SplitBatchesAsync, run);
        var whole = functions.CreateCompiler(Rows.Scope);
        foreach (var condition in on)
        {
            // Compile every condition, so that invalid ones are all reported in the same way.
            var compiled = whole.Condition(condition);
            if (SidesOf(condition, left.Scope, right.Scope) is var (first, second) && functions.Dialect.AsHashKeys(
                functions.CreateCompiler(left.Scope).Compile(first), functions.CreateCompiler(right.Scope).Compile(second)) is { } sides)
            {
                _equal.Add(sides);
                _keys.Add((first, second));
            }
            else
            {
                _conditions.Add(compiled);
                _others.Add(condition);
            }
        }

        _isNear = Nearness();
    }

    /// <summary>The columns of both sides.</summary>
    public Relation Rows { get; }

    /// <returns>Null unless the condition is an equality between a value of the left side and one of the right.</returns>
    public static (Expression Left, Expression Right)? SidesOf(Expression condition, Scope left, Scope right)
    {
        return condition is not Binary { Operator: "=" } equal ? null
            : IsOf(equal.Left, left, right) && IsOf(equal.Right, right, left) ? (equal.Left, equal.Right)
            : IsOf(equal.Right, left, right) && IsOf(equal.Left, right, left) ? (equal.Right, equal.Left)
            : null;

        static bool IsOf(Expression expression, Scope side, Scope other) =>
            Names.ColumnsOf(expression) is { Count: > 0 } columns && columns.TrueForAll(column => side.Has(column) && !other.Has(column));
    }

    /// <summary>Joins each left row with the rows that a query or function gives for it.</summary>
    /// <param name="outer">The columns of the left side that the right one uses.</param>
    public static Relation Lateral(
        Relation left, Relation right, OuterColumns outer, bool keepsLeft, IEnumerable<Expression> on, FunctionCatalog functions, Run run)
    {
        var scope = new Scope([.. left.Scope.Columns, .. right.Scope.Columns]);
        var arguments = outer.Arguments.Select(functions.CreateCompiler(left.Scope).Compile).ToArray();
        var conditions = on.Select(functions.CreateCompiler(scope).Condition).ToList();
        return new Relation(scope, [.. left.Selectable, .. right.Selectable], ReadAsync) { CountAsync = left.CountAsync };

        async IAsyncEnumerable<object?[]> ReadAsync()
        {
            await foreach (var row in left.Read())
            {
                outer.Values = Parts.ValuesOf(arguments, row);
                var hasPartner = false;
                await foreach (var other in right.Read())
                {
                    object?[] both = [.. row, .. other];
                    if (AllHold(conditions, both, run))
                    {
                        hasPartner = true;
                        yield return both;
                    }
                }

                if (keepsLeft && !hasPartner)
                {
                    yield return [.. row, .. new object?[right.Scope.Columns.Count]];
                }
            }
        }
    }

    private static bool AllHold(List<Compiled> conditions, object?[] row, Run run)
    {
        foreach (var condition in conditions)
        {
            if (!Planner.Holds(condition, row, run.Report))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns a test for whether the right row's time is within the WITHIN interval of the left row's.</summary>
    private Func<object?[], object?[], bool> Nearness()
    {
        if (_clause.Before is not { } before || _clause.After is not { } after)
        {
            return (_, _) => true;
        }

        var timeOf = _left.TimeFor("WITHIN");
        var otherTimeOf = _right.TimeFor("WITHIN");
        return (row, other) =>
            otherTimeOf(other) - timeOf(row) is { } distance && distance >= -before.TotalMilliseconds && distance <= after.TotalMilliseconds;
    }

    private bool Keeps(bool isLeft) => _clause.Kind == "OUTER" || _clause.Kind == (isLeft ? "LEFT" : "RIGHT");

    private async Task<bool> HoldsLeftAsync() => _functions.Dialect.Rules.ReordersJoins && await _left.CountAsync() < await _right.CountAsync();

    private async Task<IReadOnlyList<IAsyncEnumerable<object?[]>>> SplitAsync(bool keepsPartitions, CancellationToken cancellation)
    {
        var holdsLeft = await HoldsLeftAsync();
        var table = new HeldSide(holdsLeft, _run.Hold());
        table.Fill(await Parts.ListAsync(holdsLeft ? _left : _right, table.Held, _run), this);
        var streamed = holdsLeft ? _right : _left;

        // The held rows without a partner are known only when all other rows were read, so they need one reader.
        var parts = Keeps(holdsLeft) ? [streamed.Read()] : await streamed.SplitAsync(keepsPartitions, cancellation);
        table.Readers = parts.Count;
        return [.. parts.Select(part => JoinAsync(part, table, cancellation))];
    }

    private async IAsyncEnumerable<object?[]> JoinAsync(
        IAsyncEnumerable<object?[]> part, HeldSide table, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var leaving = table;
        var noLeft = new object?[_left.Scope.Columns.Count];
        var noRight = new object?[_right.Scope.Columns.Count];
        var isJoined = Keeps(table.IsLeft) ? new bool[table.Rows.Count] : null;
        var key = new object?[_equal.Count];
        var keepsStreamed = Keeps(!table.IsLeft);
        await foreach (var row in part)
        {
            var hasPartner = false;
            for (var index = TryKey(row, !table.IsLeft, key) ? table.First(key) : -1; index >= 0; index = table.Next(index))
            {
                cancellation.ThrowIfCancellationRequested();
                var (left, right) = table.IsLeft ? (table.Rows[index], row) : (row, table.Rows[index]);
                object?[] both = [.. left, .. right];
                if (_isNear(left, right) && AllHold(_conditions, both, _run))
                {
                    hasPartner = true;
                    isJoined?[index] = true;
                    yield return both;
                }
            }

            if (keepsStreamed && !hasPartner)
            {
                yield return table.IsLeft ? [.. noLeft, .. row] : [.. row, .. noRight];
            }
        }

        for (var index = 0; index < isJoined?.Length; index++)
        {
            if (!isJoined[index])
            {
                yield return table.IsLeft ? [.. table.Rows[index], .. noRight] : [.. noLeft, .. table.Rows[index]];
            }
        }
    }

    /// <returns>False if one of the values is null, because null equals nothing.</returns>
    private bool TryKey(object?[] row, bool isLeft, object?[] key)
    {
        for (var i = 0; i < key.Length; i++)
        {
            key[i] = Planner.Try(isLeft ? _equal[i].Left : _equal[i].Right, row);
            if (key[i] is null)
            {
                // The unmatched rows of an outer side are in the result.
                if (!Keeps(isLeft))
                {
                    _run.Report(RowProblems.TakeFailure(row, null));
                }

                return false;
            }
        }

        return true;
    }

    /// <summary>The rows in memory. Those with equal keys form a chain in their order. Each reader disposes it once.</summary>
    private sealed class HeldSide(bool isLeft, Run.Holding held) : IDisposable
    {
        private readonly Dictionary<object?[], int> _first = new(RowEqualityComparer.Instance);
        private int[] _next = [];
        private int _done;

        public bool IsLeft => isLeft;

        public Run.Holding Held => held;

        public List<object?[]> Rows { get; private set; } = [];

        public int Readers { get; set; }

        public void Fill(List<object?[]> rows, HashJoin join)
        {
            Rows = rows;
            _next = new int[rows.Count];
            for (var index = rows.Count - 1; index >= 0; index--)
            {
                var key = new object?[join._equal.Count];
                if (join.TryKey(rows[index], isLeft, key))
                {
                    _next[index] = First(key);
                    held.Grow(_next[index] < 0 ? Sizes.Entry + Sizes.Of(key) : 0);
                    _first[key] = index;
                }
            }
        }

        public int First(object?[] key) => _first.GetValueOrDefault(key, -1);

        public int Next(int index) => _next[index];

        public void Dispose()
        {
            if (Interlocked.Increment(ref _done) == Readers)
            {
                held.Dispose();
            }
        }
    }
}
