using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>A placeholder that the planner substitutes for an expression that it computes in a special way.</summary>
/// <param name="Text">Equal for equivalent expressions.</param>
/// <param name="Compile">Receives the compiled arguments.</param>
internal sealed record Computed(
    string Text, IReadOnlyList<Expression> Arguments, Func<IReadOnlyList<Compiled>, Compiled> Compile) : Expression
{
    public override IEnumerable<Expression> Parts => Arguments;
}
