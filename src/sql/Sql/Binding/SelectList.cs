using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>
/// The result columns of a SELECT, and its GROUP BY, HAVING and ORDER BY expressions, which may refer to these columns.
/// </summary>
internal sealed class SelectList
{
    private readonly Scope _scope;
    private readonly bool _isDistinct;
    private readonly Func<Expression, Expression> _resolve;
    private readonly FunctionCatalog _functions;
    private readonly Dictionary<string, Expression> _valuesByAlias = [];
    private readonly List<string> _groupTexts;

    /// <param name="resolve">Resolves subqueries and references to the outer query.</param>
    public SelectList(Query query, LogicalNode input, Func<Expression, Expression> resolve, FunctionCatalog functions)
    {
        _scope = input.Scope;
        _isDistinct = query.IsDistinct;
        _resolve = resolve;
        _functions = functions;
        Items = functions.Dialect.Project(
            [.. query.Items.Select(ResolveItem)], input.Scope, input.Selectable, functions);
        foreach (var alias in query.Items.Select(item => item.Alias).OfType<string>())
        {
            _valuesByAlias[alias] = Items.Find(item => item.Name == alias)!.Value;
        }

        Groups = [.. query.GroupBy.Select(ResolveGroup)];
        _groupTexts = [.. Groups.Select(ReserveGroupText)];
        if (query.Having is not null)
        {
            var resolved = resolve(ReplaceAliases(query.Having, isGrouped: true));
            Having = ResolveUnknownColumnsAsAliases(resolved);
        }

        if (functions.Dialect.Rules.HasStandardGroups)
        {
            ExpressionBinder.RejectGroupCalls(Groups, "GROUP BY", functions);
        }

        var hasGroupBy = query.GroupBy.Count > 0 || query.GroupingSets is not null;
        var hasGroupingClause = hasGroupBy || Having is not null || query.Window is not null;
        IsGrouped = hasGroupingClause || AllExpressions.Any(HasAggregate);
        if (query.Window is not null && query.GroupBy.Count == 0 && !AllExpressions.Any(HasAggregate))
        {
            throw new SqlException("WINDOW divides groups by time, and this query has none. Add GROUP BY.");
        }
    }

    /// <summary>The columns of the result.</summary>
    public List<ResultItem> Items { get; }

    /// <summary>The sort expressions that are not result columns.</summary>
    public List<Expression> ExtraSortExpressions { get; } = [];

    public IReadOnlyList<Expression> Groups { get; }

    public Expression? Having { get; }

    public bool IsGrouped { get; private set; }

    /// <summary>All expressions that are evaluated for a row or group.</summary>
    public IEnumerable<Expression> AllExpressions
    {
        get
        {
            Expression[] having = Having is null ? [] : [Having];
            return [.. Items.Select(item => item.Value), .. ExtraSortExpressions, .. having];
        }
    }

    /// <summary>
    /// Resolves an ORDER BY item to a result column by position, name or expression. Any other expression is added as
    /// an extra column.
    /// </summary>
    public SortColumn ResolveOrdering(Ordering ordering)
    {
        var column = ordering.Value switch
        {
            Literal { Value: int position } => ToItemIndex(position, "ORDER BY"),
            ColumnReference { Source: null } reference => Items.FindIndex(item => item.Name == reference.Name),
            _ => -1,
        };
        if (column < 0)
        {
            column = GetOrAddSortColumn(ordering.Value);
        }

        return new SortColumn(column, ordering.IsDescending, ordering.NullsFirst ?? !ordering.IsDescending);
    }

    /// <summary>
    /// Finds the unaggregated columns that are functionally dependent on GROUP BY, because the query groups by the
    /// whole primary key of their table. Such a column has a single value per group.
    /// </summary>
    public List<Expression> FindColumnsDeterminedByKeys()
    {
        var grouped = Groups.OfType<ColumnReference>().Select(_scope.TryFind).ToList();
        var tablesGroupedByKey = _scope.Columns.Where(column => column.IsKey).GroupBy(column => column.Source)
            .Where(key => key.All(grouped.Contains))
            .Select(key => key.Key)
            .ToList();
        return
        [
            .. AllExpressions.SelectMany(FindUnaggregatedColumns)
                .DistinctBy(_scope.GetCanonicalText)
                .Where(IsDetermined),
        ];

        bool IsDetermined(ColumnReference reference) => _scope.TryFind(reference) is { } column
            && (tablesGroupedByKey.Contains(column.Source) || MarksGroupedRow(column))
            && !grouped.Contains(column);

        bool MarksGroupedRow(ScopeColumn column) => WholeRows.IsMarker(column)
            && _scope.Columns.Where(field => field.Source == column.Source && field.Label is not null)
                .All(grouped.Contains);

        IEnumerable<ColumnReference> FindUnaggregatedColumns(Expression expression)
        {
            if (expression is ColumnReference column)
            {
                return [column];
            }

            return _functions.IsAggregate(expression) ? [] : expression.Parts.SelectMany(FindUnaggregatedColumns);
        }
    }

    /// <summary>
    /// The first column with the same value as this one. A view gives a repeated subquery a column of its own.
    /// </summary>
    public int FindFirstEqualColumn(int column)
    {
        var values = Items.Select(item => item.Value).Concat(ExtraSortExpressions);
        var texts = values.Select(SubqueryValue.RestoreTexts).Select(_scope.GetCanonicalText).ToList();
        return texts.IndexOf(texts[column]);
    }

    /// <summary>The names of the results that are keys of the table.</summary>
    public IReadOnlyCollection<string> GetKeyNames(IReadOnlyCollection<string> keys) =>
        [
            .. Items.Where(item => item.Value is ColumnReference column && keys.Contains(column.Name))
                .Select(item => item.Name),
        ];

    private int ToItemIndex(int position, string clause)
    {
        if (position < 1 || position > Items.Count)
        {
            throw SqlError.Of(
                SqlError.InvalidColumnReference, $"{clause} {position} names none of the {Items.Count} columns.");
        }

        return position - 1;
    }

    private int GetOrAddSortColumn(Expression expression)
    {
        var value = _resolve(ReplaceAliases(expression, isGrouped: IsGrouped));
        var text = _scope.GetCanonicalText(value);
        var columnTexts = Items.Select(item => item.Value)
            .Concat(ExtraSortExpressions)
            .Select(_scope.GetCanonicalText)
            .ToList();
        var existing = columnTexts.IndexOf(text);
        if (existing >= 0)
        {
            return existing;
        }

        if (_isDistinct)
        {
            throw SqlError.Of(
                SqlError.InvalidColumnReference,
                $"With SELECT DISTINCT, ORDER BY can only name columns of the result, "
                    + $"and not {ExpressionText.Of(expression)}.");
        }

        var column = Items.Count + ExtraSortExpressions.Count;
        ExtraSortExpressions.Add(value);
        IsGrouped |= HasAggregate(value);
        return column;
    }

    /// <summary>
    /// Returns a grouping expression's canonical text, and reserves memory for two copies: this one and the
    /// aggregation's. The statement's length is no bound, because GROUP BY 1 can stand for a long expression.
    /// </summary>
    private string ReserveGroupText(Expression group)
    {
        var text = _scope.GetCanonicalText(group);
        StatementBudget.Step(2 * Sizes.Of(text));
        return text;
    }

    private bool HasAggregate(Expression expression) => expression.All.Any(_functions.IsAggregate);

    private SelectItem ResolveItem(SelectItem item)
    {
        var value = item.Value is null ? null : _resolve(item.Value);

        // A column of the outer query keeps its name.
        if (item is { Alias: null, Value: ColumnReference column } && value is Computed)
        {
            return item with { Value = value, Alias = column.Name };
        }

        return item with { Value = value };
    }

    private Expression ResolveGroup(Expression group) => group switch
    {
        Literal { Value: int position } => Items[ToItemIndex(position, "GROUP BY")].Value,
        ColumnReference { Source: null } column
            when !_scope.HasColumn(column) && _valuesByAlias.TryGetValue(column.Name, out var value) => value,
        _ => _resolve(group),
    };

    /// <summary>
    /// Unlike PostgreSQL itself, the PostgreSQL dialect accepts an alias in HAVING, if no column of any query has that
    /// name.
    /// </summary>
    private Expression ResolveUnknownColumnsAsAliases(Expression resolved) =>
        resolved.ReplaceColumns(part => part switch
        {
            _ when !_functions.Dialect.Rules.HasStandardGroups || _functions.IsAggregate(part) => part,
            ColumnReference { Source: null } column when !_scope.HasColumn(column) =>
                _valuesByAlias.GetValueOrDefault(column.Name),
            _ => null,
        });

    /// <summary>
    /// Replaces aliases with the expressions that they stand for. Input columns, or grouping columns in a grouped
    /// query, take precedence over aliases. PostgreSQL's dialect has no aliases within expressions.
    /// </summary>
    private Expression ReplaceAliases(Expression expression, bool isGrouped) => expression.ReplaceColumns(part =>
    {
        if (_functions.Dialect.Rules.HasStandardGroups || _functions.IsAggregate(part))
        {
            return part;
        }

        if (part is not ColumnReference column)
        {
            return isGrouped && IsGroupingExpression(part) ? part : null;
        }

        if (column.Source is not null)
        {
            return null;
        }

        var hidesAlias = isGrouped ? IsGroupingExpression(column) : _scope.HasColumn(column);
        return hidesAlias ? null : _valuesByAlias.GetValueOrDefault(column.Name);
    });

    private bool IsGroupingExpression(Expression expression) =>
        _groupTexts.Contains(_scope.GetCanonicalText(expression));
}
