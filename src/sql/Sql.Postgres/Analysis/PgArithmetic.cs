namespace Milena.Sql.Postgres.Analysis;

/// <summary>Arithmetic in PostgreSQL's dialect. An overflow and a division by zero are errors.</summary>
internal static class PgArithmetic
{
    // Results of PgTypes.RankOf. The integer types rank below numeric, and double precision above real.
    public const int NumericRank = 3;
    private const int RealRank = 4;

    /// <returns>Null if values of the type have no such operation.</returns>
    public static Func<object, object, object?>? Find(string sign, SqlType type) => PgTypes.RankOf(type) switch
    {
        < 0 => null,
        < NumericRank => CreateIntegerOperation(sign[0], type),
        NumericRank => sign switch
        {
            "+" => PgNumbers.Add,
            "-" => PgNumbers.Subtract,
            "*" => PgNumbers.Multiply,
            "/" => PgNumbers.Divide,
            _ => PgNumbers.Remainder,
        },
        _ when sign == "%" => null,
        RealRank => (x, y) => PgCasts.RoundToReal(CalculateDouble(sign[0], (double)x, (double)y)),
        _ => (x, y) => CalculateDouble(sign[0], (double)x, (double)y),
    };

    /// <exception cref="SqlException">Finite numbers gave an infinite result.</exception>
    public static double CheckOverflow(double result, double left, double right = 0)
    {
        if (double.IsInfinity(result) && double.IsFinite(left) && double.IsFinite(right))
        {
            throw SqlError.Of(SqlError.NumericValueOutOfRange, "value out of range: overflow");
        }

        return result;
    }

    private static Func<object, object, object?> CreateIntegerOperation(char sign, SqlType type)
    {
        var isLong = type == SqlType.Bigint;
        var isShort = type == PgTypes.Smallint;
        return (left, right) =>
        {
            try
            {
                var result = CalculateInteger(sign, PgCasts.ToInt64(left), PgCasts.ToInt64(right));
                if (isLong)
                {
                    return result;
                }

                // A smallint has the range of a short, but is boxed as an int.
                int narrowed = checked(isShort ? (short)result : (int)result);
                return narrowed;
            }
            catch (OverflowException)
            {
                throw PgCasts.CreateOutOfRangeError(type);
            }
        };
    }

    private static long CalculateInteger(char sign, long x, long y) => sign switch
    {
        '+' => checked(x + y),
        '-' => checked(x - y),
        '*' => checked(x * y),
        '/' => checked(x / y),
        // long.MinValue % -1 overflows in .NET.
        _ => y == -1 ? 0 : x % y,
    };

    private static double CalculateDouble(char sign, double x, double y)
    {
        if (sign == '/' && y == 0 && !double.IsNaN(x))
        {
            throw new DivideByZeroException();
        }

        var result = sign switch
        {
            '+' => x + y,
            '-' => x - y,
            '*' => x * y,
            _ => x / y,
        };
        return CheckOverflow(result, x, y);
    }
}
