using Milena.Sql.Analysis;
using Milena.Sql.Columns;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>Plans one SELECT: what it reads, groups, computes and sorts.</summary>
internal sealed class SelectPlanner(QueryPlanner queries, PlannerScope scope, FunctionCatalog functions, Run run)
{
    private readonly FromPlanner _from = new(queries, scope, functions, run);

    public Relation Plan(Query query, IReadOnlyList<Ordering> orderBy, int? limit, int? offset)
    {
        if (query.PartitionBy.Count > 0)
        {
            throw new SqlException("A pull query writes no topic for PARTITION BY to divide. Remove it.");
        }

        functions.CheckNames(QueryRules.GetExpressions(query));
        return Plan(_from.Plan(query), query, orderBy, limit, offset);
    }

    /// <param name="input">The rows after FROM and WHERE.</param>
    public Relation Plan(Relation input, Query query, IReadOnlyList<Ordering> orderBy, int? limit, int? offset)
    {
        StatementBudget.Step(Sizes.PlanStep);
        var results =
            new Results(query, input, expression => _from.Resolve(expression, input.Scope, "SELECT"), functions);
        var sorts = orderBy.Select(results.ResolveOrdering).ToList();
        var distinctOn = ResolveDistinctOn(query, results, sorts);
        _from.MarkColumnsUsed(results.AllExpressions.Concat(results.Groups));
        var (rows, expressions) = PlanGroupsAndFunctions(input, query, results);
        var values = expressions.Select(functions.CreateCompiler(rows.Scope).Compile).ToArray();
        sorts.ForEach(sort => RowSorter.CheckIsSortable(values[sort.Column].Type ?? SqlType.String, functions.Dialect));
        var resultCount = results.Items.Count;
        var columns = results.Items.Select(
            (item, index) => new ScopeColumn(null, item.Name, values[index].Type ?? SqlType.String)).ToList();
        columns.ForEach(column => Nesting.CheckComputedType(column.Type));
        rows = rows.Select(columns, expressions, values, functions, run);

        var order = new RowOrder(sorts, functions.Dialect.Compare);
        if (query.IsDistinct)
        {
            rows = AddStep(rows, source => RowSorter.DistinctAsync(source.Read(), run));
        }

        if (distinctOn.Length > 0)
        {
            rows = AddStep(rows, source => RowSorter.FirstOfEachAsync(source, distinctOn, order, run));
        }
        else if (sorts.Count > 0)
        {
            long? neededRows = limit is null ? null : (long)limit.Value + (offset ?? 0);
            rows = AddStep(rows, source => RowSorter.SortAsync(source, order, neededRows, run));
        }

        rows = ApplyOffsetAndLimit(rows, offset, limit);
        var hasExtraSortColumns = values.Length > resultCount;
        if (hasExtraSortColumns)
        {
            rows = rows.Map(part => part.Select(row => row[..resultCount]));
        }

        var untypedIndexes = Enumerable.Range(0, resultCount).Where(index => values[index].IsUntyped);
        return rows with
        {
            Keys = results.IsGrouped || query.IsDistinct ? [] : results.GetKeyNames(input.Keys),
            Untyped = untypedIndexes.ToDictionary(index => index, index => values[index]),
        };
    }

    private static Relation AddStep(Relation source, Func<Relation, IAsyncEnumerable<object?[]>> step) =>
        source.WithRows(() => step(source));

    private static Relation ApplyOffsetAndLimit(Relation rows, int? offset, int? limit)
    {
        if (offset is not null)
        {
            rows = AddStep(rows, source => source.Read().Skip(offset.Value));
        }

        if (limit is not null)
        {
            rows = AddStep(rows, source => source.Read().Take(limit.Value));
        }

        return rows;
    }

    /// <summary>Returns the column indexes of DISTINCT ON, and appends to the sort order any that it lacks.</summary>
    private static int[] ResolveDistinctOn(Query query, Results results, List<SortColumn> sorts)
    {
        var distinctColumns = query.DistinctOn.Select(
            value => results.ResolveOrdering(new Ordering(value, IsDescending: false, NullsFirst: false)))
            .Distinct()
            .ToList();
        var leading = sorts.TakeWhile(sort => distinctColumns.Exists(column => column.Column == sort.Column)).ToList();
        var missing = distinctColumns.FindAll(column => !leading.Exists(sort => sort.Column == column.Column));
        if (missing.Count > 0 && leading.Count < sorts.Count)
        {
            throw SqlError.Of(
                SqlError.InvalidColumnReference, "ORDER BY has to begin with the expressions of DISTINCT ON");
        }

        sorts.AddRange(missing);
        return [.. distinctColumns.Select(column => column.Column)];
    }

    /// <summary>Applies groups, HAVING, window functions and table functions.</summary>
    /// <returns>The resulting rows, and the result and sort expressions rewritten to refer to those rows.</returns>
    private (Relation Rows, List<Expression> Values) PlanGroupsAndFunctions(
        Relation input, Query query, Results results)
    {
        var rows = input;
        var rewrite = new Func<Expression, Expression>(expression => expression);
        if (results.IsGrouped)
        {
            var groups = results.Groups.ToList();
            if (functions.Dialect.Rules.HasStandardGroups && query.GroupingSets is null)
            {
                groups.AddRange(results.FindColumnsDeterminedByKeys());
            }

            var grouping = new HashAggregation(input, groups, results.AllExpressions, query, functions, run);
            rows = grouping.Rows;
            rewrite = grouping.Rewrite;
            if (results.Having is { } having)
            {
                rows = rows.Where(functions.CreateCompiler(rows.Scope).Condition(rewrite(having)), run);
            }
        }
        else if (!functions.Dialect.Rules.HasOwnFunctions && TableCalls.HasTableCall(results.Items, functions))
        {
            var calls = new TableCalls(results.Items, input.Scope, functions);
            rows = input.Map(calls.Scope.Columns, read => read.SelectMany(row => calls.Expand(row, run.Report)));
            results.Items = calls.Items;
        }

        var values = results.Items.Select(item => item.Value)
            .Concat(results.ExtraSortExpressions)
            .Select(rewrite)
            .ToList();
        return (functions.Dialect.ComputeColumns(rows, values, functions, run), values);
    }
}
