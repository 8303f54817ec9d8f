using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>Decorrelates a subquery: turns a subquery that depends on the outer row into one side of a join.</summary>
/// <remarks>
/// Conditions in the subquery's WHERE that reference outer columns become join conditions. The inner values that those
/// conditions need are carried through the subquery's grouping, window functions and LIMIT as additional keys, and are
/// appended to its result as hidden columns.
/// </remarks>
internal sealed class Correlation(Scope outer, ViewContext context)
{
    private readonly List<(ScopeColumn Outer, ScopeColumn Placeholder)> _parameters = [];

    public Scope Outer => outer;

    /// <summary>The outer columns that the subquery uses.</summary>
    public IReadOnlyList<Expression> Arguments =>
        _parameters.ConvertAll(parameter => RowSteps.ToReference(parameter.Outer));

    /// <summary>Inner values, and the hidden columns that they become.</summary>
    public List<(Expression Value, ScopeColumn Column)> CarriedColumns { get; } = [];

    /// <summary>The join conditions, over the hidden columns and the placeholders of <see cref="Arguments"/>.</summary>
    private List<Expression> Conditions { get; } = [];

    /// <summary>
    /// Whether inner and outer values are related only by equalities. Each outer row then matches a single combination
    /// of the <see cref="CarriedColumns"/> values, so the subquery can group by those values.
    /// </summary>
    public bool UsesOnlyEqualities { get; private set; } = true;

    /// <summary>
    /// The results for an outer row that no inner row matches, such as 0 for COUNT(*); null if the subquery then has no
    /// row.
    /// </summary>
    public object?[]? DefaultRow { get; set; }

    /// <summary>Turns a condition into a join condition if it references an outer column.</summary>
    public bool TryTakeCondition(Expression condition, Scope inner)
    {
        if (!Names.GetColumnReferences(condition).Exists(column => IsOuterColumn(column, inner)))
        {
            return false;
        }

        if (condition is Binary { Operator: "=" } equality)
        {
            if (TryAddJoinKey(equality.Left, equality.Right, inner)
                || TryAddJoinKey(equality.Right, equality.Left, inner))
            {
                return true;
            }
        }

        // A condition on the outer row alone only decides whether that row matches, so grouping stays possible.
        UsesOnlyEqualities &= UsesOneSide(condition, inner, isOuter: true);
        Conditions.Add(RewriteForJoin(condition, inner));
        return true;
    }

    /// <summary>The conditions of the join.</summary>
    /// <param name="arguments">The expressions over the outer rows that supply <see cref="Arguments"/>.</param>
    public List<Expression> GetJoinConditions(IReadOnlyList<Expression> arguments)
    {
        return Conditions.ConvertAll(condition => condition.ReplaceColumns(ReplacePlaceholder));

        Expression? ReplacePlaceholder(Expression part)
        {
            if (part is not ColumnReference column)
            {
                return null;
            }

            var index = _parameters.FindIndex(parameter => parameter.Placeholder.IsNamedBy(column));
            return index >= 0 ? arguments[index] : null;
        }
    }

    private bool IsOuterColumn(ColumnReference column, Scope inner) =>
        !inner.HasColumn(column) && outer.HasColumn(column);

    private bool UsesOneSide(Expression value, Scope inner, bool isOuter)
    {
        var columns = Names.GetColumnReferences(value);
        return columns.Count > 0 && columns.TrueForAll(column => IsOuterColumn(column, inner) == isOuter);
    }

    private bool TryAddJoinKey(Expression innerValue, Expression outerValue, Scope inner)
    {
        if (!UsesOneSide(innerValue, inner, isOuter: false) || !UsesOneSide(outerValue, inner, isOuter: true))
        {
            return false;
        }

        var compiledInner = context.Functions.CreateCompiler(inner).Compile(innerValue);
        var compiledOuter = context.Functions.CreateCompiler(outer).Compile(outerValue);
        if (context.Functions.Dialect.AsHashKeys(compiledInner, compiledOuter) is not { } hashKeys)
        {
            return false;
        }

        // Group by the inner value after the comparison's cast, because the cast may make different values equal.
        var (innerKey, _) = hashKeys;
        var groupedValue = innerKey.Type == compiledInner.Type ? innerValue : new Cast(innerValue, innerKey.Type!);
        Conditions.Add(new Binary("=", RewriteForJoin(outerValue, inner), AddCarriedColumn(groupedValue, inner)));
        return true;
    }

    /// <summary>Replaces outer columns with placeholders, and inner columns with hidden columns.</summary>
    private Expression RewriteForJoin(Expression value, Scope inner) => value.ReplaceColumns(part => part switch
    {
        ColumnReference column when IsOuterColumn(column, inner) => GetOrAddPlaceholder(outer.TryFind(column)!),
        ColumnReference column => AddCarriedColumn(column, inner),
        _ => null,
    });

    private ColumnReference GetOrAddPlaceholder(ScopeColumn column)
    {
        if (!_parameters.Exists(parameter => parameter.Outer == column))
        {
            _parameters.Add((column, context.NewColumn(column.Type)));
        }

        return RowSteps.ToReference(_parameters.Find(parameter => parameter.Outer == column).Placeholder);
    }

    private ColumnReference AddCarriedColumn(Expression value, Scope inner)
    {
        var type = context.Functions.CreateCompiler(inner).Compile(value).Type ?? SqlType.String;
        CarriedColumns.Add(
            (inner.QualifyColumns(value), context.NewColumn(type) with { Label = ExpressionText.Of(value) }));
        return RowSteps.ToReference(CarriedColumns[^1].Column);
    }
}
