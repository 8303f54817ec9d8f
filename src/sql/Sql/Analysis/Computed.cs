using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>
/// An expression node with custom compilation logic. The planner substitutes it for an expression that needs special
/// handling.
/// </summary>
/// <param name="Text">Identifies the computation. Equivalent expressions must have the same text.</param>
/// <param name="Compile">Builds the compiled expression from the compiled arguments.</param>
internal record Computed(
    string Text, IReadOnlyList<Expression> Arguments, Func<IReadOnlyList<Compiled>, Compiled> Compile) : Expression
{
    public override IEnumerable<Expression> Parts => Arguments;
}
