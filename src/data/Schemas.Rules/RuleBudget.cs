namespace Milena.Schemas.Rules;

/// <summary>
/// Limits the work and memory of the rule that runs on this thread. Any user with the right to register a schema can
/// write an expression, and even a short one could exhaust a node.
/// </summary>
internal static class RuleBudget
{
    /// <summary>
    /// The budget in units. An evaluation step, an item or 8 characters cost one unit, which allows a few seconds and a
    /// few hundred MB.
    /// </summary>
    public const long MaxUnits = 20_000_000;

    /// <summary>The time limit for regular expressions, whose work cannot be counted in units.</summary>
    private const long MaxMilliseconds = 10_000;

    [ThreadStatic]
    private static long _spentUnits;

    [ThreadStatic]
    private static long _startTickCount;

    /// <summary>Resets the budget. Call it before each rule, and before data is read or written.</summary>
    public static void Begin()
    {
        _spentUnits = 0;
        _startTickCount = Environment.TickCount64;
    }

    /// <exception cref="FormatException">The budget is used up. Expressions cannot catch this exception.</exception>
    public static void Spend(long amount = 1)
    {
        _spentUnits += amount;
        if (_spentUnits > MaxUnits)
        {
            throw new FormatException("The rule takes too long, or makes too much data.");
        }
    }

    /// <summary>Charges for a new map, which takes far more memory than a single value.</summary>
    public static void SpendOnMap() => Spend(20);

    public static void SpendOnText(long characters) => Spend((characters / 8) + 1);

    /// <summary>Charges for a value's length or item count, but not for the contents of its items.</summary>
    public static void SpendOnShallow(object? value)
    {
        switch (value)
        {
            case string text:
                SpendOnText(text.Length);
                break;
            case byte[] bytes:
                SpendOnText(bytes.Length);
                break;
            case ValueMap map:
                Spend(map.Count + 1);
                break;
            default:
                Spend(value is IReadOnlyList<object?> list ? list.Count + 1 : 1);
                break;
        }
    }

    /// <summary>Charges for an operation that traverses a value and, if it is a list, its items.</summary>
    public static void SpendOn(object? value)
    {
        SpendOnShallow(value);
        if (value is IReadOnlyList<object?> list)
        {
            foreach (var item in list)
            {
                SpendOnShallow(item);
            }
        }
    }

    /// <exception cref="FormatException">The rule has run for too long.</exception>
    public static void CheckTime()
    {
        if (Environment.TickCount64 - _startTickCount > MaxMilliseconds)
        {
            throw new FormatException("The patterns of the rule take too long.");
        }
    }
}
