using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>
/// Chooses the steps for the clauses of one SELECT that follow FROM and WHERE: grouping, projection, DISTINCT and
/// LIMIT.
/// </summary>
/// <param name="correlation">Null outside of a subquery.</param>
internal sealed class SelectStep(SelectNode select, Correlation? correlation, ViewContext context)
{
    private readonly OrderSteps _orderSteps = new(context);
    private readonly List<(Expression Value, ScopeColumn Column)> _carried = correlation?.CarriedColumns ?? [];

    private bool GroupsRanksOrLimits =>
        select is not { Grouping: null, Windows: null, IsDistinct: false, DistinctOn: [] }
        || select.OrderAndLimit.ExcludesRows;

    /// <returns>A node with the result columns, followed by the hidden correlation columns.</returns>
    public ViewNode Plan(ViewNode input)
    {
        if (correlation is { UsesOnlyEqualities: false } && GroupsRanksOrLimits)
        {
            throw ViewContext.CreateUnsupportedError(
                "a subquery that compares with the outer row by other than =, and groups, ranks or limits its rows",
                "Write it as a join.");
        }

        var rows = PlanValues(input);
        int[] correlationKey = [.. Enumerable.Range(select.Values.Count, _carried.Count)];
        int[] outputColumns = [.. Enumerable.Range(0, select.Columns.Count), .. correlationKey];
        if (select.IsDistinct)
        {
            rows = _orderSteps.PlanDistinct(rows, outputColumns, "Distinct");
        }

        if (select.DistinctOn.Count > 0)
        {
            var detail = PlanText.FormatClause("per", select.DistinctOn.Select(entry => entry.Written), input);
            int[] key = [.. correlationKey, .. select.DistinctOn.Select(entry => entry.Column)];
            rows = _orderSteps.PlanTopN(rows, key, select.Sorts, limit: 1, Ranking.RowNumber, detail);
        }

        if (select.OrderAndLimit.ExcludesRows)
        {
            var sortValues = select.OrderAndLimit.OrderBy.Select(ordering => ordering.Value);
            var detail = PlanText.FormatClause("by", sortValues, input);
            rows = PlanLimit(rows, correlationKey, detail);
        }

        if (rows.Width == outputColumns.Length)
        {
            return rows;
        }

        // Drop the columns that were added for sorting and ranking.
        return rows.Select([.. outputColumns.Select(index => (rows.Scope.Columns[index], rows.GetColumnValue(index)))]);
    }

    /// <returns>A node with the values of the SELECT, followed by the hidden correlation columns.</returns>
    private ViewNode PlanValues(ViewNode input)
    {
        var groups = select.Grouping is { } grouping ? PlanGroups(input, grouping) : null;
        Expression Adapt(Expression value) => groups?.UseCorrelationColumns(value) ?? value;
        var correlationKeys = _carried.ConvertAll(key => groups?.FindCorrelationKey(key.Value) ?? key.Value);
        var ownValues = select.TableFunctions?.Values ?? select.Values;
        List<Expression> values = [.. ownValues.Select(Adapt), .. correlationKeys];
        var rows = groups?.Node ?? input;
        if (select.Having is { } having)
        {
            rows = rows.Where(Names.SplitConjunction(Adapt(having.Condition)), context);
        }

        if (select.Windows is { } windows)
        {
            List<Call> calls = [.. windows.Calls.Select(Adapt).Cast<Call>()];
            rows = _orderSteps.PlanWindowFunctions(rows, calls, windows.Columns, correlationKeys);
        }

        if (select.Sets is { } sets)
        {
            rows = ExpandSets(rows, [.. sets.Calls.Select(Adapt)], sets.Columns);
        }

        rows = JoinedSubquery.JoinSubqueries(rows, values, context);
        if (select.TableFunctions is not null)
        {
            rows = ExpandTableFunctions(rows, values);
        }

        var compiled = values.ConvertAll(value => context.Compile(value, rows));
        var sortColumns = compiled[select.Columns.Count..select.Values.Count]
            .Select(value => context.NewColumn(value.Type));
        List<ScopeColumn> columns = [.. select.Columns, .. sortColumns, .. _carried.Select(key => key.Column)];
        return rows.Select([.. columns.Zip(compiled)]);
    }

    private GroupStep PlanGroups(ViewNode input, Grouping grouping)
    {
        var isCorrelated = correlation is { HasConditions: true };
        var isGlobal = isCorrelated && grouping.Groups.Count == 0;
        var mayHaveNoRow = select.Having is not null || select.OrderAndLimit is { Offset: > 0 } or { Limit: 0 };
        var hasCorrelatedSets = isCorrelated && grouping.Sets is not null;
        var mayLoseGlobalRow = isGlobal && mayHaveNoRow;
        if (hasCorrelatedSets || mayLoseGlobalRow)
        {
            throw ViewContext.CreateUnsupportedError(
                "grouping sets, or HAVING without GROUP BY, in a subquery that names the outer row",
                "Write it as a join.");
        }

        var step = new GroupStep(input, grouping, _carried, context);
        if (isGlobal)
        {
            correlation!.DefaultRow = EvaluateEmptyGroup(step);
        }

        return step;
    }

    private object?[] EvaluateEmptyGroup(GroupStep step)
    {
        // Only the results count here: a function that is merely sorted by cannot change the one row.
        var results = select.Values.Take(select.Columns.Count).ToList();
        if (!results.SelectMany(Names.GetColumnReferences).All(step.Node.Scope.HasColumn))
        {
            throw ViewContext.CreateUnsupportedError(
                "a window or set-returning function over the aggregate of a subquery that names the outer row",
                "Write it as a join.");
        }

        var emptyGroupRow = step.EmptyGroupRow;
        var items = results.Select(value => context.Compile(value, step.Node));
        return [.. items.Select(item => RowValue.Evaluate(item.Compiled, emptyGroupRow))];
    }

    /// <summary>
    /// Adds a column for each set-returning function. Each input row is repeated once per element of its longest set.
    /// </summary>
    private ViewNode ExpandSets(ViewNode input, List<Expression> joined, IReadOnlyList<ScopeColumn> names)
    {
        var functions = context.Functions;
        input = JoinedSubquery.JoinSubqueries(input, joined, context);
        List<Call> calls = [.. joined.Cast<Call>()];
        var sets = calls.ConvertAll(call => functions.Dialect.CompileSet(call, input.Scope, functions));
        var lists = sets.ConvertAll(
            set => set with { Evaluate = row => ((IEnumerable<object?>?)set.Evaluate(row))?.ToList() });
        var columns = names.Zip(calls.Select(GetFact));
        var slices = calls is [var only] ? context.Dialect.FindHopSlices(only, input.Scope) : null;
        return slices is null ? RepeatRows(input) : slices.Plan(input, RepeatRows, context);

        ViewNode RepeatRows(ViewNode rows) => rows.Expand(
            $"Expand {string.Join(", ", calls.Select(call => call.Name))}",
            [.. columns],
            calls.SelectMany(Names.GetColumnReferences).Select(rows.Scope.Find),
            row => ZipWithNulls(lists, row));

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
        var items = values.ConvertAll(value => new ResultItem("", value));
        var table = new TableCalls(items, input.Scope, context.Functions);
        var uses = values.SelectMany(Names.GetColumnReferences).Select(input.Scope.Find).ToList();
        values.Clear();
        values.AddRange(table.Items.Select(item => item.Value));
        return input.Expand(
            "Expand sets",
            [.. table.Scope.Columns.Skip(input.Width).Select(column => (column, default(ColumnFact)))],
            uses,
            row => table.Expand(row, RowProblems.Report).Select(expanded => expanded[input.Width..]));
    }

    private static IEnumerable<object?[]> ZipWithNulls(List<Compiled> lists, object?[] row)
    {
        var sets = new List<object?>[lists.Count];
        var rowCount = 0;
        for (var i = 0; i < sets.Length; i++)
        {
            sets[i] = (List<object?>?)RowValue.Evaluate(lists[i], row) ?? [];
            rowCount = Math.Max(rowCount, sets[i].Count);
        }

        for (var index = 0; index < rowCount; index++)
        {
            var values = new object?[sets.Length];
            for (var i = 0; i < sets.Length; i++)
            {
                values[i] = index < sets[i].Count ? sets[i][index] : null;
            }

            yield return values;
        }
    }

    private ViewNode PlanLimit(ViewNode input, int[] key, string detail)
    {
        var offset = select.OrderAndLimit.Offset ?? 0;
        var limit = select.OrderAndLimit.Limit ?? int.MaxValue;
        var top = _orderSteps.PlanTopN(
            input, key, select.Sorts, (long)limit + offset, Ranking.RowNumber, detail);
        var isPastOffset =
            new RowValue(new Compiled(SqlType.Boolean, row => (long)row[input.Width]! > offset), [input.Width]);
        return offset == 0 ? top : top.Where(isPastOffset, $"Skip {offset}");
    }
}
