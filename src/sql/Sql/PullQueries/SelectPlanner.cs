using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Columns;
using Milena.Sql.Functions;

namespace Milena.Sql.PullQueries;

/// <summary>Chooses the steps that group, compute and sort the rows of one SELECT.</summary>
internal sealed class SelectPlanner(SelectNode select, FunctionCatalog functions, Run run)
{
    /// <param name="input">The rows after FROM and WHERE.</param>
    public Relation Plan(Relation input)
    {
        var rows = PlanFunctions(PlanGroups(input));
        var values = select.CompiledValues.GetFor(rows.Scope);
        rows = rows.Select(select.Columns, select.Values, values, functions, run);
        rows = PlanOffsetAndLimit(PlanOrder(PlanDistinct(rows, values), values));
        var resultCount = select.Columns.Count;
        var hasExtraSortColumns = values.Length > resultCount;
        return hasExtraSortColumns ? rows.Map(part => part.Select(row => row[..resultCount])) : rows;
    }

    private static Relation AddStep(Relation source, Func<Relation, IAsyncEnumerable<object?[]>> step) =>
        source.WithRows(() => step(source));

    private Relation PlanGroups(Relation input)
    {
        if (select.Grouping is not { } grouping)
        {
            return input;
        }

        var groups = new HashAggregation(input, grouping, functions, run).Rows;
        return select.Having is { } having ? groups.Where(having.Compiled, run) : groups;
    }

    /// <summary>Adds the columns of window functions, and of functions that return rows.</summary>
    private Relation PlanFunctions(Relation input)
    {
        var rows = input;
        if (select.Windows is { } windows)
        {
            var append = windows.Compiled.GetFor(input.Scope).Append;
            rows = Relation.Of([.. input.Scope.Columns, .. windows.Columns], () => append(input)) with
            {
                CountAsync = input.CountAsync,
            };
        }

        if (select.Sets is { } sets)
        {
            var compiled = sets.Compiled.GetFor(rows.Scope);
            rows = rows.Map(
                [.. rows.Scope.Columns, .. sets.Columns],
                part => part.SelectMany(
                    row => SetRows.Zip(compiled, row, run).Select(items => (object?[])[.. row, .. items])));
        }

        if (select.TableFunctions is { } tableFunctions)
        {
            var calls = tableFunctions.Compiled.GetFor(rows.Scope);
            rows = rows.Map(calls.Scope.Columns, part => part.SelectMany(row => calls.Expand(row, run.Report)));
        }

        return rows;
    }

    private Relation PlanDistinct(Relation rows, Compiled[] values)
    {
        if (!select.IsDistinct)
        {
            return rows;
        }

        var comparer = ValueKeys.CreateComparer(values.Select(value => value.Type), functions.Dialect);
        return AddStep(rows, source => RowSorter.DistinctAsync(source.Read(), comparer, run));
    }

    /// <summary>Some values are sorted by keys, which are appended once for each row.</summary>
    private Relation PlanOrder(Relation rows, Compiled[] values)
    {
        // As in PostgreSQL, the result is also sorted by the expressions of DISTINCT ON that ORDER BY lacks.
        int[] distinctOn = [.. select.DistinctOn.Select(entry => entry.Column).Distinct()];
        var moreSorts = distinctOn.Except(select.Sorts.Select(sort => sort.Column))
            .Select(column => new SortColumn(column, IsDescending: false, NullsFirst: false));
        List<SortColumn> sorts = [.. select.Sorts, .. moreSorts];
        var sorted = sorts.ConvertAll(sort => sort.Column);
        var selectKeys = ValueKeys.FindSortKeySelector(sorted, column => values[column].Type, functions.Dialect);
        if (selectKeys is null)
        {
            return PlanSort(rows, sorts, distinctOn);
        }

        int FindKeyColumn(int column) => values.Length + sorted.IndexOf(column);
        var keyed = rows.Map(part => part.Select(row => (object?[])[.. row, .. selectKeys(row)]));
        var keySorts = sorts.ConvertAll(sort => sort with { Column = FindKeyColumn(sort.Column) });
        return PlanSort(keyed, keySorts, Array.ConvertAll(distinctOn, FindKeyColumn))
            .Map(part => part.Select(row => row[..values.Length]));
    }

    private Relation PlanSort(Relation rows, List<SortColumn> sorts, int[] distinctOn)
    {
        if (sorts.Count == 0)
        {
            return rows;
        }

        var order = new RowOrder(sorts, functions.Dialect.Compare);
        if (distinctOn.Length > 0)
        {
            return AddStep(rows, source => RowSorter.FirstOfEachAsync(source, distinctOn, order, run));
        }

        var neededRows = (long?)select.OrderAndLimit.Limit + (select.OrderAndLimit.Offset ?? 0);
        return AddStep(rows, source => RowSorter.SortAsync(source, order, neededRows, run));
    }

    private Relation PlanOffsetAndLimit(Relation rows)
    {
        if (select.OrderAndLimit.Offset is { } offset)
        {
            rows = AddStep(rows, source => source.Read().Skip(offset));
        }

        if (select.OrderAndLimit.Limit is { } limit)
        {
            rows = AddStep(rows, source => source.Read().Take(limit));
        }

        return rows;
    }
}
