using System.Globalization;
using System.Runtime.CompilerServices;

namespace Milena.Schemas.Rules;

/// <summary>
/// An array, or a sequence: JSONata's list of the values that an expression matched. A sequence of one value equals
/// that value.
/// </summary>
/// <param name="isFound">True for a sequence; false for an array from the data or from an array constructor.</param>
internal sealed class JsonataList(bool isFound = true) : List<object?>
{
    public bool IsSequence { get; } = isFound;

    /// <summary>Whether a sequence stays a list even if it has only one item.</summary>
    public bool KeepsArray { get; set; }

    public static JsonataList Array(IEnumerable<object?> items) =>
        new JsonataList(isFound: false).AddItemsWithinBudget(items);

    public static JsonataList Sequence(IEnumerable<object?> items) => new JsonataList().AddItemsWithinBudget(items);

    /// <summary>Appends a value. A list is flattened by one level, and a missing value is skipped.</summary>
    public void AddFlattened(object? value)
    {
        if (value is IReadOnlyList<object?> list)
        {
            RuleBudget.Spend(list.Count);
            AddRange(list);
        }
        else if (value != JsonataValues.Nothing)
        {
            Add(value);
        }
    }

    private JsonataList AddItemsWithinBudget(IEnumerable<object?> items)
    {
        foreach (var item in items)
        {
            RuleBudget.Spend();
            Add(item);
        }

        return this;
    }
}

/// <summary>JSONata's rules for comparing and converting values.</summary>
internal static class JsonataValues
{
    /// <summary>
    /// JSONata's "undefined": the result of a path that matches nothing. It differs from null, which is a value.
    /// </summary>
    public static object Nothing { get; } = new();

    /// <summary>
    /// Converts an integral double to a long. JSONata has only one number type, so equal numbers must have the same
    /// representation.
    /// </summary>
    public static object NormalizeNumber(double number)
    {
        if (!double.IsFinite(number))
        {
            throw new JsonataException("A number is out of range.");
        }

        // From 2^53 on, a double no longer holds every integer.
        if (double.IsInteger(number) && Math.Abs(number) < 9007199254740992)
        {
            return (long)number;
        }

        return number;
    }

    public static double? NumberOf(object? value) =>
        value is long or ulong or double ? Convert.ToDouble(value, CultureInfo.InvariantCulture) : null;

    public static object Negate(object? value)
    {
        if (value is long integer && integer != long.MinValue)
        {
            return -integer;
        }

        var number = NumberOf(value) ?? throw new JsonataException("'-' needs a number.");
        return NormalizeNumber(-number);
    }

    public static IReadOnlyList<object?> ListOf(object? value) =>
        value == Nothing ? [] : value as IReadOnlyList<object?> ?? [value];

    /// <summary>Reduces an empty sequence to Nothing, and a sequence of one value to that value.</summary>
    public static object? Collapse(object? value)
    {
        if (value is JsonataList { IsSequence: true, KeepsArray: false } found)
        {
            return found.Count switch { 0 => Nothing, 1 => found[0], _ => found };
        }

        return value;
    }

    /// <summary>
    /// A stable merge sort. .NET's sort is not used because it catches and rethrows exceptions from the comparison.
    /// If an expression nests sorts inside comparisons, those rethrows exhaust the stack.
    /// </summary>
    public static List<T> Sort<T>(IReadOnlyList<T> items, Func<T, T, int> compare)
    {
        if (items.Count < 2)
        {
            return [.. items];
        }

        var left = Sort([.. items.Take(items.Count / 2)], compare);
        var right = Sort([.. items.Skip(items.Count / 2)], compare);
        var sorted = new List<T>(items.Count);
        var i = 0;
        var j = 0;
        while (i < left.Count || j < right.Count)
        {
            var takesLeft = j == right.Count || (i < left.Count && compare(left[i], right[j]) <= 0);
            if (takesLeft)
            {
                sorted.Add(left[i++]);
            }
            else
            {
                sorted.Add(right[j++]);
            }
        }

        return sorted;
    }

    public static bool IsTrue(object? value)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        return value switch
        {
            bool flag => flag,
            string text => text.Length > 0,
            long or ulong or double => NumberOf(value) != 0,
            ValueMap map => map.Count > 0,
            IReadOnlyList<object?> list => list.Any(IsTrue),
            _ => false,
        };
    }

    public static bool AreEqual(object? left, object? right) =>
        left != Nothing && right != Nothing && ValueOrder.AreEqual(left, right);

    /// <summary>A deep copy, which can be changed without affecting the original.</summary>
    public static object? Copy(object? value)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        if (value is ValueMap map)
        {
            RuleBudget.SpendOnMap();
            var copy = new ValueMap();
            foreach (var (key, member) in map)
            {
                copy[key] = Copy(member);
            }

            return copy;
        }

        return value is IReadOnlyList<object?> list ? list.Select(Copy).ToList() : value;
    }
}
