using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>Decorrelates a subquery: turns a subquery that depends on the outer row into one side of a join.</summary>
/// <remarks>
/// Conditions in the subquery's WHERE that reference outer columns become join conditions. The inner values that those
/// conditions need are carried through the subquery's grouping, window functions and LIMIT as additional keys, and are
/// appended to its result as hidden columns.
/// </remarks>
internal sealed class Correlation(ViewContext context)
{
    /// <summary>The join conditions, over the hidden columns and the outer values.</summary>
    private readonly List<Expression> _conditions = [];

    public bool HasConditions => _conditions.Count > 0;

    /// <summary>Inner values, and the hidden columns that they become.</summary>
    public List<(Expression Value, ScopeColumn Column)> CarriedColumns { get; } = [];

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

    /// <summary>Refuses the outer values that no correlation has taken, because the steps have no outer row.</summary>
    public static void RejectOuterValues(IEnumerable<Expression> expressions)
    {
        if (expressions.SelectMany(expression => expression.All).OfType<OuterValue>().FirstOrDefault() is { } value)
        {
            throw ViewContext.CreateUnsupportedError(
                "a subquery that names the outer row elsewhere than in its own WHERE, or in a UNION",
                $"Write it as a join. (It names {value.Name}.)");
        }
    }

    /// <summary>Turns a condition into a join condition if it references an outer column, and no subquery.</summary>
    public bool TryTakeCondition(Expression condition, Scope inner)
    {
        if (!NamesOuterRow(condition) || condition.All.Any(part => part is SubqueryValue))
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
        UsesOnlyEqualities &= !NamesInnerRow(condition);
        _conditions.Add(
            condition.ReplaceColumns(part => part is ColumnReference ? AddCarriedColumn(part, inner) : null));
        return true;
    }

    /// <summary>The conditions of the join.</summary>
    /// <param name="arguments">The expressions over the outer rows that supply the outer values.</param>
    public List<Expression> GetJoinConditions(IReadOnlyList<Expression> arguments) =>
        _conditions.ConvertAll(
            condition => condition.Replace(part => part is OuterValue value ? arguments[value.Index] : null));

    private static bool NamesOuterRow(Expression value) => value.All.Any(part => part is OuterValue);

    private static bool NamesInnerRow(Expression value) => Names.GetColumnReferences(value).Count > 0;

    private bool TryAddJoinKey(Expression innerValue, Expression outerValue, Scope inner)
    {
        var isInnerOnly = NamesInnerRow(innerValue) && !NamesOuterRow(innerValue);
        if (!isInnerOnly || NamesInnerRow(outerValue))
        {
            return false;
        }

        var compiler = context.Functions.CreateCompiler(inner);
        var compiledInner = compiler.Compile(innerValue);
        if (context.Functions.Dialect.AsHashKeys(compiledInner, compiler.Compile(outerValue)) is not { } hashKeys)
        {
            return false;
        }

        // Group by the inner value after the comparison's cast, because the cast may make different values equal.
        var (innerKey, _) = hashKeys;
        var castValue = innerKey.Type == compiledInner.Type ? innerValue : new Cast(innerValue, innerKey.Type!);
        var groupedValue = ConvertToKey(castValue, innerKey.Type!);
        _conditions.Add(new Binary("=", outerValue, AddCarriedColumn(groupedValue, inner)));
        return true;
    }

    /// <summary>Makes equal values identical, such as 1.0 and 1 in jsonb, so that they form one group.</summary>
    private Expression ConvertToKey(Expression value, SqlType type)
    {
        if (context.Functions.Dialect.FindKeyConversion(type) is not { } toKey)
        {
            return value;
        }

        return new Computed(
            "key",
            [value],
            arguments => new Compiled(type, row => arguments[0].Evaluate(row) is { } found ? toKey(found) : null));
    }

    private ColumnReference AddCarriedColumn(Expression value, Scope inner)
    {
        var type = context.Functions.CreateCompiler(inner).Compile(value).Type ?? SqlType.String;
        var column = context.NewColumn(type) with { Label = PlanText.Of(value, inner) };
        CarriedColumns.Add((value, column));
        return column.ToReference();
    }
}
