using Milena.Patterns;

namespace Milena.Sql.Functions;

/// <summary>Functions with Java regular expressions. If a match takes too long, the result is null.</summary>
internal static class PatternFunctions
{
    /// <summary>The length is limited because patterns may come from records.</summary>
    private const int MaxLength = 10_000;

    private static readonly Cache<RegularExpression> CompiledPatterns = new(CompilePattern);

    public static void AddTo(FunctionCatalog catalog)
    {
        catalog.Define(
            "REGEXP_REPLACE", "Replaces all that matches a regular expression. $1 stands for the first group.")
            .AddOverload(
                "text STRING, pattern STRING, new STRING -> STRING",
                arguments => ReplaceMatches(
                    ReserveSearchMemory(arguments[0], arguments[1]), GetPattern(arguments[1]), (string)arguments[2]!));
        catalog.Define(
            "REGEXP_EXTRACT", "The first part of a text that matches a regular expression, or a group of it.")
            .AddOverload(
                "pattern STRING, text STRING -> STRING", arguments => ExtractMatches(arguments, 0).FirstOrDefault())
            .AddOverload(
                "pattern STRING, text STRING, group INTEGER -> STRING",
                arguments =>
                    HasGroup(arguments) ? ExtractMatches(arguments, (int)arguments[2]!).FirstOrDefault() : null);
        catalog.Define("REGEXP_EXTRACT_ALL", "All parts of a text that match a regular expression, or a group of each.")
            .AddOverload(
                "pattern STRING, text STRING -> ARRAY<STRING>", arguments => ExtractMatches(arguments, 0).ToList())
            .AddOverload(
                "pattern STRING, text STRING, group INTEGER -> ARRAY<STRING>",
                arguments => HasGroup(arguments) ? ExtractMatches(arguments, (int)arguments[2]!).ToList() : null);
        catalog.Define("REGEXP_SPLIT_TO_ARRAY", "Splits a text wherever a regular expression matches.")
            .AddOverload(
                "text STRING, pattern STRING -> ARRAY<STRING>",
                arguments => SplitAtMatches(ReserveSearchMemory(arguments[0], arguments[1]), GetPattern(arguments[1])));
    }

    private static RegularExpression CompilePattern(string pattern)
    {
        if (pattern.Length > MaxLength)
        {
            throw new FormatException(
                $"A regular expression has at most {MaxLength} characters, and this one {pattern.Length}.");
        }

        return new RegularExpression(pattern, RegexDialect.Java);
    }

    private static RegularExpression GetPattern(object? pattern) => CompiledPatterns.Get((string)pattern!);

    private static string ReserveSearchMemory(object? text, object? pattern) =>
        Allocations.ReserveRegexStack((string)text!, (string)pattern!);

    private static string ReplaceMatches(string text, RegularExpression pattern, string replacement)
    {
        var insertedLength = 0L;
        var groupReferenceCount = replacement.AsSpan().Count('$');
        return pattern.Replace(text, match =>
        {
            // A group in a lookahead can be longer than its match.
            var longestGroup = groupReferenceCount == 0 ? 0L : match.Groups.Values.Max(group => group.Length);
            CallGuard.ReserveText(insertedLength + replacement.Length + (groupReferenceCount * longestGroup));
            var part = pattern.Expand(replacement, Allocations.ReserveMatch(match));
            insertedLength += part.Length;
            if (insertedLength > TextFunctions.MaxLength)
            {
                throw new ArgumentException(
                    $"A regular expression puts in at most {TextFunctions.MaxLength} characters.");
            }

            return part;
        });
    }

    private static bool HasGroup(object?[] arguments)
    {
        var group = (int)arguments[2]!;
        return group >= 0 && group <= GetPattern(arguments[0]).Groups;
    }

    private static IEnumerable<object?> ExtractMatches(object?[] arguments, int group)
    {
        var pattern = GetPattern(arguments[0]);
        var text = ReserveSearchMemory(arguments[1], arguments[0]);
        var matches = Allocations.ReserveMatches(pattern.Matches(text));
        return matches.Select(match => match.Groups[group] is { Success: true } found ? (object?)found.Value : null);
    }

    /// <summary>
    /// Follows Java's rule for patterns that match the empty string: there are no empty parts at either end.
    /// </summary>
    private static List<object?> SplitAtMatches(string text, RegularExpression pattern)
    {
        var parts = new List<object?>();
        var start = 0;
        foreach (var match in Allocations.ReserveMatches(pattern.Matches(text)))
        {
            var isInsideText = match.Index > 0 && match.Index < text.Length;
            if (match.Length > 0 || isInsideText)
            {
                parts.Add(text[start..match.Index]);
                start = match.Index + match.Length;
            }
        }

        parts.Add(text[start..]);
        if (pattern.Matches("").Any() && text.Length > 0)
        {
            while (parts.Count > 0 && parts[^1] is "")
            {
                parts.RemoveAt(parts.Count - 1);
            }
        }

        return parts;
    }
}
