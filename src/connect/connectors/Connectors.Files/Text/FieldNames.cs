namespace Milena.Connectors.Files;

/// <summary>Compares the names of columns and fields, ignoring letter case, spaces and punctuation.</summary>
internal static class FieldNames
{
    private const int MaxListedNames = 10;

    /// <summary>
    /// Only the letters and digits, in lower case: the same for <c>Unit Price</c>, <c>unitPrice</c> and
    /// <c>unit_price</c>.
    /// </summary>
    public static string Simplify(string name) => string.Concat(name.Where(char.IsLetterOrDigit)).ToLowerInvariant();

    public static bool AreAlike(string one, string other) =>
        Simplify(one) is { Length: > 0 } simple && simple == Simplify(other);

    /// <summary>Lists the first few names, in quotes.</summary>
    public static string List(IReadOnlyCollection<string> names)
    {
        var list = string.Join(", ", names.Take(MaxListedNames).Select(name => $"'{name}'"));
        return names.Count > MaxListedNames ? $"{list}, …" : list;
    }
}
