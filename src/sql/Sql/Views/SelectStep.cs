using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>The trailing clauses of a query: ORDER BY, LIMIT and OFFSET.</summary>
internal sealed record Ending(IReadOnlyList<Ordering> OrderBy, int? Limit, int? Offset)
{
    public static Ending None { get; } = new([], null, null);

    /// <summary>Whether LIMIT or OFFSET can exclude rows.</summary>
    public bool PicksRows => Limit is not null || Offset > 0;
}

/// <summary>
/// Plans the clauses of one SELECT that follow FROM and WHERE: grouping, projection, DISTINCT and LIMIT.
/// </summary>
/// <param name="correlation">Null outside of a subquery.</param>
internal sealed class SelectStep(FromStep from, Correlation? correlation, ViewContext context)
{
    private readonly OrderSteps _orderSteps = new(context);

    /// <returns>A node with the result columns, followed by the hidden correlation columns.</returns>
    public ViewNode Plan(ViewNode input, Query query, Ending ending)
    {
        var scope = input.Scope;
        var results = new Results(
            query,
            ViewPlanner.ToEmptyRelation(input),
            expression => from.Resolve(expression, scope),
            context.Functions);
        var sorts = ending.OrderBy.Select(results.ResolveOrdering).ToList();
        var distinctOn = query.DistinctOn.Select(
            value =>
                results.ResolveOrdering(new Ordering(value, IsDescending: false, NullsFirst: false)).Column).ToList();
        var correlationColumns = correlation?.CarriedColumns ?? [];
        if (correlation is { UsesOnlyEqualities: false } && GroupsRanksOrLimits(query, results, ending))
        {
            throw ViewContext.CreateUnsupportedError(
                "a subquery that compares with the outer row by other than =, and groups, ranks or limits its rows",
                "Write it as a join.");
        }

        List<Expression> values =
            [
                .. results.Items.Select(item => item.Value),
                .. results.ExtraSortExpressions,
                .. correlationColumns.Select(value => value.Value),
            ];
        var rows = results.IsGrouped ? PlanGrouping(input, query, results, values, ending) : input;
        rows = _orderSteps.PlanWindowFunctions(rows, values, values[^correlationColumns.Count..]);
        rows = ExpandSetFunctions(rows, values);
        rows = JoinedSubquery.JoinSubqueries(rows, values, context);

        var resultCount = results.Items.Count;
        var projectionInput = rows;
        var compiled = values.ConvertAll(value => context.Compile(value, projectionInput));
        List<ScopeColumn> visible =
            [.. results.Items.Select((item, index) => new ScopeColumn(null, item.Name, compiled[index].Type))];
        List<ScopeColumn> hidden = [.. correlationColumns.Select(value => value.Column)];
        var extraSortColumns = compiled.Skip(resultCount)
            .Take(results.ExtraSortExpressions.Count)
            .Select(value => context.NewColumn(value.Type));
        rows = rows.Select([.. visible.Concat(extraSortColumns).Concat(hidden).Zip(compiled)], visible);

        int[] correlationKey = [.. Enumerable.Range(values.Count - hidden.Count, hidden.Count)];
        int[] outputColumns = [.. Enumerable.Range(0, resultCount), .. correlationKey];
        if (query.IsDistinct)
        {
            rows = _orderSteps.PlanDistinct(rows, outputColumns, "Distinct");
        }

        if (distinctOn.Count > 0)
        {
            var detail = PlanText.FormatClause("per", query.DistinctOn, input);
            rows = _orderSteps.PlanTopN(
                rows, [.. correlationKey, .. distinctOn], sorts, limit: 1, Ranking.RowNumber, detail);
        }

        if (ending.PicksRows)
        {
            var detail = PlanText.FormatClause("by", ending.OrderBy.Select(ordering => ordering.Value), input);
            rows = PlanLimit(rows, correlationKey, sorts, ending, detail);
        }

        if (rows.Width == outputColumns.Length)
        {
            return rows;
        }

        // Drop the columns that were added for sorting and ranking.
        return rows.Select([.. visible.Concat(hidden).Zip(outputColumns.Select(rows.GetColumnValue))], visible);
    }

    private static bool GroupsRanksOrLimits(Query query, Results results, Ending ending)
    {
        var hasDistinct = query.IsDistinct || query.DistinctOn.Count > 0;
        if (results.IsGrouped || ending.PicksRows || hasDistinct)
        {
            return true;
        }

        return results.AllExpressions.SelectMany(expression => expression.All)
            .Any(part => part is Call { Over: not null });
    }

    /// <param name="values">Modified in place: each expression is rewritten to refer to the grouped rows.</param>
    private ViewNode PlanGrouping(ViewNode input, Query query, Results results, List<Expression> values, Ending ending)
    {
        var correlationValues = correlation?.CarriedColumns.ConvertAll(value => value.Value) ?? [];
        var isCorrelated = correlation is { Arguments.Count: > 0 };
        var isGlobal = isCorrelated && query.GroupBy.Count == 0;
        var mayHaveNoRow = results.Having is not null || ending.Offset > 0 || ending.Limit == 0;
        var hasCorrelatedSets = isCorrelated && query.GroupingSets is not null;
        var mayLoseGlobalRow = isGlobal && mayHaveNoRow;
        if (hasCorrelatedSets || mayLoseGlobalRow)
        {
            throw ViewContext.CreateUnsupportedError(
                "grouping sets, or HAVING without GROUP BY, in a subquery that names the outer row",
                "Write it as a join.");
        }

        var allowsDeterminedColumns = context.Functions.Dialect.Rules.HasStandardGroups && query.GroupingSets is null;
        var keyDependentColumns = allowsDeterminedColumns ? results.FindColumnsDeterminedByKeys() : [];
        var step =
            new GroupStep(
                input,
                [.. results.Groups, .. keyDependentColumns, .. correlationValues],
                [.. results.AllExpressions],
                query,
                context);
        for (var i = 0; i < values.Count; i++)
        {
            values[i] = step.Rewrite(values[i]);
        }

        if (isGlobal)
        {
            var emptyGroupRow = step.EmptyGroupRow;
            var items = values.Take(results.Items.Count).Select(value => context.Compile(value, step.Node).Compiled);
            correlation!.DefaultRow = [.. items.Select(item => RowValue.Evaluate(item, emptyGroupRow))];
        }

        if (results.Having is not { } having)
        {
            return step.Node;
        }

        return step.Node.Where(Names.SplitConjunction(step.Rewrite(having)), context);
    }

    /// <summary>
    /// Adds a column for each set-returning function. Each input row is repeated once per element of its longest set.
    /// </summary>
    private ViewNode ExpandSetFunctions(ViewNode input, List<Expression> values)
    {
        var functions = context.Functions;
        if (!functions.Dialect.Rules.HasOwnFunctions)
        {
            return ExpandTableFunctions(input, values);
        }

        var calls = new List<Call>();
        Names.ExtractCalls(values, input.Scope, context.Dialect.IsSet, calls, "$T");
        if (calls.Count == 0)
        {
            return input;
        }

        List<Expression> joined = [.. calls];
        input = JoinedSubquery.JoinSubqueries(input, joined, context);
        calls = [.. joined.Cast<Call>()];
        var sets = calls.ConvertAll(call => context.Dialect.CompileSet(call, input.Scope, functions));
        var lists = sets.ConvertAll(
            set => set with { Evaluate = row => ((IEnumerable<object?>?)set.Evaluate(row))?.ToList() });
        var columns = calls.Select(
            (call, index) => (new ScopeColumn(null, $"$T{index}", sets[index].Type!), GetFact(call)));
        return input.Expand(
            $"Expand {string.Join(", ", calls.Select(call => call.Name))}",
            [.. columns],
            calls.SelectMany(Names.GetColumnReferences).Select(input.Scope.Find),
            row => ZipWithNulls(lists.ConvertAll(list => (List<object?>?)RowValue.Evaluate(list, row) ?? [])));

        ColumnFact GetFact(Call call)
        {
            if (calls.Count != 1 || context.Dialect.FindShift(call, input.Scope) is not { } shift)
            {
                return default;
            }

            var slackMs = context.Compile(shift.Time, input).Fact.SlackMs;
            return new ColumnFact(context.ShiftSlack(slackMs, shift.EarlierMs));
        }
    }

    /// <summary>Expands the table functions of ksqlDB's dialect.</summary>
    private ViewNode ExpandTableFunctions(ViewNode input, List<Expression> values)
    {
        List<ResultItem> ToResultItems() => values.ConvertAll(value => new ResultItem("", value));
        if (!TableCalls.HasTableCall(ToResultItems(), context.Functions))
        {
            return input;
        }

        input = JoinedSubquery.JoinSubqueries(input, values, context);
        var table = new TableCalls(ToResultItems(), input.Scope, context.Functions);
        var uses = values.SelectMany(Names.GetColumnReferences).Select(input.Scope.Find).ToList();
        values.Clear();
        values.AddRange(table.Items.Select(item => item.Value));
        return input.Expand(
            "Expand sets",
            [.. table.Scope.Columns.Skip(input.Width).Select(column => (column, default(ColumnFact)))],
            uses,
            row => table.Expand(row, RowProblems.Report).Select(expanded => expanded[input.Width..]));
    }

    private static IEnumerable<object?[]> ZipWithNulls(List<List<object?>> sets)
    {
        var rowCount = sets.Max(set => set.Count);
        return Enumerable.Range(0, rowCount)
            .Select(index => sets.Select(set => set.ElementAtOrDefault(index)).ToArray());
    }

    private ViewNode PlanLimit(ViewNode input, int[] key, List<SortColumn> sorts, Ending ending, string detail)
    {
        var offset = ending.Offset ?? 0;
        var top = _orderSteps.PlanTopN(
            input, key, sorts, (long)(ending.Limit ?? int.MaxValue) + offset, Ranking.RowNumber, detail);
        var isPastOffset =
            new RowValue(new Compiled(SqlType.Boolean, row => (long)row[input.Width]! > offset), [input.Width]);
        return offset == 0 ? top : top.Where(isPastOffset, $"Skip {offset}");
    }
}
