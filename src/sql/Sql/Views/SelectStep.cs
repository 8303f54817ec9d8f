using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>ORDER BY, LIMIT and OFFSET.</summary>
internal sealed record Ending(IReadOnlyList<Ordering> OrderBy, int? Limit, int? Offset)
{
    public static Ending None { get; } = new([], null, null);

    public bool PicksRows => Limit is not null || Offset > 0;
}

/// <summary>Plans what one SELECT does with the rows of its FROM and WHERE.</summary>
/// <param name="correlation">Null outside of a subquery.</param>
internal sealed class SelectStep(FromStep from, Correlation? correlation, ViewContext context)
{
    private readonly OrderSteps _orders = new(context);

    /// <returns>The results, and behind them the hidden columns of the correlation.</returns>
    public ViewNode Plan(ViewNode input, Query query, Ending ending)
    {
        var scope = input.Scope;
        var results = new Results(query, ViewPlanner.Describe(input), expression => from.Resolve(expression, scope), context.Functions);
        var sorts = ending.OrderBy.Select(results.Sort).ToList();
        var distinctOn = query.DistinctOn.Select(value => results.Sort(new Ordering(value, IsDescending: false, NullsFirst: false)).Column).ToList();
        var carried = correlation?.Carried ?? [];
        if (correlation is { IsByEquality: false } && (results.IsGrouped || ending.PicksRows || distinctOn.Count > 0 || query.IsDistinct
            || results.All.SelectMany(expression => expression.All).Any(part => part is Call { Over: not null })))
        {
            throw ViewContext.Unsupported(
                "a subquery that compares with the outer row by other than =, and groups, ranks or limits its rows", "Write it as a join.");
        }

        List<Expression> values = [.. results.Items.Select(item => item.Value), .. results.Extra, .. carried.Select(value => value.Value)];
        var rows = results.IsGrouped ? Group(input, query, results, values, ending) : input;
        rows = _orders.Windows(rows, values, values[^carried.Count..]);
        rows = Sets(rows, values);
        rows = JoinedSubquery.Join(rows, values, context);
        var count = results.Items.Count;
        var computed = rows;
        var compiled = values.ConvertAll(value => context.Compile(value, computed));
        List<ScopeColumn> shown = [.. results.Items.Select((item, index) => new ScopeColumn(null, item.Name, compiled[index].Type))];
        List<ScopeColumn> hidden = [.. carried.Select(value => value.Column)];
        var extra = compiled.Skip(count).Take(results.Extra.Count).Select(value => context.NewColumn(value.Type));
        rows = rows.Select([.. shown.Concat(extra).Concat(hidden).Zip(compiled)], shown);

        int[] outer = [.. Enumerable.Range(values.Count - hidden.Count, hidden.Count)];
        var picked = query.IsDistinct ? _orders.First(rows, [.. Enumerable.Range(0, count), .. outer], "Distinct") : rows;
        picked = distinctOn.Count == 0 ? picked
            : _orders.Top(picked, [.. outer, .. distinctOn], sorts, 1, Ranking.RowNumber, PlanText.List("per", query.DistinctOn, input));
        picked = ending.PicksRows ? Limit(picked, outer, sorts, ending, PlanText.List("by", ending.OrderBy.Select(by => by.Value), input)) : picked;
        return picked.Width == count + hidden.Count
            ? picked
            : picked.Select([.. shown.Concat(hidden).Zip(Enumerable.Range(0, count).Concat(outer).Select(picked.ColumnOf))], shown);
    }

    /// <param name="values">Are rewritten to expressions over the groups.</param>
    private ViewNode Group(ViewNode input, Query query, Results results, List<Expression> values, Ending ending)
    {
        var carried = correlation?.Carried.ConvertAll(value => value.Value) ?? [];
        var isCorrelated = correlation is { Arguments.Count: > 0 };
        var isGlobal = isCorrelated && query.GroupBy.Count == 0;
        var mayHaveNoRow = results.Having is not null || ending.Offset > 0 || ending.Limit == 0;
        if ((isCorrelated && query.GroupingSets is not null) || (isGlobal && mayHaveNoRow))
        {
            throw ViewContext.Unsupported("grouping sets, or HAVING without GROUP BY, in a subquery that names the outer row", "Write it as a join.");
        }

        var determined = context.Functions.Dialect.Rules.HasStandardGroups && query.GroupingSets is null ? results.DeterminedByKeys() : [];
        var step = new GroupStep(input, [.. results.Groups, .. determined, .. carried], [.. results.All], query, context);
        for (var i = 0; i < values.Count; i++)
        {
            values[i] = step.Rewrite(values[i]);
        }

        if (isGlobal)
        {
            var none = step.RowOfNone;
            var items = values.Take(results.Items.Count).Select(value => context.Compile(value, step.Node).Compiled);
            correlation!.Default = [.. items.Select(item => RowValue.Evaluate(item, none))];
        }

        return step.Node.Where(results.Having is { } having ? Names.PartsOf(step.Rewrite(having)) : [], context);
    }

    /// <summary>Adds a column for each function that returns rows. A row is repeated for the longest of its sets.</summary>
    private ViewNode Sets(ViewNode input, List<Expression> values)
    {
        var functions = context.Functions;
        if (!functions.Dialect.Rules.HasOwnFunctions)
        {
            List<ResultItem> Items() => values.ConvertAll(value => new ResultItem("", value));
            if (!TableCalls.IsIn(Items(), functions))
            {
                return input;
            }

            input = JoinedSubquery.Join(input, values, context);
            var table = new TableCalls(Items(), input.Scope, functions);
            var uses = values.SelectMany(Names.ColumnsOf).Select(input.Scope.Find).ToList();
            values.Clear();
            values.AddRange(table.Items.Select(item => item.Value));
            return input.Expand(
                "Expand sets",
                [.. table.Scope.Columns.Skip(input.Width).Select(column => (column, default(ColumnFact)))],
                uses,
                row => table.Expand(row, RowProblems.Report).Select(expanded => expanded[input.Width..]));
        }

        var calls = new List<Call>();
        Names.Extract(values, input.Scope, context.Dialect.IsSet, calls, "$T");
        List<Expression> joined = [.. calls];
        input = JoinedSubquery.Join(input, joined, context);
        calls = [.. joined.Cast<Call>()];
        var sets = calls.ConvertAll(call => context.Dialect.CompileSet(call, input.Scope, functions));
        var lists = sets.ConvertAll(set => set with { Evaluate = row => ((IEnumerable<object?>?)set.Evaluate(row))?.ToList() });
        return calls.Count == 0 ? input : input.Expand(
            $"Expand {string.Join(", ", calls.Select(call => call.Name))}",
            [.. calls.Select((call, index) => (new ScopeColumn(null, $"$T{index}", sets[index].Type!), calls.Count == 1 ? FactOf(call) : default))],
            calls.SelectMany(Names.ColumnsOf).Select(input.Scope.Find),
            row => SideBySide(lists.ConvertAll(list => (List<object?>?)RowValue.Evaluate(list, row) ?? [])));

        ColumnFact FactOf(Call call) => context.Dialect.FindShift(call, input.Scope) is var (time, earlierMs)
            ? new ColumnFact(context.Shifted(context.Compile(time, input).Fact.SlackMs, earlierMs))
            : default;
    }

    private static IEnumerable<object?[]> SideBySide(List<List<object?>> sets) =>
        Enumerable.Range(0, sets.Max(set => set.Count)).Select(index => sets.Select(set => index < set.Count ? set[index] : null).ToArray());

    private ViewNode Limit(ViewNode input, int[] key, List<SortColumn> sorts, Ending ending, string detail)
    {
        var offset = ending.Offset ?? 0;
        var top = _orders.Top(input, key, sorts, (long)(ending.Limit ?? int.MaxValue) + offset, Ranking.RowNumber, detail);
        var isBehind = new RowValue(new Compiled(SqlType.Boolean, row => (long)row[input.Width]! > offset), [input.Width]);
        return offset == 0 ? top : top.Where(isBehind, $"Skip {offset}");
    }
}
