using System.Runtime.CompilerServices;

namespace Milena.Schemas.Rules;

/// <summary>Compares values as CEL does: numbers by their numeric value, whatever their types.</summary>
internal static class ValueOrder
{
    public static bool AreEqual(object? left, object? right)
    {
        // Expressions can make values that are nested deeper than any data.
        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        return (left, right) switch
        {
            (null, null) => true,
            (byte[] a, byte[] b) => a.AsSpan().SequenceEqual(b),
            (ValueMap a, ValueMap b) =>
                a.Count == b.Count
                    && a.All(member => b.TryGetValue(member.Key, out var other) && AreEqual(member.Value, other)),
            (IReadOnlyList<object?> a, IReadOnlyList<object?> b) =>
                a.Count == b.Count && a.Zip(b).All(pair => AreEqual(pair.First, pair.Second)),
            _ => IsNumber(left) && IsNumber(right) ? CompareNumbers(left!, right!) == 0 : Equals(left, right),
        };
    }

    /// <returns>Null if the values have no order: they are of different types, or one is NaN.</returns>
    public static int? Compare(object? left, object? right) => (left, right) switch
    {
        (bool a, bool b) => a.CompareTo(b),
        (string a, string b) => string.CompareOrdinal(a, b),
        (byte[] a, byte[] b) => a.AsSpan().SequenceCompareTo(b),
        (DateTimeOffset a, DateTimeOffset b) => a.CompareTo(b),
        (TimeSpan a, TimeSpan b) => a.CompareTo(b),
        _ => IsNumber(left) && IsNumber(right) ? CompareNumbers(left!, right!) : null,
    };

    public static bool IsNumber(object? value) => value is long or ulong or double;

    private static int? CompareNumbers(object left, object right) => (left, right) switch
    {
        (long a, long b) => a.CompareTo(b),
        (ulong a, ulong b) => a.CompareTo(b),
        (long a, ulong b) => ((Int128)a).CompareTo((Int128)b),
        (ulong a, long b) => ((Int128)a).CompareTo((Int128)b),
        (double a, double b) => double.IsNaN(a) || double.IsNaN(b) ? null : a.CompareTo(b),
        // As in CEL, a whole number is rounded to a double before it is compared with one.
        (double, _) or (_, double) => CompareNumbers(Convert.ToDouble(left, null), Convert.ToDouble(right, null)),
        _ => null,
    };
}
