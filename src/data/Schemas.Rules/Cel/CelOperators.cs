namespace Milena.Schemas.Rules;

/// <summary>The operators of CEL. Numbers of different types can be compared, but not mixed in arithmetic.</summary>
internal static class CelOperators
{
    public static CelException NoOverload(string function, params object?[] arguments) =>
        new($"'{function}' takes no {string.Join(" and ", arguments.Select(argument => CelType.Of(argument).Name))}.");

    public static Func<object?, object?, object?> Find(string sign) => sign switch
    {
        "==" => static (left, right) => ValueOrder.AreEqual(left, right),
        "!=" => static (left, right) => !ValueOrder.AreEqual(left, right),
        "<" => static (left, right) => CompareOperands("<", left, right) < 0,
        "<=" => static (left, right) => CompareOperands("<=", left, right) <= 0,
        ">" => static (left, right) => CompareOperands(">", left, right) > 0,
        ">=" => static (left, right) => CompareOperands(">=", left, right) >= 0,
        "in" => static (item, collection) => collection switch
        {
            ValueMap map => item is not null && map.ContainsKey(item),
            IReadOnlyList<object?> list => list.Any(entry => ValueOrder.AreEqual(entry, item)),
            _ => throw NoOverload("in", item, collection),
        },
        "+" => WrapArithmeticErrors(sign, ChargeAndAddOperands),
        "-" => WrapArithmeticErrors(sign, SubtractOperands),
        "*" => WrapArithmeticErrors(sign, static (left, right) => (left, right) switch
        {
            (long a, long b) => (object)checked(a * b),
            (ulong a, ulong b) => checked(a * b),
            (double a, double b) => a * b,
            _ => throw NoOverload("*", left, right),
        }),
        "/" => WrapArithmeticErrors(sign, static (left, right) => (left, right) switch
        {
            (long a, long b) => (object)(a / b),
            (ulong a, ulong b) => a / b,
            (double a, double b) => a / b,
            _ => throw NoOverload("/", left, right),
        }),
        _ => WrapArithmeticErrors(sign, static (left, right) => (left, right) switch
        {
            // The remainder is always 0, but .NET throws for long.MinValue % -1.
            (long, -1L) => (object)0L,
            (long a, long b) => a % b,
            (ulong a, ulong b) => a % b,
            _ => throw NoOverload("%", left, right),
        }),
    };

    /// <summary>
    /// <c>&amp;&amp;</c> and <c>||</c>. One decisive operand gives the result, even if the other fails with an error.
    /// </summary>
    /// <param name="decisive">The operand value that short-circuits: false for AND, true for OR.</param>
    public static CelNode CreateLogicalOperator(CelNode left, CelNode right, bool decisive) => new(scope =>
    {
        var name = decisive ? "||" : "&&";
        CelException? firstError = null;
        foreach (var side in (ReadOnlySpan<CelNode>)[left, right])
        {
            try
            {
                if (side.Evaluate(scope) is not bool value)
                {
                    firstError ??= new CelException($"'{name}' takes booleans alone.");
                }
                else if (value == decisive)
                {
                    return value;
                }
            }
            catch (CelException e)
            {
                firstError ??= e;
            }
        }

        if (firstError is not null)
        {
            throw firstError;
        }

        return !decisive;
    });

    public static object Not(object? value)
    {
        if (value is not bool operand)
        {
            throw NoOverload("!", value);
        }

        return !operand;
    }

    public static object Negate(object? value) => value switch
    {
        long number when number != long.MinValue => (object)-number,
        double number => -number,
        long => throw new CelException("A number has no opposite of 64 bits."),
        _ => throw NoOverload("-", value),
    };

    public static object? Select(object? value, string field)
    {
        if (value is not ValueMap map)
        {
            throw new CelException($"There is no field '{field}' in a value of the type {CelType.Of(value).Name}.");
        }

        if (!map.TryGet(field, out var found))
        {
            var location = map.Name is null ? "" : $" in '{map.Name}'";
            throw new CelException($"There is no field '{field}'{location}.");
        }

        return found;
    }

    public static object? Index(object? value, object? index) => value switch
    {
        ValueMap map => GetMapValue(map, index),
        IReadOnlyList<object?> list when ValueOrder.IsNumber(index) => GetListItem(list, index),
        _ => throw NoOverload("[]", value, index),
    };

    private static object? GetMapValue(ValueMap map, object? key)
    {
        if (key is null || !map.TryGet(key, out var value))
        {
            throw new CelException($"The map has no key '{key}'.");
        }

        return value;
    }

    private static object? GetListItem(IReadOnlyList<object?> list, object? index)
    {
        var position = Convert.ToDouble(index, System.Globalization.CultureInfo.InvariantCulture);
        if (!double.IsInteger(position) || position < 0 || position >= list.Count)
        {
            throw new CelException($"The list has {list.Count} items, and none with the index {index}.");
        }

        return list[(int)position];
    }

    private static int CompareOperands(string sign, object? left, object? right)
    {
        if (left is string leftText && right is string rightText)
        {
            return CelStrings.Compare(leftText, rightText);
        }

        if (ValueOrder.Compare(left, right) is { } order)
        {
            return order;
        }

        if (!ValueOrder.IsNumber(left) || !ValueOrder.IsNumber(right))
        {
            throw NoOverload(sign, left, right);
        }

        // One operand is NaN. Every comparison with NaN is false, so return the order that fails this one.
        return sign[0] == '<' ? 1 : -1;
    }

    private static object ChargeAndAddOperands(object? left, object? right)
    {
        if (left is string or byte[] or IReadOnlyList<object?>)
        {
            RuleBudget.SpendOn(left);
            RuleBudget.SpendOn(right);
        }

        return AddOperands(left, right);
    }

    private static object AddOperands(object? left, object? right) => (left, right) switch
    {
        (long a, long b) => (object)checked(a + b),
        (ulong a, ulong b) => checked(a + b),
        (double a, double b) => a + b,
        (string a, string b) => a + b,
        (byte[] a, byte[] b) => (byte[])[.. a, .. b],
        (DateTimeOffset a, TimeSpan b) => a + b,
        (TimeSpan a, DateTimeOffset b) => b + a,
        (TimeSpan a, TimeSpan b) => CelTimes.RequireInRange(a + b),
        (ValueMap, _) or (_, ValueMap) => throw NoOverload("+", left, right),
        (IReadOnlyList<object?> a, IReadOnlyList<object?> b) => (List<object?>)[.. a, .. b],
        _ => throw NoOverload("+", left, right),
    };

    private static object SubtractOperands(object? left, object? right) => (left, right) switch
    {
        (long a, long b) => (object)checked(a - b),
        (ulong a, ulong b) => checked(a - b),
        (double a, double b) => a - b,
        (DateTimeOffset a, DateTimeOffset b) => CelTimes.RequireInRange(a - b),
        (DateTimeOffset a, TimeSpan b) => a - b,
        (TimeSpan a, TimeSpan b) => CelTimes.RequireInRange(a - b),
        _ => throw NoOverload("-", left, right),
    };

    private static Func<object?, object?, object?> WrapArithmeticErrors(
        string sign, Func<object?, object?, object> apply) => (left, right) =>
    {
        try
        {
            return apply(left, right);
        }
        catch (Exception e) when (e is ArithmeticException or ArgumentOutOfRangeException)
        {
            throw new CelException(
                e is DivideByZeroException ? $"'{sign}' divides by zero." : $"The result of '{sign}' is too large.", e);
        }
    };
}
