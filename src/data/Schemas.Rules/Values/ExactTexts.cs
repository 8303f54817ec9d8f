using System.Runtime.CompilerServices;

namespace Milena.Schemas.Rules;

/// <summary>Remembers how data has values with more digits than .NET's types hold, so that they are written as they were where no rule changes them.</summary>
internal static class ExactTexts
{
    /// <summary>By the object: a value that an expression calculates is another one.</summary>
    private static readonly ConditionalWeakTable<object, string> Known = [];

    public static object Keep(object value, string text)
    {
        Known.Add(value, text);
        return value;
    }

    /// <returns>Null where the value says all.</returns>
    public static string? Find(object value) => Known.TryGetValue(value, out var text) ? text : null;
}
