using Milena.Sql.Analysis;
using Milena.Sql.Dialects;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>Binds the clauses of one SELECT that follow FROM and WHERE.</summary>
internal sealed class SelectBinder(Binder binder, BindingScope scope, UsedColumns usedColumns)
{
    private readonly FunctionCatalog _functions = binder.Functions;

    private IDialect Dialect => _functions.Dialect;

    /// <param name="input">The rows after FROM and WHERE.</param>
    public SelectNode Bind(LogicalNode input, Query query, OrderAndLimit orderAndLimit)
    {
        StatementBudget.Step(Sizes.PlanStep);
        var expressions = new ExpressionBinder(binder, scope, input.Scope, "SELECT");
        var list = new SelectList(query, input, expressions.Bind, _functions);
        var sorts = orderAndLimit.OrderBy.Select(list.ResolveOrdering).ToList();
        var distinctOn = BindDistinctOn(query, list, sorts);
        usedColumns.AddColumnsOf(list.AllExpressions.Concat(list.Groups));

        // Each stage replaces its calls in the values by the columns that it adds.
        List<Expression> values = [.. list.Items.Select(item => item.Value), .. list.ExtraSortExpressions];
        var grouping = list.IsGrouped ? BindGrouping(input.Scope, query, list) : null;
        var having = BindHaving(list, grouping);
        var columns = input.Scope;
        if (grouping is not null)
        {
            values = values.ConvertAll(grouping.Rewrite);
            columns = grouping.Scope;
        }

        var hasOwnFunctions = Dialect.Rules.HasOwnFunctions;
        var windows = hasOwnFunctions ? BindWindows(values, columns) : null;
        columns = Append(columns, windows?.Columns);
        var sets = hasOwnFunctions ? BindSets(values, columns) : null;
        columns = Append(columns, sets?.Columns);
        var tableFunctions = hasOwnFunctions ? null : BindTableFunctions(list, values, columns);
        columns = tableFunctions?.Compiled.Value.Scope ?? columns;

        var compiled = new Compilation<Compiled[]>(
            columns, rows => [.. values.Select(_functions.CreateCompiler(rows).Compile)]);
        sorts.ForEach(sort => CheckIsSortable(compiled.Value[sort.Column]));
        distinctOn.ForEach(entry => CheckIsSortable(compiled.Value[entry.Column]));
        var select = new SelectNode(input, NameResults(list, compiled.Value))
        {
            Subqueries = expressions.Subqueries,
            Keys = list.IsGrouped || query.IsDistinct ? [] : list.GetKeyNames(input.Keys),
            Grouping = grouping,
            Having = having,
            Windows = windows,
            Sets = sets,
            TableFunctions = tableFunctions,
            Values = values,
            CompiledValues = compiled,
            IsDistinct = query.IsDistinct,
            DistinctOn = distinctOn,
            Sorts = sorts,
            OrderAndLimit = orderAndLimit,
        };
        return select with { Untyped = FindUntypedResults(select) };
    }

    private static Scope Append(Scope columns, IReadOnlyList<ScopeColumn>? added) =>
        added is null ? columns : new Scope([.. columns.Columns, .. added]);

    /// <summary>Replaces certain calls with references to columns. Equivalent calls get the same column.</summary>
    /// <returns>The distinct calls. A call's column is named by the prefix and its index in this list.</returns>
    private static List<Call> ExtractCalls(
        List<Expression> values, Scope input, Func<Call, bool> isWanted, string prefix)
    {
        var calls = new List<Call>();
        var texts = new List<string>();
        for (var i = 0; i < values.Count; i++)
        {
            values[i] = values[i].Replace(ReplaceCallWithColumn);
        }

        return calls;

        Expression? ReplaceCallWithColumn(Expression part)
        {
            if (part is not Call call || !isWanted(call))
            {
                return null;
            }

            var text = input.GetCanonicalText(call);
            if (!texts.Contains(text))
            {
                texts.Add(text);
                calls.Add(call);
            }

            return new ColumnReference(null, $"{prefix}{texts.IndexOf(text)}");
        }
    }

    private static List<ScopeColumn> NameCallColumns(IEnumerable<SqlType> types, string prefix) =>
        [.. types.Select((type, index) => new ScopeColumn(null, $"{prefix}{index}", type))];

    private static List<ScopeColumn> NameResults(SelectList list, Compiled[] values)
    {
        var columns = list.Items.Select(
            (item, index) => new ScopeColumn(null, item.Name, values[index].Type ?? SqlType.String)).ToList();
        columns.ForEach(column => Nesting.CheckComputedType(column.Type));
        return columns;
    }

    private List<(Expression Written, int Column)> BindDistinctOn(Query query, SelectList list, List<SortColumn> sorts)
    {
        if (query.DistinctOn.Count == 0)
        {
            return [];
        }

        var columns = query.DistinctOn
            .Select(value => list.ResolveOrdering(new Ordering(value, IsDescending: false, NullsFirst: false)).Column)
            .ToList();
        var distinct = columns.ConvertAll(Identify);
        var leading = sorts.Select(sort => Identify(sort.Column)).TakeWhile(distinct.Contains).ToList();
        if (leading.Count < sorts.Count && !distinct.TrueForAll(leading.Contains))
        {
            throw SqlError.Of(
                SqlError.InvalidColumnReference, "ORDER BY has to begin with the expressions of DISTINCT ON");
        }

        return [.. query.DistinctOn.Zip(columns)];

        int Identify(int column) => scope.IsMaintained ? list.FindFirstEqualColumn(column) : column;
    }

    private void CheckIsSortable(Compiled value) => RowSorter.CheckIsSortable(value.Type ?? SqlType.String, Dialect);

    private Grouping BindGrouping(Scope input, Query query, SelectList list)
    {
        var groups = list.Groups.ToList();
        if (Dialect.Rules.HasStandardGroups && query.GroupingSets is null)
        {
            groups.AddRange(list.FindColumnsDeterminedByKeys());
        }

        return new Grouping(input, groups, list.AllExpressions, query, _functions, binder.Run);
    }

    private (Expression Condition, Compiled Compiled)? BindHaving(SelectList list, Grouping? grouping)
    {
        if (grouping is null || list.Having is null)
        {
            return null;
        }

        var condition = grouping.Rewrite(list.Having);
        return (condition, _functions.CreateCompiler(grouping.Scope).Condition(condition));
    }

    private CallColumns<WindowColumns>? BindWindows(List<Expression> values, Scope input)
    {
        const string Prefix = "$W";
        var calls = ExtractCalls(values, input, call => call.Over is not null, Prefix);
        if (calls.Count == 0)
        {
            return null;
        }

        ExpressionBinder.RejectGroupCalls(
            calls.SelectMany(call => call.Parts), "window functions and their definitions", _functions);
        var compiled = new Compilation<WindowColumns>(
            input, rows => Dialect.CompileWindows(calls, rows, _functions, binder.Run));
        return new(calls, NameCallColumns(compiled.Value.Types, Prefix), compiled);
    }

    private CallColumns<List<Compiled>>? BindSets(List<Expression> values, Scope input)
    {
        const string Prefix = "$T";
        var calls = ExtractCalls(values, input, Dialect.IsSet, Prefix);
        if (calls.Count == 0)
        {
            return null;
        }

        var compiled = new Compilation<List<Compiled>>(
            input, rows => calls.ConvertAll(call => Dialect.CompileSet(call, rows, _functions)));
        return new(calls, NameCallColumns(compiled.Value.Select(set => set.Type!), Prefix), compiled);
    }

    private TableFunctionCalls? BindTableFunctions(SelectList list, List<Expression> values, Scope input)
    {
        if (list.IsGrouped || !TableCalls.HasTableCall(list.Items, _functions))
        {
            return null;
        }

        // In a view, ORDER BY has its own copy of a result that holds a subquery.
        var items = scope.IsMaintained ? values.ConvertAll(value => new ResultItem("", value)) : list.Items;
        var compiled = new Compilation<TableCalls>(input, rows => new TableCalls(items, rows, _functions));
        var calls = new TableFunctionCalls([.. values], compiled);
        foreach (var (index, item) in compiled.Value.Items.Index())
        {
            values[index] = item.Value;
        }

        return calls;
    }

    private Dictionary<int, Compiled>? FindUntypedResults(SelectNode select)
    {
        // In a view, a literal is text as soon as another step follows its projection.
        var excludesRows = select.IsDistinct || select.DistinctOn.Count > 0 || select.OrderAndLimit.ExcludesRows;
        var hasLaterStep = excludesRows || select.Values.Count > select.Columns.Count;
        if (scope.IsMaintained && hasLaterStep)
        {
            return null;
        }

        var results = select.CompiledValues.Value.Take(select.Columns.Count).Index();
        return results.Where(result => result.Item.IsUntyped).ToDictionary();
    }
}
