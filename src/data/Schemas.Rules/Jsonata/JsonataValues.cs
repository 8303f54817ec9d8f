using System.Globalization;
using System.Runtime.CompilerServices;

namespace Milena.Schemas.Rules;

/// <summary>A list that JSONata makes. One that stands for "all values found" is the value itself where it has only one.</summary>
/// <param name="isFound">Whether it stands for what was found, and is no array of the data or of a constructor.</param>
internal sealed class JsonataList(bool isFound = true) : List<object?>
{
    public bool IsFound { get; } = isFound;

    /// <summary>Whether it stays a list with one item.</summary>
    public bool KeepsArray { get; set; }

    public static JsonataList Array(IEnumerable<object?> items) => new JsonataList(isFound: false).Fill(items);

    public static JsonataList Found(IEnumerable<object?> items) => new JsonataList().Fill(items);

    /// <summary>Appends a value; the items of a list one by one.</summary>
    public void AddAll(object? value)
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

    private JsonataList Fill(IEnumerable<object?> items)
    {
        foreach (var item in items)
        {
            RuleBudget.Spend();
            Add(item);
        }

        return this;
    }
}

/// <summary>How JSONata compares values and turns them into each other.</summary>
internal static class JsonataValues
{
    /// <summary>What a path gives that leads nowhere. Null is a value.</summary>
    public static object Nothing { get; } = new();

    /// <summary>JSONata has one kind of numbers: a whole one is the same however it came to be.</summary>
    public static object Simplify(double number) => number == Math.Truncate(number) && Math.Abs(number) < 9007199254740992 ? (object)(long)number
        : double.IsFinite(number) ? number
        : throw new JsonataException("A number is out of range.");

    public static double? NumberOf(object? value) => value is long or ulong or double ? Convert.ToDouble(value, CultureInfo.InvariantCulture) : null;

    public static object Negate(object? value) => value is long number && number != long.MinValue ? (object)-number : Simplify(-NumberOf(value) ?? throw new JsonataException("'-' needs a number."));

    public static IReadOnlyList<object?> ListOf(object? value) => value == Nothing ? [] : value as IReadOnlyList<object?> ?? [value];

    /// <summary>What was found, as one value where it is only one.</summary>
    public static object? Collapse(object? value) => value is JsonataList { IsFound: true, KeepsArray: false } found ? found.Count switch { 0 => Nothing, 1 => found[0], _ => found } : value;

    /// <summary>Items that are equal keep their order. The comparison may throw: .NET's own sorting would catch that, which takes up the stack where expressions sort within sorting.</summary>
    public static List<T> Sort<T>(IReadOnlyList<T> items, Func<T, T, int> compare)
    {
        if (items.Count < 2)
        {
            return [.. items];
        }

        var (left, right) = (Sort([.. items.Take(items.Count / 2)], compare), Sort([.. items.Skip(items.Count / 2)], compare));
        var sorted = new List<T>(items.Count);
        for (var (i, j) = (0, 0); i < left.Count || j < right.Count;)
        {
            sorted.Add(j == right.Count || (i < left.Count && compare(left[i], right[j]) <= 0) ? left[i++] : right[j++]);
        }

        return sorted;
    }

    public static bool IsTrue(object? value)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        return value switch
        {
            bool known => known,
            string text => text.Length > 0,
            long or ulong or double => NumberOf(value) != 0,
            ValueMap map => map.Count > 0,
            IReadOnlyList<object?> list => list.Any(IsTrue),
            _ => false,
        };
    }

    public static bool AreEqual(object? left, object? right) => left != Nothing && right != Nothing && ValueOrder.AreEqual(left, right);

    /// <summary>A copy that can be changed without the original.</summary>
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
