using System.Runtime.CompilerServices;

namespace Milena.Schemas.Rules;

/// <summary>
/// Remembers the original text of values with more digits than .NET's types hold, so that they are written back exactly
/// unless a rule changes them.
/// </summary>
internal static class ExactTexts
{
    /// <summary>
    /// Keyed by the identity of the boxed value, so a value that an expression computes has no entry.
    /// </summary>
    private static readonly ConditionalWeakTable<object, string> TextByValue = [];

    public static object Remember(object value, string text)
    {
        TextByValue.Add(value, text);
        return value;
    }

    /// <returns>The original text; null if none was kept.</returns>
    public static string? Find(object value) => TextByValue.TryGetValue(value, out var text) ? text : null;
}
