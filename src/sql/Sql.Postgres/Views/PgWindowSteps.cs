using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.PullQueries;
using Milena.Sql.PullQueries;
using Milena.Sql.Views;
using Milena.Streams;

namespace Milena.Sql.Postgres.Views;

/// <summary>Plans window functions for views. The functions of pull queries compute them, on the rows that a change reaches.</summary>
/// <remarks>A running total continues from the value of the row before, so it reaches back no further than to its peers.</remarks>
internal sealed class PgWindowSteps(IComparer<object?[]> order, Scope scope, PgContext context, FunctionCatalog functions, Run run)
{
    private static readonly RowReach<object?[]> All = (_, _, _) => true;
    private static readonly ColumnReference Before = new(null, "before"), Own = new(null, "own");

    private readonly PgCompiler _compiler = new(scope, context, functions);

    private RowReach<object?[]> Peers => (row, other, _) => order.Compare(row, other) == 0;

    public IEnumerable<WindowStep> Plan(IReadOnlyList<Call> calls) => calls.Index().GroupBy(call => IsRunning(call.Item))
        .Select(same => same.Key ? Running([.. same]) : Framed([.. same]));

    private static RowReach<object?[]>? Any(IEnumerable<RowReach<object?[]>?> reaches) => reaches.OfType<RowReach<object?[]>>().ToList() switch
    {
        [] => null,
        var all when all.Contains(All) => All,
        [var only] => only,
        var all => (row, other, distance) => all.Exists(reach => reach(row, other, distance)),
    };

    private static Expression Sum(Expression left, Expression right) => new Call("COALESCE", [new Binary("+", left, right), left, right]);

    private bool IsRunning(Call call) => call.Name is "ROW_NUMBER" or "RANK" or "DENSE_RANK"
        || (call.Over!.Frame is null or { Start.Kind: BoundKind.UnboundedPreceding, End.Kind: BoundKind.CurrentRow }
            && call.Name is "COUNT" or "SUM" or "AVG" or "MIN" or "MAX" or "FIRST_VALUE"
            && (call.Name != "AVG" || _compiler.Compile(call.Arguments[0]).Type != PgTypes.Real));

    private WindowFunction Compile(Call call) => WindowFunctions.Of(call, scope, context, functions, run);

    private WindowStep Framed(List<(int Index, Call Call)> calls)
    {
        var compiled = calls.ConvertAll(call => Compile(call.Call));
        var preceding = Any(calls.Select(call => Reach(call.Call, -1)));
        var following = Any(calls.Select(call => Reach(call.Call, 1)));
        var window = new RowWindow<object?[], object?[]>(order, (rows, _) => Evaluate(compiled, rows))
        {
            Preceding = preceding,
            Following = following,
        };
        return new WindowStep(
            [.. calls.Zip(compiled, (call, function) => (call.Index, function.Type))], window, value => value, preceding == All || following == All);
    }

    /// <summary>A value has the row's number, and then the totals: one for each call, and a sum and a count for an average.</summary>
    private WindowStep Running(List<(int Index, Call Call)> calls)
    {
        List<Call> totals =
        [
            new Call("ROW_NUMBER", []) { Over = calls[0].Call.Over! with { Frame = null } },
            .. calls.SelectMany(call =>
                call.Call.Name == "AVG" ? [call.Call with { Name = "SUM" }, call.Call with { Name = "COUNT" }] : new[] { call.Call }),
        ];
        var compiled = totals.ConvertAll(Compile);
        var continues = totals.Zip(compiled, (call, function) => Continuation(call, function.Type)).ToList();
        var columns = new Scope([.. compiled.Select((function, index) => new ScopeColumn(null, $"{index}", function.Type))]);
        var results = new List<Compiled>();
        var next = 1;
        foreach (var (_, call) in calls)
        {
            Expression total = new ColumnReference(null, $"{next++}");
            total = call.Name != "AVG" ? total
                : new Binary("/", new Cast(total, Compile(call).Type), new Call("NULLIF", [new ColumnReference(null, $"{next++}"), new Literal(0)]));
            results.Add(new PgCompiler(columns, context).Compile(total));
        }

        var window = new RowWindow<object?[], object?[]>(order, (rows, previous) => Evaluate(compiled, rows).ConvertAll(value => previous is null
            ? value
            : [.. continues.Select((resume, index) => resume.Evaluate([previous[totals[index].Name == "RANK" ? 0 : index], value[index]]))]))
        {
            IsCumulative = true,
            Following = calls.TrueForAll(call => call.Call.Name == "ROW_NUMBER" || (call.Call.Over!.Frame?.Unit == FrameUnit.Rows
                && call.Call.Name is not ("RANK" or "DENSE_RANK"))) ? null : Peers,
        };
        return new WindowStep(
            [.. calls.Select(call => (call.Index, Compile(call.Call).Type))],
            window,
            value => [.. results.Select(result => RowValue.Evaluate(result, value))],
            ReadsAll: window.Following is not null && calls[0].Call.Over!.OrderBy.Count == 0);
    }

    /// <summary>Combines the total before some rows with their own. A rank continues from the number of rows before.</summary>
    private Compiled Continuation(Call call, SqlType type) =>
        new PgCompiler(new Scope([new(null, Before.Name, type), new(null, Own.Name, type)]), context).Compile(call.Name switch
        {
            "MIN" => new Call("LEAST", [Before, Own]),
            "MAX" => new Call("GREATEST", [Before, Own]),
            "FIRST_VALUE" => Before,
            _ => Sum(Before, Own),
        });

    /// <param name="direction">-1 for earlier rows, 1 for later ones.</param>
    private RowReach<object?[]>? Reach(Call call, int direction)
    {
        if (call.Name is "LAG" or "LEAD")
        {
            var steps = call.Arguments.Count > 1 ? RowsOf(call.Arguments[1]) : 1;
            return steps is null ? All : Within(steps.Value * direction * (call.Name == "LAG" ? -1 : 1));
        }

        if (call.Name is "PERCENT_RANK" or "CUME_DIST" or "NTILE")
        {
            return All;
        }

        var frame = call.Over!.Frame ?? new Frame(FrameUnit.Range, new(BoundKind.UnboundedPreceding, null), new(BoundKind.CurrentRow, null));
        var bound = direction < 0 ? frame.Start : frame.End;
        var reaches = bound.Kind == (direction < 0 ? BoundKind.Preceding : BoundKind.Following);
        return frame.Unit switch
        {
            _ when bound.Kind is BoundKind.UnboundedPreceding or BoundKind.UnboundedFollowing => All,
            FrameUnit.Rows => !reaches ? null : RowsOf(bound.Offset!) is { } rows ? Within(rows) : All,
            _ when !reaches => Peers,
            FrameUnit.Range => InRange(new WindowFrame(call.Over, _compiler), direction),
            _ => All,
        };
    }

    private static RowReach<object?[]>? Within(long rows) => rows > 0 ? (_, _, distance) => distance <= rows : null;

    /// <summary>Asks the frame about a partition of just the two rows.</summary>
    private static RowReach<object?[]> InRange(WindowFrame frame, int direction) => direction < 0
        ? (row, other, _) => frame.Of(new WindowPartition([other, row], [0, 1, 2]), 1).Start == 0
        : (row, other, _) => frame.Of(new WindowPartition([row, other], [0, 1, 2]), 0).End == 2;

    /// <returns>Null unless the value is a constant.</returns>
    private long? RowsOf(Expression value) => _compiler.Assign(_compiler.Compile(value), SqlType.Bigint) is { IsConstant: true } rows
        ? rows.Evaluate([]) as long?
        : null;

    private List<object?[]> Evaluate(List<WindowFunction> compiled, IReadOnlyList<object?[]> rows)
    {
        bool StartsPeers(int index) => index == 0 || order.Compare(rows[index - 1], rows[index]) != 0;
        int[] starts = [.. Enumerable.Range(0, rows.Count).Where(StartsPeers), rows.Count];
        var partition = new WindowPartition([.. rows], starts);
        var values = partition.Rows.ConvertAll(_ => new object?[compiled.Count]);
        foreach (var (column, function) in compiled.Index())
        {
            using var ofState = run.Hold();
            using var ofArguments = run.Hold();
            var valueAt = function.Begin(partition, ofState, ofArguments);
            for (var index = 0; index < rows.Count; index++)
            {
                values[index][column] = valueAt(index);
            }
        }

        return values;
    }
}
