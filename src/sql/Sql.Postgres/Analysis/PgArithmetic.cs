namespace Milena.Sql.Postgres.Analysis;

/// <summary>Arithmetic in PostgreSQL's dialect. An overflow and a division by zero are errors.</summary>
internal static class PgArithmetic
{
    /// <returns>Null if values of the type have no such operation.</returns>
    public static Func<object, object, object?>? Find(string sign, SqlType type) => PgTypes.RankOf(type) switch
    {
        < 0 => null,
        < 3 => OfIntegers(sign[0], type),
        3 => sign switch
        {
            "+" => PgNumbers.Add,
            "-" => PgNumbers.Subtract,
            "*" => PgNumbers.Multiply,
            "/" => PgNumbers.Divide,
            _ => PgNumbers.Remainder,
        },
        _ when sign == "%" => null,
        4 => (x, y) => PgCasts.Real(Calculate(sign[0], (double)x, (double)y)),
        _ => (x, y) => Calculate(sign[0], (double)x, (double)y),
    };

    /// <exception cref="SqlException">Finite numbers gave an infinite result.</exception>
    public static double Checked(double result, double left, double right = 0)
    {
        if (double.IsInfinity(result) && double.IsFinite(left) && double.IsFinite(right))
        {
            throw SqlError.Of(SqlError.NumericValueOutOfRange, "value out of range: overflow");
        }

        return result;
    }

    private static Func<object, object, object?> OfIntegers(char sign, SqlType type)
    {
        var isLong = type == SqlType.Bigint;
        var isShort = type == PgTypes.Smallint;
        return (left, right) =>
        {
            try
            {
                var x = PgCasts.Long(left);
                var y = PgCasts.Long(right);
                var result = checked(sign switch { '+' => x + y, '-' => x - y, '*' => x * y, '/' => x / y, _ => y == -1 ? 0 : x % y });
                return isLong ? result : (object)checked(isShort ? (short)result : (int)result);
            }
            catch (OverflowException)
            {
                throw PgCasts.OutOfRange(type);
            }
        };
    }

    private static double Calculate(char sign, double x, double y) => sign == '/' && y == 0 && !double.IsNaN(x)
        ? throw new DivideByZeroException()
        : Checked(sign switch { '+' => x + y, '-' => x - y, '*' => x * y, _ => x / y }, x, y);
}
