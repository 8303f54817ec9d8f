using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Types;

namespace Milena.Sql.PullQueries;

/// <summary>A hash join. The right rows are held in memory, indexed by the values that must be equal, and the left rows are streamed.</summary>
internal sealed class Joining
{
    private readonly Relation _left;
    private readonly Relation _right;
    private readonly JoinClause _clause;
    private readonly Run _run;
    private readonly List<(Compiled Left, Compiled Right)> _equal = [];
    private readonly List<Compiled> _conditions = [];
    private readonly Func<object?[], object?[], bool> _isNear;

    /// <param name="on">The join condition, with its names resolved.</param>
    public Joining(Relation left, Relation right, JoinClause clause, Expression on, FunctionCatalog functions, Run run)
    {
        (_left, _right, _clause, _run) = (left, right, clause, run);
        Rows = new Relation(new Scope([.. left.Scope.Columns, .. right.Scope.Columns]), [.. left.Selectable, .. right.Selectable], ReadAsync);
        var whole = new ExpressionCompiler(Rows.Scope, functions);
        foreach (var condition in Names.PartsOf(on))
        {
            // Compile every condition, so that invalid ones are all reported in the same way.
            var compiled = whole.Condition(condition);
            if (Equal(condition, functions) is { } sides)
            {
                _equal.Add(sides);
            }
            else
            {
                _conditions.Add(compiled);
            }
        }

        _isNear = Nearness();
    }

    /// <summary>The columns of both sides.</summary>
    public Relation Rows { get; }

    /// <summary>Casts both operands of an equality to their common type.</summary>
    /// <returns>Null if the operands cannot be compared as hash keys.</returns>
    public static (Compiled, Compiled)? OfOneType(Compiled one, Compiled other) =>
        one.Type is not null && other.Type is not null && Casts.Common(one.Type, other.Type) is { } type and not StructType
            ? (one.As(type), other.As(type))
            : null;

    private (Compiled Left, Compiled Right)? Equal(Expression condition, FunctionCatalog functions)
    {
        if (condition is not Binary { Operator: "=" } equal)
        {
            return null;
        }

        var (left, right) = IsOf(equal.Left, _left) && IsOf(equal.Right, _right) ? (equal.Left, equal.Right) : (equal.Right, equal.Left);
        return IsOf(left, _left) && IsOf(right, _right)
            ? OfOneType(new ExpressionCompiler(_left.Scope, functions).Compile(left), new ExpressionCompiler(_right.Scope, functions).Compile(right))
            : null;
    }

    /// <summary>Whether an expression uses at least one column, and only columns of this side.</summary>
    private bool IsOf(Expression expression, Relation side)
    {
        var other = side == _left ? _right : _left;
        return Names.ColumnsOf(expression) is { Count: > 0 } columns
            && columns.TrueForAll(column => side.Scope.Has(column) && !other.Scope.Has(column));
    }

    /// <summary>Returns a test for whether the right row's time is within the WITHIN interval of the left row's.</summary>
    private Func<object?[], object?[], bool> Nearness()
    {
        if (_clause.Before is not { } before || _clause.After is not { } after)
        {
            return (_, _) => true;
        }

        var (timeOf, otherTimeOf) = (_left.TimeFor("WITHIN"), _right.TimeFor("WITHIN"));
        return (row, other) =>
            otherTimeOf(other) - timeOf(row) is { } distance && distance >= -before.TotalMilliseconds && distance <= after.TotalMilliseconds;
    }

    private async IAsyncEnumerable<object?[]> ReadAsync()
    {
        using var held = _run.Hold();
        var rows = new List<object?[]>();
        var byValue = new Dictionary<SqlKey, List<int>>();
        await foreach (var row in _right.Read())
        {
            held.Add();
            if (_equal.Count > 0 && KeyOf(row, isLeft: false) is { } key)
            {
                if (!byValue.TryGetValue(key, out var same))
                {
                    byValue[key] = same = [];
                }

                same.Add(rows.Count);
            }

            rows.Add(row);
        }

        var isJoined = new bool[rows.Count];
        var all = _equal.Count == 0 ? Enumerable.Range(0, rows.Count).ToList() : [];
        await foreach (var row in _left.Read())
        {
            var hasPartner = false;
            foreach (var index in _equal.Count == 0 ? all : KeyOf(row, isLeft: true) is { } key && byValue.TryGetValue(key, out var same) ? same : [])
            {
                _run.Cancellation.ThrowIfCancellationRequested();
                object?[] both = [.. row, .. rows[index]];
                if (_isNear(row, rows[index]) && _conditions.TrueForAll(condition => Planner.Holds(condition, both)))
                {
                    hasPartner = isJoined[index] = true;
                    yield return both;
                }
            }

            if (!hasPartner && _clause.Kind is "LEFT" or "OUTER")
            {
                yield return [.. row, .. new object?[_right.Scope.Columns.Count]];
            }
        }

        if (_clause.Kind is "RIGHT" or "OUTER")
        {
            for (var index = 0; index < rows.Count; index++)
            {
                if (!isJoined[index])
                {
                    yield return [.. new object?[_left.Scope.Columns.Count], .. rows[index]];
                }
            }
        }
    }

    /// <returns>Null if one of the values is null, because null equals nothing.</returns>
    private SqlKey? KeyOf(object?[] row, bool isLeft)
    {
        var values = new object?[_equal.Count];
        for (var i = 0; i < values.Length; i++)
        {
            values[i] = Planner.Try(isLeft ? _equal[i].Left : _equal[i].Right, row);
            if (values[i] is null)
            {
                return null;
            }
        }

        return new SqlKey(values);
    }
}
