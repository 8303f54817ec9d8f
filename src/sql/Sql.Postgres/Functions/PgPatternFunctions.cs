using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres.Functions;

/// <summary>PostgreSQL's pattern matching operators and functions.</summary>
internal static class PgPatternFunctions
{
    public static void AddTo(PgFunctions functions)
    {
        // ~~ is LIKE and ~ is a regular expression match. A trailing * ignores case, and a leading ! negates.
        var operators = new (string Sign, Func<string, string, bool> Test)[]
        {
            ("~~", PgPatterns.IsLike),
            ("~~*", (text, pattern) => PgPatterns.IsLike(text.ToLowerInvariant(), pattern.ToLowerInvariant())),
            ("~",
                (text, pattern) => PgPatterns.GetRegex(pattern).IsMatch(Allocations.ReserveRegexStack(text, pattern))),
            ("~*",
                (text, pattern) =>
                    PgPatterns.GetRegex(pattern, "i").IsMatch(Allocations.ReserveRegexStack(text, pattern))),
        };
        foreach (var (symbol, isMatch) in operators)
        {
            functions.Add($"{symbol}(text, text) bool", (string text, string pattern) => isMatch(text, pattern));
            functions.Add($"!{symbol}(text, text) bool", (string text, string pattern) => !isMatch(text, pattern));
        }

        functions.Add<string, string>("like_escape(text, text) text", PgPatterns.NormalizeLikeEscapes);
        functions.Add(
            "similar_to_escape(text) text", (string pattern) => PgPatterns.ConvertSimilarToRegex(pattern, @"\"));
        functions.Add<string, string>("similar_to_escape(text, text) text", PgPatterns.ConvertSimilarToRegex);
        functions.Add(
            "regexp_substr(text, text) text", (string text, string pattern) => FindFirstMatch(text, pattern)?.Value);
        functions.Add<string, string>("substring(text, text) text", ExtractFirstGroup);
        functions.Define(
            "regexp_count(text, text) int4", (_, values) => FindMatches(values, flagsIndex: 2, findAll: true).Count());
        foreach (var flags in new[] { "", ", text" })
        {
            functions.Define(
                $"regexp_like(text, text{flags}) bool", (_, values) => FindMatches(values, flagsIndex: 2).Any());
            functions.Define(
                $"regexp_match(text, text{flags}) text[]",
                (_, values) => FindMatches(values, flagsIndex: 2).Select(GetCapturedGroups).FirstOrDefault());
            functions.Define(
                $"regexp_matches(text, text{flags}) setof text[]",
                (_, values) => FindMatches(values, flagsIndex: 2).Select(GetCapturedGroups).ToList<object?>());
            functions.Define($"regexp_replace(text, text, text{flags}) text", (_, values) => ReplaceMatches(values));
            functions.Define($"regexp_split_to_array(text, text{flags}) text[]", (_, values) => SplitAtMatches(values));
            functions.Define(
                $"regexp_split_to_table(text, text{flags}) setof text", (_, values) => SplitAtMatches(values));
        }
    }

    /// <summary>
    /// Matches the pattern (second argument) against the text (first argument). Returns only the first match, unless
    /// <paramref name="findAll"/> or the flag g is set.
    /// </summary>
    private static IEnumerable<Match> FindMatches(object?[] values, int flagsIndex, bool findAll = false)
    {
        var flags = (string?)values.ElementAtOrDefault(flagsIndex) ?? "";
        var text = (string)values[0]!;
        var pattern = (string)values[1]!;
        var regex = PgPatterns.GetRegex(pattern, flags.Replace("g", "", StringComparison.Ordinal));
        var matches = regex.Matches(Allocations.ReserveRegexStack(text, pattern));
        var isGlobal = findAll || flags.Contains('g', StringComparison.Ordinal);
        return Allocations.ReserveMatches(matches).Take(isGlobal ? int.MaxValue : 1);
    }

    private static Match? FindFirstMatch(string text, string pattern)
    {
        var match = PgPatterns.GetRegex(pattern).Match(Allocations.ReserveRegexStack(text, pattern));
        return match.Success ? Allocations.ReserveMatch(match) : null;
    }

    /// <returns>The whole match if the pattern has no groups.</returns>
    private static string? ExtractFirstGroup(string text, string pattern)
    {
        if (FindFirstMatch(text, pattern) is not { } match)
        {
            return null;
        }

        var group = match.Groups.Count == 1 ? match : match.Groups[1];
        return group.Success ? group.Value : null;
    }

    /// <returns>The whole match if the pattern has no groups.</returns>
    private static List<object?> GetCapturedGroups(Match match)
    {
        if (match.Groups.Count == 1)
        {
            return [match.Value];
        }

        return [.. match.Groups.Values.Skip(1).Select(group => group.Success ? group.Value : null)];
    }

    private static string ReplaceMatches(object?[] values)
    {
        var text = (string)values[0]!;
        var replacement = (string)values[2]!;
        var result = new StringBuilder();
        var end = 0;
        foreach (var match in FindMatches(values, flagsIndex: 3))
        {
            result.Append(text, end, match.Index - end);
            for (var i = 0; i < replacement.Length; i++)
            {
                var part = replacement.AsSpan(i, 1);
                if (replacement.AsSpan(i) is ['\\', (>= '1' and <= '9') or '&' or '\\', ..])
                {
                    i++;
                    part = replacement[i] switch
                    {
                        '&' => match.ValueSpan,
                        '\\' => @"\",
                        var digit => match.Groups[digit - '0'].ValueSpan,
                    };
                }

                PgText.CheckLength((long)result.Length + part.Length);
                result.Append(part);
            }

            end = match.Index + match.Length;
        }

        return result.Append(text.AsSpan(end)).ToString();
    }

    /// <summary>
    /// Splits the text at each match. Empty matches are ignored at either end of the text and directly after another
    /// match.
    /// </summary>
    private static List<object?> SplitAtMatches(object?[] values)
    {
        var text = (string)values[0]!;
        var parts = new List<object?>();
        var end = 0;
        foreach (var match in FindMatches(values, flagsIndex: 2, findAll: true))
        {
            var isInsidePart = match.Index > end && match.Index < text.Length;
            if (match.Length > 0 || isInsidePart)
            {
                parts.Add(text[end..match.Index]);
                end = match.Index + match.Length;
            }
        }

        return [.. parts, text[end..]];
    }
}
