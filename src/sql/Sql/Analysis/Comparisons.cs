using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>Compiles the comparison operators of the ksqlDB dialect.</summary>
internal static class Comparisons
{
    /// <summary>
    /// Columns that hold times in milliseconds. A string that is compared with one of them is parsed as a time.
    /// </summary>
    private static readonly string[] TimeColumns = ["ROWTIME", "WINDOWSTART", "WINDOWEND"];

    /// <exception cref="SqlException">The types cannot be compared.</exception>
    public static Compiled Compile(string sign, Compiled left, Compiled right)
    {
        if (left.Type is null || right.Type is null)
        {
            throw new SqlException(
                $"{left.Type?.ToString() ?? "NULL"} {sign} {right.Type?.ToString() ?? "NULL"} is never true, because NULL has no value to compare. "
                    + "Test for it with IS NULL or IS NOT NULL.");
        }

        var type = FindComparisonType(left.Type, right.Type);
        var isOrdered = type is not (null or ArrayType or MapType or StructType) && type != SqlType.Boolean;
        var isSupported = isOrdered || sign is "=" or "<>" or "IS NOT DISTINCT";
        if (type is null || !isSupported)
        {
            throw new SqlException($"Operator {sign} cannot be used to compare {left.Type} and {right.Type}.");
        }

        var compare = type == SqlType.Double
            ? CreateDoubleComparer(sign, left.Type, right.Type)
            : CreateValueComparer(sign);
        // When a DOUBLE is compared with a DECIMAL, the comparer converts the double to a decimal, so neither operand
        // is cast.
        var hasDecimal = left.Type is DecimalType || right.Type is DecimalType;
        var comparesAsDecimals = type == SqlType.Double && hasDecimal;
        if (!comparesAsDecimals)
        {
            left = left.As(type);
            right = right.As(type);
        }

        if (sign == "IS NOT DISTINCT")
        {
            return new Compiled(SqlType.Boolean, row => (left.Evaluate(row), right.Evaluate(row)) switch
            {
                (null, null) => true,
                ({ } x, { } y) => compare(x, y),
                _ => false,
            });
        }

        // A comparison with null is false, for both = and <>.
        return new Compiled(
            SqlType.Boolean, row => left.Evaluate(row) is { } x && right.Evaluate(row) is { } y && compare(x, y));
    }

    /// <summary>Converts a string literal that is compared with a column such as ROWTIME to milliseconds.</summary>
    /// <exception cref="SqlException">The string is not a valid time.</exception>
    public static Binary ParseTimeLiterals(Binary comparison)
    {
        var left = IsTimeColumn(comparison.Right) ? ParseTimestampLiteral(comparison.Left) : comparison.Left;
        var right = IsTimeColumn(comparison.Left) ? ParseTimestampLiteral(comparison.Right) : comparison.Right;
        return comparison with { Left = left, Right = right };
    }

    private static bool IsTimeColumn(Expression value) =>
        value is ColumnReference column && TimeColumns.Contains(column.Name);

    private static Expression ParseTimestampLiteral(Expression value)
    {
        try
        {
            return value is Literal { Value: string text } ? new Literal(TimeTexts.ParseTimestamp(text)) : value;
        }
        catch (FormatException e)
        {
            throw new SqlException(e.Message, e);
        }
    }

    private static Func<object, object, bool> CreateValueComparer(string comparison) => comparison switch
    {
        "=" or "IS NOT DISTINCT" => Values.AreEqual,
        "<>" => (x, y) => !Values.AreEqual(x, y),
        "<" => (x, y) => Values.Compare(x, y) < 0,
        "<=" => (x, y) => Values.Compare(x, y) <= 0,
        ">" => (x, y) => Values.Compare(x, y) > 0,
        _ => (x, y) => Values.Compare(x, y) >= 0,
    };

    /// <summary>Compares doubles. NaN is not less than, greater than or equal to any value.</summary>
    private static Func<object, object, bool> CreateDoubleComparer(string comparison, SqlType left, SqlType right)
    {
        if (left is DecimalType || right is DecimalType)
        {
            var compare = CreateValueComparer(comparison);
            return (x, y) => compare(ToDecimal(x), ToDecimal(y));
        }

        return comparison switch
        {
            "=" or "IS NOT DISTINCT" => (x, y) => (double)x == (double)y,
            "<>" => (x, y) => (double)x < (double)y || (double)x > (double)y,
            "<" => (x, y) => (double)x < (double)y,
            "<=" => (x, y) => (double)x <= (double)y,
            ">" => (x, y) => (double)x > (double)y,
            _ => (x, y) => (double)x >= (double)y,
        };
    }

    private static object ToDecimal(object value) =>
        value is double number ? Decimals.Of(Math.Clamp(number, double.MinValue, double.MaxValue)) : value;

    /// <summary>The type in which both operands are compared; null if they cannot be compared.</summary>
    private static SqlType? FindComparisonType(SqlType left, SqlType right)
    {
        if (Casts.Common(left, right) is { } common)
        {
            return common;
        }

        if (CanCompareAs(left, right))
        {
            return right;
        }

        return CanCompareAs(right, left) ? left : null;
    }

    private static bool CanCompareAs(SqlType type, SqlType target)
    {
        if (type == SqlType.String)
        {
            return target == SqlType.Timestamp || target == SqlType.Date || target == SqlType.Time;
        }

        return type == SqlType.Date && target == SqlType.Timestamp;
    }
}
