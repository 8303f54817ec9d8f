namespace Milena.Sql.Analysis;

/// <summary>Compiles the arithmetic operators of the ksqlDB dialect.</summary>
internal static class Arithmetic
{
    /// <param name="sign">The operator: +, -, *, / or %.</param>
    /// <param name="rejectsNull">Whether a null operand throws; otherwise the result is null.</param>
    /// <exception cref="SqlException">The types have no such operation.</exception>
    public static Compiled Compile(string sign, Compiled left, Compiled right, bool rejectsNull = false)
    {
        if (left.Type == SqlType.String && right.Type == SqlType.String && sign == "+")
        {
            return CompileConcatenation(left, right);
        }

        if (left.Type is not { IsNumber: true } || right.Type is not { IsNumber: true })
        {
            var leftType = left.Type?.ToString() ?? "NULL";
            var rightType = right.Type?.ToString() ?? "NULL";
            var alternative = sign == "+" ? " or two strings" : "";
            throw new SqlException(
                $"{leftType} {sign} {rightType} cannot be calculated: {sign} takes two numbers{alternative}. "
                    + "Convert an operand with CAST.");
        }

        var type = InferResultType(sign, left.Type, right.Type);
        var first = ConvertOperand(left, type);
        var second = ConvertOperand(right, type);
        Func<object, object, object?> calculate = type switch
        {
            DecimalType decimalType => (x, y) => Decimals.Calculate(sign, x, y, decimalType),
            _ when type == SqlType.Double => (x, y) => Calculate(sign, (double)x, (double)y),
            _ when type == SqlType.Bigint => (x, y) => Calculate(sign, (long)x, (long)y),
            _ => (x, y) => Calculate(sign, (int)x, (int)y),
        };
        return new Compiled(type, row =>
        {
            if (first.Evaluate(row) is { } x && second.Evaluate(row) is { } y)
            {
                return calculate(x, y);
            }

            if (rejectsNull)
            {
                throw new ArithmeticException($"There is no {sign} with null.");
            }

            return null;
        });
    }

    private static Compiled CompileConcatenation(Compiled left, Compiled right)
    {
        var guard = new CallGuard(Growth.None);
        return new Compiled(SqlType.String, row =>
        {
            if (left.Evaluate(row) is not string first || right.Evaluate(row) is not string second)
            {
                return null;
            }

            guard.ReserveResultBytes(Sizes.Of(first) + Sizes.Of(second));
            return first + second;
        });
    }

    /// <summary>Operands of a decimal operation keep their own precision and scale.</summary>
    private static Compiled ConvertOperand(Compiled operand, SqlType resultType)
    {
        if (resultType is not DecimalType)
        {
            return operand.As(resultType);
        }

        return operand.Type is DecimalType ? operand : operand.As(Casts.AsDecimal(operand.Type!));
    }

    private static SqlType InferResultType(string operation, SqlType left, SqlType right)
    {
        if (left == SqlType.Double || right == SqlType.Double)
        {
            return SqlType.Double;
        }

        if (left is not DecimalType && right is not DecimalType)
        {
            return left == SqlType.Bigint || right == SqlType.Bigint ? SqlType.Bigint : SqlType.Integer;
        }

        var x = Casts.AsDecimal(left);
        var y = Casts.AsDecimal(right);
        var scale = operation switch
        {
            "*" => x.Scale + y.Scale,
            "/" => Math.Max(6, x.Scale + y.Precision + 1),
            _ => Math.Max(x.Scale, y.Scale),
        };
        var digitsBeforePoint = operation switch
        {
            "*" => x.Precision + y.Precision + 1 - scale,
            "/" => x.Precision - x.Scale + y.Scale,
            "%" => Math.Min(x.Precision - x.Scale, y.Precision - y.Scale),
            _ => Math.Max(x.Precision - x.Scale, y.Precision - y.Scale) + 1,
        };
        return new DecimalType(digitsBeforePoint + scale, scale);
    }

    private static T Calculate<T>(string operation, T left, T right)
        where T : System.Numerics.INumber<T> => operation switch
        {
            "+" => left + right,
            "-" => left - right,
            "*" => left * right,
            // Handle -1 separately: the smallest integer has no positive counterpart, so dividing it by -1 throws.
            "/" when right == -T.One => -left,
            "/" => left / right,
            _ when right == -T.One && T.IsInteger(left) => T.Zero,
            _ => left % right,
        };
}
