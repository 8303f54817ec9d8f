namespace Milena.Operations.Lists;

/// <summary>Groups long lists by the words that their names begin with.</summary>
public static class Prefixes
{
    /// <summary>The characters that separate the words of a name.</summary>
    private const string Separators = ".-_:/ ";

    /// <summary>
    /// The next longer prefix of a name, with its separator: <c>shop.eu.</c> for <c>shop.eu.orders</c> within
    /// <c>shop.</c>.
    /// </summary>
    /// <param name="within">The currently expanded prefix. Ignored if the name does not begin with it.</param>
    /// <returns>Null if only one word is left.</returns>
    public static string? Of(string name, string? within = null)
    {
        var start = Has(name, within) ? within?.Length ?? 0 : 0;
        var leadingSeparators = name.AsSpan(start).IndexOfAnyExcept(Separators);
        if (leadingSeparators < 0)
        {
            return null;
        }

        var wordStart = start + leadingSeparators;
        var wordLength = name.AsSpan(wordStart).IndexOfAny(Separators);
        return wordLength < 0 ? null : name[..(wordStart + wordLength + 1)];
    }

    /// <param name="prefix">Null for any.</param>
    public static bool Has(string name, string? prefix) => name.StartsWith(prefix ?? "", StringComparison.Ordinal);

    /// <summary>
    /// Extends <paramref name="within"/> word by word to the longest prefix that all names share.
    /// </summary>
    public static string? Shared(IReadOnlyCollection<string> names, string? within)
    {
        while (true)
        {
            var nextPrefixes = names.Select(name => Of(name, within)).Distinct().ToList();
            if (nextPrefixes is not [{ } longer] || longer.Length <= (within?.Length ?? 0))
            {
                return within;
            }

            within = longer;
        }
    }
}
