namespace Milena.Schemas.Rules;

/// <summary>
/// The binary operators of JSONata. If an operand is missing, so is the result of arithmetic and of ordering
/// comparisons.
/// </summary>
internal static class JsonataOperators
{
    private const int MaxRange = 1_000_000;

    public static object? Apply(string sign, object? left, object? right)
    {
        var isMissing = left == JsonataValues.Nothing || right == JsonataValues.Nothing;
        switch (sign)
        {
            case "=":
                return JsonataValues.AreEqual(left, right);
            case "!=":
                return !isMissing && !JsonataValues.AreEqual(left, right);
            case "&":
                var leftText = JsonataText.Of(left);
                var rightText = JsonataText.Of(right);
                RuleBudget.SpendOnText((long)leftText.Length + rightText.Length);
                return leftText + rightText;
            case "in":
                return !isMissing && JsonataValues.ListOf(right).Any(item => JsonataValues.AreEqual(left, item));
            case "<" or "<=" or ">" or ">=":
                RequireOperandTypes(
                    sign,
                    left,
                    right,
                    static value => value is string || ValueOrder.IsNumber(value),
                    "numbers or strings");
                return isMissing ? JsonataValues.Nothing : CompareOperands(sign, left, right);
            default:
                RequireOperandTypes(sign, left, right, ValueOrder.IsNumber, "numbers");
                if (isMissing)
                {
                    return JsonataValues.Nothing;
                }

                return sign == ".." ? CreateRange(left, right) : ApplyArithmetic(sign, left, right);
        }
    }

    private static void RequireOperandTypes(
        string sign, object? left, object? right, Func<object?, bool> isValid, string expectedTypes)
    {
        if ((left != JsonataValues.Nothing && !isValid(left)) || (right != JsonataValues.Nothing && !isValid(right)))
        {
            throw new JsonataException($"'{sign}' takes {expectedTypes}.");
        }
    }

    private static bool CompareOperands(string sign, object? left, object? right)
    {
        var order = ValueOrder.Compare(left, right)
            ?? throw new JsonataException($"'{sign}' cannot compare a number with a string.");
        return sign switch
        {
            "<" => order < 0,
            "<=" => order <= 0,
            ">" => order > 0,
            _ => order >= 0,
        };
    }

    private static object ApplyArithmetic(string sign, object? left, object? right)
    {
        // Use exact integer arithmetic while the result fits in a long.
        if (left is long a && right is long b && sign is "+" or "-" or "*")
        {
            var exact = sign switch
            {
                "+" => (Int128)a + b,
                "-" => (Int128)a - b,
                _ => (Int128)a * b,
            };
            if (exact >= long.MinValue && exact <= long.MaxValue)
            {
                return (long)exact;
            }
        }

        var x = JsonataValues.NumberOf(left)!.Value;
        var y = JsonataValues.NumberOf(right)!.Value;
        return JsonataValues.NormalizeNumber(
            sign switch { "+" => x + y, "-" => x - y, "*" => x * y, "/" => x / y, _ => x % y });
    }

    private static JsonataList CreateRange(object? from, object? to)
    {
        if (from is not long first || to is not long last)
        {
            throw new JsonataException("'..' takes whole numbers.");
        }

        if (last >= first && (Int128)last - first >= MaxRange)
        {
            throw new JsonataException($"'..' gives more than {MaxRange} numbers.");
        }

        RuleBudget.Spend(last < first ? 0 : last - first);
        var range = new JsonataList();
        // A 64-bit counter would overflow, and never pass an end of long.MaxValue.
        for (Int128 number = first; number <= last; number++)
        {
            range.Add((long)number);
        }

        return range;
    }
}
