using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres;

/// <summary>Turns .NET's errors about values into those of PostgreSQL's dialect.</summary>
internal static class PgErrors
{
    /// <summary>
    /// Whether .NET's arithmetic or parsing has refused a value. ksqlDB's dialect makes a null of that, and
    /// PostgreSQL's an error.
    /// </summary>
    public static bool IsValueError(Exception error) =>
        error is ArithmeticException or FormatException or ArgumentException or RegexMatchTimeoutException;

    /// <summary>Translates an error for which <see cref="IsValueError"/> holds.</summary>
    public static SqlException Translate(Exception error) => error switch
    {
        DivideByZeroException => new("division by zero", error) { State = SqlError.DivisionByZero },
        RegexMatchTimeoutException =>
            new("regular expression takes too long to match", error) { State = SqlError.InvalidRegularExpression },
        ArithmeticException =>
            new($"value out of range: {error.Message}", error) { State = SqlError.NumericValueOutOfRange },
        FormatException => new(error.Message, error) { State = SqlError.InvalidTextRepresentation },
        _ => new(error.Message, error) { State = SqlError.InvalidParameterValue },
    };
}
