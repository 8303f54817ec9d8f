using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.PullQueries;
using Milena.Sql.PullQueries;
using Milena.Sql.Views;
using Milena.Streams;

namespace Milena.Sql.Postgres.Views;

/// <summary>
/// Plans the window functions of a materialized view. When a row changes, the pull query implementations are evaluated
/// again, but only over the affected rows.
/// </summary>
/// <remarks>
/// A function's "reach" is the set of neighboring rows on which its result depends. A running total is continued from
/// the stored total of the preceding row, so it needs no earlier rows other than the changed row's peers (rows with an
/// equal ORDER BY value).
/// </remarks>
internal sealed class PgWindowSteps(
    IComparer<object?[]> order, Scope scope, PgContext context, FunctionCatalog functions, Run run)
{
    private static readonly RowReach<object?[]> WholePartition = (_, _, _) => true;
    private static readonly ColumnReference PreviousTotal = new(null, "before"), OwnTotal = new(null, "own");

    private readonly PgCompiler _compiler = new(scope, context, functions);

    private RowReach<object?[]> Peers => (row, other, _) => order.Compare(row, other) == 0;

    public IEnumerable<WindowStep> Plan(IReadOnlyList<Call> calls) =>
        calls.Index().GroupBy(call => IsRunningTotal(call.Item))
            .Select(group => group.Key ? PlanRunningStep([.. group]) : PlanFramedStep([.. group]));

    private static RowReach<object?[]>? CombineReaches(IEnumerable<RowReach<object?[]>?> reaches) =>
        reaches.OfType<RowReach<object?[]>>().ToList() switch
        {
            [] => null,
            var all when all.Contains(WholePartition) => WholePartition,
            [var only] => only,
            var all => (row, other, distance) => all.Exists(reach => reach(row, other, distance)),
        };

    private static Expression AddIgnoringNulls(Expression left, Expression right) =>
        new Call("COALESCE", [new Binary("+", left, right), left, right]);

    private bool IsRunningTotal(Call call)
    {
        if (call.Name is "ROW_NUMBER" or "RANK" or "DENSE_RANK")
        {
            return true;
        }

        var isCumulativeFrame =
            call.Over!.Frame is null or { Start.Kind: BoundKind.UnboundedPreceding, End.Kind: BoundKind.CurrentRow };
        if (!isCumulativeFrame)
        {
            return false;
        }

        return call.Name switch
        {
            "COUNT" or "SUM" or "MIN" or "MAX" or "FIRST_VALUE" => true,
            // AVG of reals accumulates in double precision, while SUM rounds to a real, so AVG cannot be derived from
            // SUM.
            "AVG" => _compiler.Compile(call.Arguments[0]).Type != PgTypes.Real,
            _ => false,
        };
    }

    private WindowFunction Compile(Call call) => WindowFunctions.Compile(call, scope, context, functions, run);

    private WindowStep PlanFramedStep(List<(int Index, Call Call)> calls)
    {
        var compiled = calls.ConvertAll(call => Compile(call.Call));
        var preceding = CombineReaches(calls.Select(call => GetReach(call.Call, direction: -1)));
        var following = CombineReaches(calls.Select(call => GetReach(call.Call, direction: 1)));
        var window = new RowWindow<object?[], object?[]>(order, (rows, _) => EvaluateFunctions(compiled, rows))
        {
            Preceding = preceding,
            Following = following,
        };
        return new WindowStep(
            [.. calls.Zip(compiled, (call, function) => (call.Index, function.Type))],
            window,
            value => value,
            preceding == WholePartition || following == WholePartition);
    }

    /// <summary>
    /// Plans the running totals. The value stored for each row is an array: the row number, followed by one total per
    /// call (two for AVG: its sum and its count).
    /// </summary>
    private WindowStep PlanRunningStep(List<(int Index, Call Call)> calls)
    {
        List<Call> totals =
        [
            new Call("ROW_NUMBER", []) { Over = calls[0].Call.Over! with { Frame = null } },
            .. calls.SelectMany(call => SplitIntoTotals(call.Call)),
        ];
        var compiled = totals.ConvertAll(Compile);
        var continuations = totals.Zip(compiled, (call, function) => CompileContinuation(call, function.Type)).ToList();
        var results = CompileResults(calls.Select(call => call.Call), compiled);
        var needsPeers = calls.Exists(call => DependsOnPeers(call.Call));
        var window = new RowWindow<object?[], object?[]>(order, EvaluateTotals)
        {
            IsCumulative = true,
            Following = needsPeers ? Peers : null,
        };
        return new WindowStep(
            [.. calls.Select(call => (call.Index, Compile(call.Call).Type))],
            window,
            value => [.. results.Select(result => RowValue.Evaluate(result, value))],
            ReadsAll: needsPeers && calls[0].Call.Over!.OrderBy.Count == 0);

        List<object?[]> EvaluateTotals(IReadOnlyList<object?[]> rows, object?[]? previous)
        {
            var values = EvaluateFunctions(compiled, rows);
            return previous is null ? values : values.ConvertAll(value => ContinueTotals(previous, value));
        }

        object?[] ContinueTotals(object?[] previous, object?[] recomputed)
        {
            var combined = new object?[continuations.Count];
            for (var i = 0; i < combined.Length; i++)
            {
                // A rank continues from the number of earlier rows, which is the first total.
                var previousTotal = totals[i].Name == "RANK" ? previous[0] : previous[i];
                combined[i] = continuations[i].Evaluate([previousTotal, recomputed[i]]);
            }

            return combined;
        }
    }

    private static Call[] SplitIntoTotals(Call call) =>
        call.Name == "AVG" ? [call with { Name = "SUM" }, call with { Name = "COUNT" }] : [call];

    private static bool DependsOnPeers(Call call) => call.Name switch
    {
        "ROW_NUMBER" => false,
        "RANK" or "DENSE_RANK" => true,
        _ => call.Over!.Frame?.Unit != FrameUnit.Rows,
    };

    /// <summary>
    /// Compiles the result of each call as an expression of the totals, which are named by their indexes.
    /// </summary>
    private List<Compiled> CompileResults(IEnumerable<Call> calls, List<WindowFunction> totals)
    {
        var columns =
            new Scope([.. totals.Select((function, index) => new ScopeColumn(null, $"{index}", function.Type))]);
        var results = new List<Compiled>();
        var nextTotal = 1;
        foreach (var call in calls)
        {
            Expression result = new ColumnReference(null, $"{nextTotal}");
            nextTotal++;
            if (call.Name == "AVG")
            {
                var sum = new Cast(result, Compile(call).Type);
                var count = new ColumnReference(null, $"{nextTotal}");
                nextTotal++;
                result = new Binary("/", sum, new Call("NULLIF", [count, new Literal(0)]));
            }

            results.Add(new PgCompiler(columns, context).Compile(result));
        }

        return results;
    }

    /// <summary>Combines the total of all earlier rows with the total of the recomputed rows.</summary>
    private Compiled CompileContinuation(Call call, SqlType type)
    {
        var operands = new Scope([new(null, PreviousTotal.Name, type), new(null, OwnTotal.Name, type)]);
        var combination = call.Name switch
        {
            "MIN" => new Call("LEAST", [PreviousTotal, OwnTotal]),
            "MAX" => new Call("GREATEST", [PreviousTotal, OwnTotal]),
            "FIRST_VALUE" => PreviousTotal,
            _ => AddIgnoringNulls(PreviousTotal, OwnTotal),
        };
        return new PgCompiler(operands, context).Compile(combination);
    }

    /// <summary>Determines which rows before or after the current row affect its result; null if none do.</summary>
    /// <param name="direction">-1 for earlier rows, 1 for later ones.</param>
    private RowReach<object?[]>? GetReach(Call call, int direction)
    {
        if (call.Name is "LAG" or "LEAD")
        {
            var steps = call.Arguments.Count > 1 ? TryEvaluateRowCount(call.Arguments[1]) : 1;
            var callDirection = call.Name == "LAG" ? -1 : 1;
            return steps is null ? WholePartition : CreateRowCountReach(steps.Value * direction * callDirection);
        }

        if (call.Name is "PERCENT_RANK" or "CUME_DIST" or "NTILE")
        {
            return WholePartition;
        }

        var frame = call.Over!.Frame
            ?? new Frame(FrameUnit.Range, new(BoundKind.UnboundedPreceding, null), new(BoundKind.CurrentRow, null));
        var bound = direction < 0 ? frame.Start : frame.End;
        if (bound.Kind is BoundKind.UnboundedPreceding or BoundKind.UnboundedFollowing)
        {
            return WholePartition;
        }

        var outwardKind = direction < 0 ? BoundKind.Preceding : BoundKind.Following;
        if (bound.Kind != outwardKind)
        {
            return frame.Unit == FrameUnit.Rows ? null : Peers;
        }

        return frame.Unit switch
        {
            FrameUnit.Rows when TryEvaluateRowCount(bound.Offset!) is { } rows => CreateRowCountReach(rows),
            FrameUnit.Range => CreateRangeReach(new WindowFrame(call.Over, _compiler), direction),
            _ => WholePartition,
        };
    }

    private static RowReach<object?[]>? CreateRowCountReach(long rows) =>
        rows > 0 ? (_, _, distance) => distance <= rows : null;

    /// <summary>
    /// Tests whether a row's frame contains another row, by evaluating it on a partition of only these two.
    /// </summary>
    private static RowReach<object?[]> CreateRangeReach(WindowFrame frame, int direction)
    {
        if (direction < 0)
        {
            return (row, other, _) => frame.GetBounds(new WindowPartition([other, row], [0, 1, 2]), 1).Start == 0;
        }

        return (row, other, _) => frame.GetBounds(new WindowPartition([row, other], [0, 1, 2]), 0).End == 2;
    }

    /// <returns>Null unless the value is a constant.</returns>
    private long? TryEvaluateRowCount(Expression value)
    {
        var rows = _compiler.Assign(_compiler.Compile(value), SqlType.Bigint);
        return rows.IsConstant ? rows.Evaluate([]) as long? : null;
    }

    private List<object?[]> EvaluateFunctions(List<WindowFunction> compiled, IReadOnlyList<object?[]> rows)
    {
        bool IsPeerGroupStart(int index) => index == 0 || order.Compare(rows[index - 1], rows[index]) != 0;
        int[] starts = [.. Enumerable.Range(0, rows.Count).Where(IsPeerGroupStart), rows.Count];
        var partition = new WindowPartition([.. rows], starts);
        var values = partition.Rows.ConvertAll(_ => new object?[compiled.Count]);
        foreach (var (column, function) in compiled.Index())
        {
            using var stateMemory = run.OpenReservation();
            using var argumentMemory = run.OpenReservation();
            var valueAt = function.Begin(partition, stateMemory, argumentMemory);
            for (var index = 0; index < rows.Count; index++)
            {
                values[index][column] = valueAt(index);
            }
        }

        return values;
    }
}
