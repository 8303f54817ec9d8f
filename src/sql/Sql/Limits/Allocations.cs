using System.Buffers;
using System.Text.RegularExpressions;

namespace Milena.Sql.Limits;

/// <summary>
/// Reserves memory for the running function call, for operations whose allocations depend on the content of a text
/// rather than on its length.
/// </summary>
internal static class Allocations
{
    // Estimated bytes for one part of a split text, one regex match, one regex group, one parsed JSON or array item,
    // and the backtracking state of one regex group at one character.
    private const int PartBytes = 80;
    private const int MatchBytes = 400;
    private const int GroupBytes = 200;
    private const int ItemBytes = 320;
    private const int BacktrackBytes = 128;

    /// <summary>Texts up to this length are not scanned for an estimate.</summary>
    private const int ShortLength = 1000;

    private static readonly SearchValues<char> ItemStarts = SearchValues.Create(",:[{");
    private static readonly SearchValues<string> RepeatedGroups = SearchValues.Create(
        [")*", ")+", "){"], StringComparison.Ordinal);

    public static string[] ReserveAndSplit(string text, string separator)
    {
        if (text.Length > ShortLength && separator.Length > 0)
        {
            ReserveParts(text.AsSpan().Count(separator));
        }

        return text.Split(separator);
    }

    public static IEnumerable<string> ReserveAndSplitCharacters(string text)
    {
        ReserveParts(text.Length);
        return text.EnumerateRunes().Select(character => character.ToString());
    }

    /// <summary>Reserves memory for a list of <paramref name="count"/> small values.</summary>
    public static void ReserveParts(long count) => CallGuard.Reserve(PartBytes * count);

    /// <summary>Reserves memory for parsing JSON or an array literal, and for converting each of its items.</summary>
    public static void ReserveItems(string text)
    {
        if (text.Length > ShortLength)
        {
            CallGuard.ReserveWorstCase((long)ItemBytes * text.AsSpan().CountAny(ItemStarts));
        }
    }

    /// <summary>Estimates the memory for a JSON document, and for the values that are read from it.</summary>
    public static long EstimateJsonParsingBytes(ReadOnlySpan<byte> json)
    {
        long separators = json.CountAny(",:"u8);
        long containers = json.CountAny("[{"u8);
        return (4L * json.Length) + (PartBytes * separators) + (ItemBytes * containers);
    }

    /// <summary>Reserves memory for writing a value as text or JSON.</summary>
    public static void ReserveEncoding(object? value, SqlType? type) =>
        CallGuard.Reserve(RowEncoding.EstimateBytes(value, type));

    /// <summary>Reserves the stack of a regular expression, which grows with each repetition of a group.</summary>
    /// <returns>The text.</returns>
    public static string ReserveRegexStack(string text, string pattern)
    {
        if (text.Length > ShortLength && pattern.AsSpan().ContainsAny(RepeatedGroups))
        {
            CallGuard.ReserveWorstCase((long)BacktrackBytes * text.Length * pattern.AsSpan().Count('('));
        }

        return text;
    }

    /// <summary>
    /// Enumerates matches lazily and reserves memory for each. LINQ is avoided, because it would read the collection's
    /// count, which finds all matches before any memory is reserved.
    /// </summary>
    public static IEnumerable<Match> ReserveMatches(IEnumerable<Match> matches)
    {
        foreach (var match in matches)
        {
            yield return ReserveMatch(match);
        }
    }

    /// <summary>Reserves memory for a match and for the texts of its groups, which may overlap.</summary>
    public static Match ReserveMatch(Match match)
    {
        var bytes = (long)MatchBytes;
        for (var i = 0; i < match.Groups.Count; i++)
        {
            bytes += GroupBytes + (2L * match.Groups[i].Length);
        }

        CallGuard.ReserveWorstCase(bytes);
        return match;
    }
}
