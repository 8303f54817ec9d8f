using System.Text;
using Milena.Sql.Postgres.Regexes;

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
        functions.Define(
            "regexp_substr(text, text) text",
            (call, values) => FindMatches(call, values, flagsIndex: 2).FirstOrDefault()?.GetValue(0));
        functions.Define("substring(text, text) text", (call, values) => FindGroups(call, values).FirstOrDefault()?[0]);
        functions.Define(
            "regexp_count(text, text) int4",
            (call, values) => FindMatches(call, values, flagsIndex: 2, findAll: true).Count());
        foreach (var flags in new[] { "", ", text" })
        {
            functions.Define($"regexp_like(text, text{flags}) bool", (_, values) => HasMatch(values));
            functions.Define(
                $"regexp_match(text, text{flags}) text[]", (call, values) => FindGroups(call, values).FirstOrDefault());
            functions.Define(
                $"regexp_matches(text, text{flags}) setof text[]",
                (call, values) => FindGroups(call, values).ToList<object?>());
            functions.Define($"regexp_replace(text, text, text{flags}) text", ReplaceMatches);
            functions.Define($"regexp_split_to_array(text, text{flags}) text[]", SplitAtMatches);
            functions.Define($"regexp_split_to_table(text, text{flags}) setof text", SplitAtMatches);
        }
    }

    private static bool HasMatch(object?[] values)
    {
        var pattern = (string)values[1]!;
        var flags = (string?)values.ElementAtOrDefault(2) ?? "";
        var regex = PgPatterns.GetRegex(pattern, flags.Replace("g", "", StringComparison.Ordinal));
        return regex.IsMatch(Allocations.ReserveRegexStack((string)values[0]!, pattern));
    }

    /// <summary>
    /// Matches the pattern (second argument) against the text (first argument). Returns only the first match, unless
    /// <paramref name="findAll"/> or the flag g is set.
    /// </summary>
    private static IEnumerable<PatternMatch> FindMatches(
        PgCall call, object?[] values, int flagsIndex, bool findAll = false)
    {
        var flags = (string?)values.ElementAtOrDefault(flagsIndex) ?? "";
        var modeFlags = flags.Replace("g", "", StringComparison.Ordinal);
        var matches = PgPatterns.FindMatches((string)values[0]!, (string)values[1]!, modeFlags, call.Context);
        var isGlobal = findAll || flags.Contains('g', StringComparison.Ordinal);
        return matches.Take(isGlobal ? int.MaxValue : 1);
    }

    private static IEnumerable<List<object?>> FindGroups(PgCall call, object?[] values) =>
        FindMatches(call, values, flagsIndex: 2).Select(GetCapturedGroups);

    /// <returns>The whole match if the pattern has no groups.</returns>
    private static List<object?> GetCapturedGroups(PatternMatch match)
    {
        if (match.Groups.Length == 1)
        {
            return [match.GetValue(0)];
        }

        return [.. Enumerable.Range(1, match.Groups.Length - 1).Select(match.GetValue)];
    }

    private static string ReplaceMatches(PgCall call, object?[] values)
    {
        var text = (string)values[0]!;
        var replacement = (string)values[2]!;
        var result = new StringBuilder();
        var end = 0;
        foreach (var match in FindMatches(call, values, flagsIndex: 3))
        {
            result.Append(text, end, match.Start - end);
            for (var i = 0; i < replacement.Length; i++)
            {
                var part = replacement.AsSpan(i, 1);
                if (replacement.AsSpan(i) is ['\\', (>= '1' and <= '9') or '&' or '\\', ..])
                {
                    i++;
                    part = replacement[i] switch
                    {
                        '&' => match.GetSpan(0),
                        '\\' => @"\",
                        var digit => match.GetSpan(digit - '0'),
                    };
                }

                PgText.CheckLength((long)result.Length + part.Length);
                result.Append(part);
            }

            end = match.End;
        }

        return result.Append(text.AsSpan(end)).ToString();
    }

    /// <summary>
    /// Splits the text at each match. Empty matches are ignored at either end of the text and directly after another
    /// match.
    /// </summary>
    private static List<object?> SplitAtMatches(PgCall call, object?[] values)
    {
        var text = (string)values[0]!;
        var parts = new List<object?>();
        var end = 0;
        foreach (var match in FindMatches(call, values, flagsIndex: 2, findAll: true))
        {
            var isInsidePart = match.Start > end && match.Start < text.Length;
            if (match.End > match.Start || isInsidePart)
            {
                parts.Add(text[end..match.Start]);
                end = match.End;
            }
        }

        return [.. parts, text[end..]];
    }
}
