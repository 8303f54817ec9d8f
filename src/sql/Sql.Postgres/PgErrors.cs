using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres;

/// <summary>Translates .NET exceptions caused by invalid values into PostgreSQL errors.</summary>
internal static class PgErrors
{
    /// <summary>
    /// Whether the exception means that arithmetic or parsing rejected a value. The ksqlDB dialect returns null in that
    /// case, while the PostgreSQL dialect raises an error.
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
