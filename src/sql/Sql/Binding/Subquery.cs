using Milena.Sql.Analysis;
using Milena.Sql.Dialects;
using Milena.Sql.Parsing;

namespace Milena.Sql.Binding;

/// <summary>The value of a subquery in an expression.</summary>
/// <param name="Arguments">What the subquery reads from the outer row, followed by the left operand of IN.</param>
internal sealed record SubqueryValue(Subquery Subquery, string Text, IReadOnlyList<Expression> Arguments)
    : Computed(Text, Arguments, Subquery.Compile)
{
    /// <summary>Gives the subqueries in an expression their written text, so that equal ones compare equal.</summary>
    public static Expression RestoreTexts(Expression expression) => expression.Replace(
        part => part is SubqueryValue value
            ? value with { Text = value.Subquery.Text, Arguments = [.. value.Arguments.Select(RestoreTexts)] }
            : null);
}

/// <summary>A query in an expression.</summary>
internal sealed class Subquery(SubQuery syntax, LogicalNode plan, OuterColumns outer, IDialect dialect)
{
    public SubQueryKind Kind => syntax.Kind;

    public string Text => $"{Kind} ({syntax.Text})";

    public LogicalNode Plan => plan;

    public OuterColumns Outer => outer;

    /// <summary>Whether a view gets the value from a join. Otherwise the subquery runs for each outer row.</summary>
    public bool IsJoined { get; init; }

    /// <summary>
    /// Gives the result for an outer row, from the compiled arguments and that row. The planner sets it when it has
    /// chosen the subquery's steps, so the expressions that the binder has compiled stay usable.
    /// </summary>
    public Func<Compiled[], object?[], SubqueryResult> Execute { get; set; } =
        (_, _) => throw new InvalidOperationException("The subquery has not been planned.");

    /// <exception cref="SqlException">IN cannot compare its operand with the subquery's column.</exception>
    public Compiled Compile(IReadOnlyList<Compiled> parts)
    {
        var argumentCount = Kind == SubQueryKind.In ? parts.Count - 1 : parts.Count;
        Compiled[] arguments = [.. parts.Take(argumentCount)];
        return Kind switch
        {
            SubQueryKind.Exists => new Compiled(SqlType.Boolean, row => Execute(arguments, row).Values.Count > 0),
            SubQueryKind.Value => new Compiled(
                plan.Selectable[0].Type, row => Execute(arguments, row).Values is [var single] ? single : null),
            SubQueryKind.Array => new Compiled(
                new ArrayType(plan.Selectable[0].Type), row => Execute(arguments, row).Values),
            _ => CompileIn(arguments, parts[^1]),
        };
    }

    private Compiled CompileIn(Compiled[] arguments, Compiled value)
    {
        var type = plan.Selectable[0].Type;
        var unified = dialect.Unify(value, new Compiled(type, row => row[0]), "IN")?.Values
            ?? throw new SqlException($"IN cannot compare {value.Type} with the {type} that the query gives.");
        var operand = unified[0];
        var item = unified[1];
        if (dialect.Rules.HasThreeValuedLogic)
        {
            return new Compiled(SqlType.Boolean, row => Execute(arguments, row).Contains(operand.Evaluate(row), item));
        }

        return new Compiled(
            SqlType.Boolean,
            row => operand.Evaluate(row) is { } wanted && Execute(arguments, row).Contains(wanted, item) == true);
    }
}
