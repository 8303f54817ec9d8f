namespace Milena.Schemas.Rules;

/// <summary>What the rule that runs on this thread may still do. Users that may register a schema write expressions: short ones can ask for more than a node has.</summary>
internal static class RuleBudget
{
    /// <summary>Steps, items, and 8 characters each: up to some seconds, and some hundred MB.</summary>
    private const long Most = 20_000_000;

    /// <summary>For patterns, whose work cannot be counted.</summary>
    private const long MostMilliseconds = 10_000;

    [ThreadStatic]
    private static long _spent;

    [ThreadStatic]
    private static long _since;

    /// <summary>Call it before each rule, and before data is read or written.</summary>
    public static void Begin() => (_spent, _since) = (0, Environment.TickCount64);

    /// <exception cref="FormatException">It is too much. Expressions do not catch this one.</exception>
    public static void Spend(long amount = 1)
    {
        _spent += amount;
        if (_spent > Most)
        {
            throw new FormatException("The rule takes too long, or makes too much data.");
        }
    }

    /// <summary>An object takes far more memory than a value in it.</summary>
    public static void SpendOnMap() => Spend(20);

    public static void SpendOnText(long characters) => Spend((characters / 8) + 1);

    public static void SpendOnOne(object? value)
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

    /// <summary>For what walks through a value, and the items in it.</summary>
    public static void SpendOn(object? value)
    {
        SpendOnOne(value);
        if (value is IReadOnlyList<object?> list)
        {
            foreach (var item in list)
            {
                SpendOnOne(item);
            }
        }
    }

    /// <exception cref="FormatException">The rule has run for too long.</exception>
    public static void CheckTime()
    {
        if (Environment.TickCount64 - _since > MostMilliseconds)
        {
            throw new FormatException("The patterns of the rule take too long.");
        }
    }
}
