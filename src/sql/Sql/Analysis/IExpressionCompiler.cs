using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>Compiles expressions against the columns of a scope, using the semantics of one dialect.</summary>
internal interface IExpressionCompiler
{
    /// <exception cref="SqlException">The expression is invalid for these columns.</exception>
    Compiled Compile(Expression expression);

    /// <exception cref="SqlException">The expression is invalid for these columns, or is not a boolean.</exception>
    Compiled Condition(Expression expression);
}
