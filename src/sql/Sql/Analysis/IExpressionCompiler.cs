using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>Compiles expressions over the columns of one scope, with the meanings of one dialect.</summary>
internal interface IExpressionCompiler
{
    /// <exception cref="SqlException">The expression is invalid for these columns.</exception>
    Compiled Compile(Expression expression);

    /// <exception cref="SqlException">The expression is invalid for these columns, or is not a boolean.</exception>
    Compiled Condition(Expression expression);
}
