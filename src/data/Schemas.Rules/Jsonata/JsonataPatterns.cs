using System.Text;
using Milena.Patterns;

namespace Milena.Schemas.Rules;

/// <summary>
/// JSONata's regular expressions, and the custom matcher functions that an expression may use instead.
/// </summary>
internal static class JsonataPatterns
{
    private static readonly object Nothing = JsonataValues.Nothing;

    /// <summary>Compiles a regular expression to a function that returns its first match in a string.</summary>
    /// <exception cref="JsonataException">The pattern is invalid.</exception>
    public static JsonataFunction Read(string pattern, string flags)
    {
        try
        {
            var regex =
                new RegularExpression(flags.Length > 0 ? $"(?{flags}){pattern}" : pattern, RegexDialect.JavaScript);
            return new JsonataFunction(
                Takes: 1,
                arguments => arguments is [string text, ..]
                    ? DescribeNextMatch(FindMatches(text, regex).GetEnumerator())
                    : Nothing)
            {
                Pattern = regex,
            };
        }
        catch (FormatException e)
        {
            throw new JsonataException($"The expression is no JSONata: {e.Message}", e);
        }
    }

    /// <param name="matcher">A string to find literally, a regular expression, or a matcher function.</param>
    /// <param name="max">The most matches to find, or <see cref="JsonataValues.Nothing"/>.</param>
    public static IEnumerable<JsonataMatch> Find(string text, object? matcher, object? max)
    {
        var matches = matcher switch
        {
            JsonataFunction { Pattern: { } regex } => FindMatches(text, regex),
            JsonataFunction function => FindMatches(text, function),
            string { Length: > 0 } part => FindMatches(text, part),
            _ => throw new JsonataException("The string to look for is empty or missing."),
        };
        return matches.Take(ParseLimit(max));
    }

    public static int ParseLimit(object? max) => JsonataValues.NumberOf(max) switch
    {
        < 0 => throw new JsonataException("A limit is negative."),
        var number => (int)Math.Min(number ?? int.MaxValue, int.MaxValue),
    };

    /// <summary>The substrings before, between and after the matches.</summary>
    public static IEnumerable<string> Split(string text, object? matcher)
    {
        var start = 0;
        foreach (var match in Find(text, matcher, Nothing))
        {
            yield return text[start..match.Start];
            start = match.End;
        }

        yield return text[start..];
    }

    /// <param name="replacement">A string, or a function of the match.</param>
    public static string Replace(string text, object? matcher, object? replacement, object? max)
    {
        var result = new StringBuilder();
        var start = 0;
        foreach (var match in Find(text, matcher, max))
        {
            var part = replacement switch
            {
                string literal when matcher is string => literal,
                string template => ExpandTemplate(template, match),
                JsonataFunction function => function.Call(match.Describe(withIndex: true, withRange: true)) as string,
                _ => null,
            };
            if (part is null)
            {
                throw new JsonataException("The replacement of '$replace' is no string.");
            }

            RuleBudget.SpendOnText(part.Length);
            result.Append(text.AsSpan(start..match.Start)).Append(part);
            start = match.End;
        }

        return result.Append(text.AsSpan(start)).ToString();
    }

    private static object DescribeNextMatch(IEnumerator<JsonataMatch> matches)
    {
        if (!matches.MoveNext())
        {
            return Nothing;
        }

        var match = matches.Current.Describe(withIndex: false, withRange: true);
        match["next"] = new JsonataFunction(Takes: 0, _ => DescribeNextMatch(matches));
        return match;
    }

    private static IEnumerable<JsonataMatch> FindMatches(string text, RegularExpression regex)
    {
        RuleBudget.CheckTime();
        foreach (var match in regex.Matches(text))
        {
            // Check the budget at each match: a pattern may match many times, and scan the whole string each time.
            RuleBudget.Spend(match.Groups.Count);
            RuleBudget.CheckTime();
            var end = match.Index + match.Length;
            yield return new JsonataMatch(
                match.Value, match.Index, end, [.. match.Groups.Values.Skip(1).Select(group => group.Value)]);
            if (end == text.Length)
            {
                break;
            }

            if (match.Length == 0)
            {
                throw new JsonataException("A pattern matches the empty string, and would do so for ever.");
            }
        }
    }

    private static IEnumerable<JsonataMatch> FindMatches(string text, string part)
    {
        for (var at = text.IndexOf(part, StringComparison.Ordinal); at >= 0; at = text.IndexOf(
            part, at + part.Length, StringComparison.Ordinal))
        {
            RuleBudget.Spend();
            yield return new JsonataMatch(part, at, at + part.Length, []);
        }
    }

    private static IEnumerable<JsonataMatch> FindMatches(string text, JsonataFunction matcher)
    {
        var found = matcher.Apply([text]);
        while (found != Nothing)
        {
            if ((Member(found, "match"), Member(found, "start"), Member(found, "end"))
                is not (string match, long start, long end))
            {
                throw CreateInvalidMatchError();
            }

            var groups = JsonataValues.ListOf(Member(found, "groups"));
            yield return new JsonataMatch(match, checked((int)start), checked((int)end), groups);

            var findNext = Member(found, "next") as JsonataFunction ?? throw CreateInvalidMatchError();
            found = findNext.Apply([]);
        }

        static object? Member(object? value, string name) =>
            value is ValueMap map && map.TryGet(name, out var member) ? member : Nothing;

        static JsonataException CreateInvalidMatchError() =>
            new("A function that stands for a pattern must give an object with match, start, end, groups and next.");
    }

    /// <summary>
    /// Expands a replacement template: <c>$1</c> is a group, <c>$0</c> the whole match, and <c>$$</c> a dollar sign.
    /// </summary>
    private static string ExpandTemplate(string template, JsonataMatch match)
    {
        var result = new StringBuilder();
        for (var i = 0; i < template.Length; i++)
        {
            var startsPlaceholder = template.AsSpan(i) is ['$', '$' or (>= '0' and <= '9'), ..];
            if (!startsPlaceholder)
            {
                result.Append(template[i]);
                continue;
            }

            i++;
            var group = template[i] == '$' ? -1 : template[i] - '0';
            // Further digits belong to the group number as long as such a group exists.
            while (group > 0
                && i + 1 < template.Length
                && char.IsAsciiDigit(template[i + 1])
                && (group * 10) + template[i + 1] - '0' <= match.Groups.Count)
            {
                group = (group * 10) + template[++i] - '0';
            }

            var part = group switch
            {
                < 0 => "$",
                0 => match.Text,
                _ => match.Groups.ElementAtOrDefault(group - 1) as string ?? "",
            };
            RuleBudget.SpendOnText(part.Length);
            result.Append(part);
        }

        return result.ToString();
    }
}

/// <param name="Start">An index in UTF-16 code units, as is <paramref name="End"/>.</param>
internal sealed record JsonataMatch(string Text, int Start, int End, IReadOnlyList<object?> Groups)
{
    /// <summary>
    /// The match as an object. <c>$match</c> reports the position as <c>index</c>; a regular expression that is called
    /// as a function reports <c>start</c> and <c>end</c>.
    /// </summary>
    public ValueMap Describe(bool withIndex, bool withRange)
    {
        RuleBudget.SpendOnMap();
        var match = new ValueMap { ["match"] = Text };
        if (withIndex)
        {
            match["index"] = (long)Start;
        }

        if (withRange)
        {
            match["start"] = (long)Start;
            match["end"] = (long)End;
        }

        match["groups"] = Groups;
        return match;
    }
}
