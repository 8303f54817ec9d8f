using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>What a plan puts in the place of an expression that it computes in a way of its own.</summary>
/// <param name="Text">The same for those that mean the same.</param>
/// <param name="Compile">Gets the arguments, ready to be asked.</param>
internal sealed record Computed(string Text, IReadOnlyList<Expression> Arguments, Func<IReadOnlyList<Compiled>, Compiled> Compile) : Expression
{
    public override IEnumerable<Expression> Parts => Arguments;
}
