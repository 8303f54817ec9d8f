using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>Turns a subquery that depends on the outer row into one side of a join.</summary>
/// <remarks>
/// The conditions of its WHERE that name outer columns become the join's. The inner values that they need are carried through the subquery's
/// grouping, windows and LIMIT as further keys, and become hidden columns behind its results.
/// </remarks>
internal sealed class Correlation(Scope outer, ViewContext context)
{
    private readonly List<(ScopeColumn Outer, ScopeColumn Name)> _parameters = [];

    public Scope Outer => outer;

    /// <summary>The outer columns that the subquery uses.</summary>
    public IReadOnlyList<Expression> Arguments => _parameters.ConvertAll(parameter => RowSteps.NameOf(parameter.Outer));

    /// <summary>Inner values, and the hidden columns that they become.</summary>
    public List<(Expression Value, ScopeColumn Column)> Carried { get; } = [];

    /// <summary>Over those hidden columns, and placeholders of <see cref="Arguments"/>.</summary>
    private List<Expression> Conditions { get; } = [];

    /// <summary>Whether each outer row meets one value of <see cref="Carried"/>, so that the subquery may group by them.</summary>
    public bool IsByEquality { get; private set; } = true;

    /// <summary>The results for an outer row that no inner row matches, as of COUNT(*); null if the subquery then has no row.</summary>
    public object?[]? Default { get; set; }

    /// <summary>Takes a condition over if it names an outer column.</summary>
    public bool TryTake(Expression condition, Scope inner)
    {
        bool IsOuter(ColumnReference column) => !inner.Has(column) && outer.Has(column);
        if (!Names.ColumnsOf(condition).Exists(IsOuter))
        {
            return false;
        }

        Expression OnHidden(Expression value) => value.ReplaceColumns(part =>
            part is not ColumnReference column ? null : IsOuter(column) ? ParameterOf(outer.TryFind(column)!) : Carry(column, inner));
        bool IsOf(Expression value, bool isOuter) =>
            Names.ColumnsOf(value) is { Count: > 0 } all && all.TrueForAll(column => IsOuter(column) == isOuter);
        var compiler = context.Functions.CreateCompiler(inner);
        (Expression, Expression)[] sides = condition is Binary { Operator: "=" } equal ? [(equal.Left, equal.Right), (equal.Right, equal.Left)] : [];
        foreach (var (own, other) in sides)
        {
            // The inner value is grouped as the comparison sees it: a cast may make different values equal.
            if (IsOf(own, isOuter: false) && IsOf(other, isOuter: true)
                && compiler.Compile(own) is var value
                && context.Functions.Dialect.AsHashKeys(value, context.Functions.CreateCompiler(outer).Compile(other)) is var (key, _))
            {
                Conditions.Add(new Binary("=", OnHidden(other), Carry(key.Type == value.Type ? own : new Cast(own, key.Type!), inner)));
                return true;
            }
        }

        // A condition on the outer row alone only decides whether that row meets its value.
        IsByEquality &= IsOf(condition, isOuter: true);
        Conditions.Add(OnHidden(condition));
        return true;
    }

    /// <summary>The conditions of the join.</summary>
    /// <param name="arguments">What the outer rows have for <see cref="Arguments"/>.</param>
    public List<Expression> On(IReadOnlyList<Expression> arguments) => Conditions.ConvertAll(condition => condition.ReplaceColumns(part =>
        part is ColumnReference column && _parameters.FindIndex(parameter => parameter.Name.IsNamedBy(column)) is >= 0 and var index
            ? arguments[index]
            : null));

    private ColumnReference ParameterOf(ScopeColumn column)
    {
        if (!_parameters.Exists(parameter => parameter.Outer == column))
        {
            _parameters.Add((column, context.NewColumn(column.Type)));
        }

        return RowSteps.NameOf(_parameters.Find(parameter => parameter.Outer == column).Name);
    }

    private ColumnReference Carry(Expression value, Scope inner)
    {
        var type = context.Functions.CreateCompiler(inner).Compile(value).Type ?? SqlType.String;
        Carried.Add((inner.Qualified(value), context.NewColumn(type) with { Label = ExpressionText.Of(value) }));
        return RowSteps.NameOf(Carried[^1].Column);
    }
}
