using System.Text.RegularExpressions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>A compiled expression: its type, and a function that evaluates it.</summary>
/// <param name="Type">The result type; null for an untyped NULL.</param>
/// <param name="Evaluate">Computes the result from a row that holds the values of the scope's columns.</param>
internal sealed record Compiled(SqlType? Type, Func<object?[], object?> Evaluate)
{
    /// <summary>
    /// Whether the value is the same for all rows, so that it can be evaluated without a row. Always false in the
    /// ksqlDB dialect.
    /// </summary>
    public bool IsConstant { get; init; }

    /// <summary>
    /// Compiles an untyped expression as the given type; null if the expression is already typed. In the PostgreSQL
    /// dialect, string literals, NULL and parameters are untyped and take their type from the context.
    /// </summary>
    public Func<SqlType, Compiled>? Typed { get; init; }

    /// <summary>The original expression, used to name its columns in error reports; null if it is not needed.</summary>
    public Expression? Source { get; init; }

    public bool IsUntyped => Typed is not null;

    /// <summary>Casts the expression to another type.</summary>
    /// <param name="isExact">Whether numbers that the type cannot hold are refused.</param>
    /// <exception cref="SqlException">There is no cast between the types.</exception>
    public Compiled As(SqlType type, bool isExact = false)
    {
        if (Typed is not null)
        {
            return Typed(type);
        }

        if (Type is null || Type == type)
        {
            return this with { Type = type };
        }

        var cast = Casts.Find(Type, type, isExact)
            ?? throw new SqlException($"There is no cast from {Type} to {type}.");
        cast = CallGuard.GuardConversion(Type, cast);
        return new Compiled(type, row => Evaluate(row) is { } value ? cast(value) : null);
    }

    /// <summary>Wraps the expression so that memory stays reserved for the largest value it has produced.</summary>
    public Compiled WithMemoryReservation()
    {
        var guard = new CallGuard(Growth.None);
        return this with { Evaluate = row => guard.ReserveResult(Evaluate(row)) };
    }

    /// <summary>
    /// Makes the expression return null if its evaluation fails, so that the enclosing expression can still be
    /// evaluated.
    /// </summary>
    /// <param name="source">The expression; null if it is not known.</param>
    public Compiled OrNull(Expression? source = null) => this with { Evaluate = row => EvaluateOrNull(row, source) };

    /// <summary>Evaluates the expression. If that fails, it notes the failure for the row and returns null.</summary>
    public object? EvaluateOrNull(object?[] row, Expression? source)
    {
        try
        {
            return Evaluate(row);
        }
        catch (Exception e)
            when (e is ArithmeticException or FormatException or ArgumentException or InvalidCastException
                or RegexMatchTimeoutException)
        {
            RowProblems.ReportFailure(e, row, source);
            return null;
        }
    }
}
