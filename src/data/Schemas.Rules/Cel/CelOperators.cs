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
        "<" => static (left, right) => Order("<", left, right) < 0,
        "<=" => static (left, right) => Order("<=", left, right) <= 0,
        ">" => static (left, right) => Order(">", left, right) > 0,
        ">=" => static (left, right) => Order(">=", left, right) >= 0,
        "in" => static (item, all) => all switch
        {
            ValueMap map => item is not null && map.ContainsKey(item),
            IReadOnlyList<object?> list => list.Any(entry => ValueOrder.AreEqual(entry, item)),
            _ => throw NoOverload("in", item, all),
        },
        "+" => Checked(sign, Add),
        "-" => Checked(sign, Subtract),
        "*" => Checked(sign, static (left, right) => (left, right) switch
        {
            (long a, long b) => (object)checked(a * b),
            (ulong a, ulong b) => checked(a * b),
            (double a, double b) => a * b,
            _ => throw NoOverload("*", left, right),
        }),
        "/" => Checked(sign, static (left, right) => (left, right) switch
        {
            (long a, long b) => (object)(a / b),
            (ulong a, ulong b) => a / b,
            (double a, double b) => a / b,
            _ => throw NoOverload("/", left, right),
        }),
        _ => Checked(sign, static (left, right) => (left, right) switch
        {
            (long, -1L) => (object)0L,
            (long a, long b) => a % b,
            (ulong a, ulong b) => a % b,
            _ => throw NoOverload("%", left, right),
        }),
    };

    /// <summary><c>&amp;&amp;</c> and <c>||</c>. One decisive operand gives the result, even if the other fails with an error.</summary>
    public static CelNode Decide(CelNode left, CelNode right, bool decisive) => new(scope =>
    {
        var name = decisive ? "||" : "&&";
        CelException? problem = null;
        foreach (var side in (ReadOnlySpan<CelNode>)[left, right])
        {
            try
            {
                if (side.Evaluate(scope) is not bool value)
                {
                    problem ??= new CelException($"'{name}' takes booleans alone.");
                }
                else if (value == decisive)
                {
                    return value;
                }
            }
            catch (CelException e)
            {
                problem ??= e;
            }
        }

        if (problem is not null)
        {
            throw problem;
        }

        return !decisive;
    });

    public static object Not(object? value)
    {
        if (value is not bool known)
        {
            throw NoOverload("!", value);
        }

        return !known;
    }

    public static object Negate(object? value) => value switch
    {
        long number when number != long.MinValue => (object)-number,
        double number => -number,
        long => throw new CelException("A number has no opposite of 64 bits."),
        _ => throw NoOverload("-", value),
    };

    public static object? Select(object? value, string field) =>
        value is not ValueMap map ? throw new CelException($"There is no field '{field}' in a value of the type {CelType.Of(value).Name}.")
        : map.TryGet(field, out var found) ? found
        : throw new CelException($"There is no field '{field}'{(map.Name is null ? "" : $" in '{map.Name}'")}.");

    public static object? Index(object? value, object? index) => value switch
    {
        ValueMap map => index is not null && map.TryGet(index, out var found) ? found : throw new CelException($"The map has no key '{index}'."),
        IReadOnlyList<object?> list when ValueOrder.IsNumber(index) =>
            Convert.ToDouble(index, System.Globalization.CultureInfo.InvariantCulture) is var at
                && at >= 0 && at < list.Count && at == Math.Truncate(at)
                ? list[(int)at]
                : throw new CelException($"The list has {list.Count} items, and none with the index {index}."),
        _ => throw NoOverload("[]", value, index),
    };

    private static int Order(string sign, object? left, object? right) =>
        (left is string a && right is string b ? CelStrings.Compare(a, b) : ValueOrder.Compare(left, right))
        // Every comparison with NaN is false.
        ?? (ValueOrder.IsNumber(left) && ValueOrder.IsNumber(right) ? sign[0] == '<' ? 1 : -1 : throw NoOverload(sign, left, right));

    private static object Add(object? left, object? right)
    {
        if (left is string or byte[] or IReadOnlyList<object?>)
        {
            RuleBudget.SpendOn(left);
            RuleBudget.SpendOn(right);
        }

        return AddAny(left, right);
    }

    private static object AddAny(object? left, object? right) => (left, right) switch
    {
        (long a, long b) => (object)checked(a + b),
        (ulong a, ulong b) => checked(a + b),
        (double a, double b) => a + b,
        (string a, string b) => a + b,
        (byte[] a, byte[] b) => (byte[])[.. a, .. b],
        (DateTimeOffset a, TimeSpan b) => a + b,
        (TimeSpan a, DateTimeOffset b) => b + a,
        (TimeSpan a, TimeSpan b) => CelTimes.InRange(a + b),
        (ValueMap, _) or (_, ValueMap) => throw NoOverload("+", left, right),
        (IReadOnlyList<object?> a, IReadOnlyList<object?> b) => (List<object?>)[.. a, .. b],
        _ => throw NoOverload("+", left, right),
    };

    private static object Subtract(object? left, object? right) => (left, right) switch
    {
        (long a, long b) => (object)checked(a - b),
        (ulong a, ulong b) => checked(a - b),
        (double a, double b) => a - b,
        (DateTimeOffset a, DateTimeOffset b) => CelTimes.InRange(a - b),
        (DateTimeOffset a, TimeSpan b) => a - b,
        (TimeSpan a, TimeSpan b) => CelTimes.InRange(a - b),
        _ => throw NoOverload("-", left, right),
    };

    private static Func<object?, object?, object?> Checked(string sign, Func<object?, object?, object> apply) => (left, right) =>
    {
        try
        {
            return apply(left, right);
        }
        catch (Exception e) when (e is ArithmeticException or ArgumentOutOfRangeException)
        {
            throw new CelException(e is DivideByZeroException ? $"'{sign}' divides by zero." : $"The result of '{sign}' is too large.", e);
        }
    };
}
