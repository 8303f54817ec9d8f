using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>The result columns of a SELECT, and its GROUP BY, HAVING and ORDER BY expressions, which may refer to these columns.</summary>
internal sealed class Results
{
    private readonly Scope _scope;
    private readonly bool _isDistinct;
    private readonly Func<Expression, Expression> _resolve;
    private readonly FunctionCatalog _functions;
    private readonly Dictionary<string, Expression> _named = [];
    private readonly List<string> _groupTexts;

    /// <param name="resolve">Resolves subqueries and references to the outer query.</param>
    public Results(Query query, Relation input, Func<Expression, Expression> resolve, FunctionCatalog functions)
    {
        _scope = input.Scope;
        _isDistinct = query.IsDistinct;
        _resolve = resolve;
        _functions = functions;
        Items = functions.Dialect.Project([.. query.Items.Select(Resolve)], input.Scope, input.Selectable, functions);
        foreach (var alias in query.Items.Select(item => item.Alias).OfType<string>())
        {
            _named[alias] = Items.Find(item => item.Name == alias)!.Value;
        }

        Groups = [.. query.GroupBy.Select(GroupOf)];
        _groupTexts = [.. Groups.Select(KeptTextOf)];
        Having = query.Having is null ? null : WithUnknownAsAliases(resolve(WithNames(query.Having, isGrouped: true)));
        if (functions.Dialect.Rules.HasStandardGroups)
        {
            RejectGroupCalls(Groups, "GROUP BY", functions);
        }

        IsGrouped = query.GroupBy.Count > 0 || query.GroupingSets is not null || Having is not null || query.Window is not null
            || All.Any(HasAggregate);
        if (query.Window is not null && query.GroupBy.Count == 0 && !All.Any(HasAggregate))
        {
            throw new SqlException("WINDOW divides groups by time, and this query has none. Add GROUP BY.");
        }
    }

    /// <summary>The columns of the result.</summary>
    public List<ResultItem> Items { get; set; }

    /// <summary>The sort expressions that are not result columns.</summary>
    public List<Expression> Extra { get; } = [];

    public IReadOnlyList<Expression> Groups { get; }

    public Expression? Having { get; }

    public bool IsGrouped { get; private set; }

    /// <summary>All expressions that are evaluated for a row or group.</summary>
    public IEnumerable<Expression> All => [.. Items.Select(item => item.Value), .. Extra, .. Having is null ? [] : new[] { Having }];

    /// <exception cref="SqlException">An expression has a function that looks at several rows.</exception>
    public static void RejectGroupCalls(IEnumerable<Expression> expressions, string clause, FunctionCatalog functions)
    {
        if (expressions.SelectMany(expression => expression.All).OfType<Call>()
            .FirstOrDefault(call => call.Over is not null || functions.IsAggregate(call)) is { } wrong)
        {
            throw wrong.Over is null
                ? SqlError.Of(SqlError.GroupingError, $"{clause} cannot hold an aggregate; compute it in a subquery, or filter with HAVING")
                : SqlError.Of(SqlError.WindowingError, $"{clause} cannot hold a window function; compute it in a subquery");
        }
    }

    /// <summary>
    /// Resolves an ORDER BY item to a result column by position, name or expression. Any other expression is added as an extra column.
    /// </summary>
    public SortColumn Sort(Ordering ordering)
    {
        var column = ordering.Value switch
        {
            Literal { Value: int position } => position >= 1 && position <= Items.Count
                ? position - 1
                : throw SqlError.Of(SqlError.InvalidColumnReference, $"ORDER BY {position} names none of the {Items.Count} columns."),
            ColumnReference { Source: null } reference => Items.FindIndex(item => item.Name == reference.Name),
            _ => -1,
        };
        if (column < 0)
        {
            var value = _resolve(WithNames(ordering.Value, isGrouped: IsGrouped));
            var text = _scope.TextOf(value);
            column = Items.Select(item => item.Value).Concat(Extra).Select(_scope.TextOf).ToList().IndexOf(text);
            if (column < 0)
            {
                if (_isDistinct)
                {
                    throw SqlError.Of(
                        SqlError.InvalidColumnReference,
                        $"With SELECT DISTINCT, ORDER BY can only name columns of the result, and not {ExpressionText.Of(ordering.Value)}.");
                }

                column = Items.Count + Extra.Count;
                Extra.Add(value);
                IsGrouped |= HasAggregate(value);
            }
        }

        return new SortColumn(column, ordering.IsDescending, ordering.NullsFirst ?? !ordering.IsDescending);
    }

    /// <summary>
    /// The columns that are used outside of aggregate functions, and whose table is grouped by its whole key. Each has one value in a group.
    /// </summary>
    public List<Expression> DeterminedByKeys()
    {
        var grouped = Groups.OfType<ColumnReference>().Select(_scope.TryFind).ToList();
        var tables = _scope.Columns.Where(column => column.IsKey).GroupBy(column => column.Source)
            .Where(key => key.All(grouped.Contains))
            .Select(key => key.Key)
            .ToList();
        return
        [
            .. All.SelectMany(Unaggregated).DistinctBy(_scope.TextOf)
                .Where(reference => _scope.TryFind(reference) is { } column && tables.Contains(column.Source) && !grouped.Contains(column)),
        ];

        IEnumerable<ColumnReference> Unaggregated(Expression expression) =>
            expression is ColumnReference column ? [column] : _functions.IsAggregate(expression) ? [] : expression.Parts.SelectMany(Unaggregated);
    }

    /// <summary>The names of the results that are keys of the table.</summary>
    public IReadOnlyCollection<string> KeysOf(IReadOnlyCollection<string> keys) =>
        [.. Items.Where(item => item.Value is ColumnReference column && keys.Contains(column.Name)).Select(item => item.Name)];

    /// <summary>A position in GROUP BY can stand for an expression of any length. The aggregation keeps the text too.</summary>
    private string KeptTextOf(Expression group)
    {
        var text = _scope.TextOf(group);
        StatementBudget.Step(2 * Sizes.Of(text));
        return text;
    }

    private bool HasAggregate(Expression expression) => expression.All.Any(_functions.IsAggregate);

    private SelectItem Resolve(SelectItem item)
    {
        var value = item.Value is null ? null : _resolve(item.Value);

        // A column of the outer query keeps its name.
        return item with { Value = value, Alias = item.Alias ?? (item.Value is ColumnReference column && value is Computed ? column.Name : null) };
    }

    private Expression GroupOf(Expression group) => group switch
    {
        Literal { Value: int position } => position >= 1 && position <= Items.Count
            ? Items[position - 1].Value
            : throw SqlError.Of(SqlError.InvalidColumnReference, $"GROUP BY {position} names none of the {Items.Count} columns."),
        ColumnReference { Source: null } column when !_scope.Has(column) && _named.TryGetValue(column.Name, out var value) => value,
        _ => _resolve(group),
    };

    /// <summary>Unlike PostgreSQL, its dialect takes an alias in HAVING, if no column of any query has that name.</summary>
    private Expression WithUnknownAsAliases(Expression resolved) => resolved.ReplaceColumns(part => part switch
    {
        _ when !_functions.Dialect.Rules.HasStandardGroups || _functions.IsAggregate(part) => part,
        ColumnReference { Source: null } column when !_scope.Has(column) => _named.GetValueOrDefault(column.Name),
        _ => null,
    });

    /// <summary>
    /// Replaces aliases with the expressions that they stand for. Input columns, or grouping columns in a grouped query, take
    /// precedence over aliases. PostgreSQL's dialect has no aliases within expressions.
    /// </summary>
    private Expression WithNames(Expression expression, bool isGrouped) => expression.ReplaceColumns(part => part switch
    {
        _ when _functions.Dialect.Rules.HasStandardGroups || _functions.IsAggregate(part) => part,
        _ when isGrouped && part is not ColumnReference && _groupTexts.Contains(_scope.TextOf(part)) => part,
        ColumnReference { Source: null } column when !(isGrouped ? _groupTexts.Contains(_scope.TextOf(column)) : _scope.Has(column)) =>
            _named.GetValueOrDefault(column.Name),
        _ => null,
    });
}
