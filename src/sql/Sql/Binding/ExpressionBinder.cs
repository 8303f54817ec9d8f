using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>Resolves the subqueries and outer columns in the expressions of one clause.</summary>
/// <param name="input">The columns of the clause's own query.</param>
/// <param name="clause">The clause's name in errors.</param>
internal sealed class ExpressionBinder(Binder binder, BindingScope scope, Scope input, string clause)
{
    private readonly List<Subquery> _subqueries = [];

    public IReadOnlyList<Subquery> Subqueries => _subqueries;

    private FunctionCatalog Functions => binder.Functions;

    /// <exception cref="SqlException">An expression calls an aggregate or window function.</exception>
    public static void RejectGroupCalls(IEnumerable<Expression> expressions, string clause, FunctionCatalog functions)
    {
        foreach (var call in expressions.SelectMany(expression => expression.All).OfType<Call>())
        {
            if (call.Over is not null)
            {
                throw SqlError.Of(
                    SqlError.WindowingError, $"{clause} cannot hold a window function; compute it in a subquery");
            }

            if (functions.IsAggregate(call))
            {
                throw SqlError.Of(
                    SqlError.GroupingError,
                    $"{clause} cannot hold an aggregate; compute it in a subquery, or filter with HAVING");
            }
        }
    }

    /// <summary>An unknown column stays as it is, and the compiler reports it.</summary>
    public Expression Bind(Expression expression) => expression.ReplaceColumns(part => part switch
    {
        SubQuery query => BindSubquery(query),
        Call call when scope.Outer is { } outer && Functions.IsAggregate(call) => BindAggregate(call, outer),
        ColumnReference column when !input.HasColumn(column) => BindForeignName(column),
        _ => null,
    });

    /// <summary>Splits a condition at its ANDs, checks the parts, and qualifies their columns.</summary>
    public List<Expression> BindConditions(Expression? condition)
    {
        var parts = Names.SplitConjunction(condition).Select(Bind).ToList();
        if (Functions.Dialect.Rules.HasStandardGroups)
        {
            RejectGroupCalls(parts, clause, Functions);
        }

        var compiler = Functions.CreateCompiler(input);
        parts.ForEach(part => compiler.Condition(part));
        return [.. parts.Where(part => part is not Literal { Value: true }).Select(input.QualifyColumns)];
    }

    private SubqueryValue BindSubquery(SubQuery query)
    {
        var outer = new OuterColumns(input, scope.Outer);
        var innerScope = scope.Enter(query) with { Outer = outer };
        var subquery = new Subquery(query, binder.BindQuery(query.Query, innerScope), outer, Functions.Dialect)
        {
            IsJoined = innerScope.IsMaintained,
        };
        _subqueries.Add(subquery);
        Expression[] operand = query.Value is null ? [] : [Bind(query.Value)];
        var columnCount = subquery.Plan.Selectable.Count;
        if (query.Kind != SubQueryKind.Exists && columnCount != 1)
        {
            throw SqlError.Of(
                SqlError.SyntaxError,
                $"A query in the place of a value needs one column, and this has {columnCount}: {query.Text}");
        }

        var text = subquery.IsJoined ? binder.NameJoinedSubquery() : subquery.Text;
        return new SubqueryValue(subquery, text, [.. outer.Arguments, .. operand]);
    }

    /// <summary>An aggregate in a subquery belongs to an outer query if it names only outer columns.</summary>
    /// <returns>Null if the call needs no special treatment.</returns>
    private Expression? BindAggregate(Call call, OuterColumns outer)
    {
        if (call.All.Any(part => part is SubQuery))
        {
            return BindAggregateOfSubquery(call);
        }

        var columns = Names.GetColumnReferences(call);
        if (columns.Count == 0 || columns.Exists(input.HasColumn) || !columns.TrueForAll(outer.HasColumn))
        {
            return null;
        }

        return outer.AddAggregate(call, (lifted, rows) => Aggregation.Of(lifted, rows, Functions, binder.Run).Result);
    }

    /// <summary>The columns that such an aggregate names are known only after its subqueries are bound.</summary>
    private Expression BindAggregateOfSubquery(Call call)
    {
        var bound = call.Replace(part => ReferenceEquals(part, call) ? null : Bind(part));
        if (bound.All.Any(part => part is OuterValue) && Names.GetColumnReferences(bound).Count == 0)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported,
                "an aggregate of outer columns cannot hold a subquery; compute it in the outer query");
        }

        return bound;
    }

    /// <summary>Resolves a name that is no column of the clause's own query.</summary>
    private Expression BindForeignName(ColumnReference column)
    {
        if ((scope.Outer?.Find(column) ?? FindWholeRow(column)) is { } resolved)
        {
            return resolved;
        }

        if (column.Name is "ROWPARTITION" or "ROWOFFSET")
        {
            throw new SqlException($"`{column.Name}` cannot be used in the {clause} of a pull query.");
        }

        return column;
    }

    /// <summary>
    /// In PostgreSQL's dialect, the name of a source stands for its row, as in <c>row_to_json(t)</c>.
    /// </summary>
    private Computed? FindWholeRow(ColumnReference reference)
    {
        if (!Functions.Dialect.Rules.HasStandardNames || reference.Source is not null)
        {
            return null;
        }

        return WholeRows.Find(reference.Name, input);
    }
}
