using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres.Regexes;

/// <summary>A match of a regular expression.</summary>
/// <param name="Groups">The whole match, followed by each group; null for a group that has not matched.</param>
internal sealed record PatternMatch(string Text, Range?[] Groups)
{
    public int Start => Groups[0]!.Value.Start.Value;

    public int End => Groups[0]!.Value.End.Value;

    /// <summary>.NET's engine also finds empty matches between the halves of a surrogate pair.</summary>
    public bool SplitsCharacter => Start == End && Start > 0 && char.IsSurrogatePair(Text, Start - 1);

    public static PatternMatch Of(string text, Match match)
    {
        var groups = new Range?[match.Groups.Count];
        for (var number = 0; number < groups.Length; number++)
        {
            var group = match.Groups[number];
            groups[number] = group.Success ? group.Index..(group.Index + group.Length) : null;
        }

        return new PatternMatch(text, groups);
    }

    public string? GetValue(int group) => Groups[group] is { } range ? Text[range] : null;

    /// <returns>Nothing if the group has not matched, or does not exist.</returns>
    public ReadOnlySpan<char> GetSpan(int group) =>
        Groups.ElementAtOrDefault(group) is { } range ? Text.AsSpan(range) : [];
}
