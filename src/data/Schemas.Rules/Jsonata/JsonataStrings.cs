using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Schemas.Rules;

/// <summary>The functions of JSONata on strings. Positions count characters of Unicode.</summary>
internal static class JsonataStrings
{
    private const int MaxPadding = 1_000_000;

    private static readonly object Nothing = JsonataValues.Nothing;

    public static Dictionary<string, JsonataBuiltIn> Functions { get; } = new()
    {
        ["string"] = new(1, 2, static a => JsonataValues.TextOf(a[0], a[1] is true)),
        ["length"] = new(1, 1, static a => a[0] is string text ? CelStrings.LengthOf(text) : null),
        ["uppercase"] = Text(static text => text.ToUpperInvariant()),
        ["lowercase"] = Text(static text => text.ToLowerInvariant()),
        ["trim"] = Text(static text => Regex.Replace(text, @"\s+", " ").Trim()),
        ["base64encode"] = Text(static text => Convert.ToBase64String(Encoding.UTF8.GetBytes(text))),
        ["base64decode"] = Text(static text => Encoding.UTF8.GetString(Convert.FromBase64String(text))),
        ["encodeUrlComponent"] = Text(Uri.EscapeDataString),
        ["decodeUrlComponent"] = Text(Uri.UnescapeDataString),
        ["substring"] = new(2, 3, static a => a[0] is string text && JsonataValues.NumberOf(a[1]) is { } from && (a[2] == Nothing || ValueOrder.IsNumber(a[2])) ? Part(text, from, JsonataValues.NumberOf(a[2])) : null),
        ["substringBefore"] = new(2, 2, static a => a is [string text, string mark] ? text.IndexOf(mark, StringComparison.Ordinal) is >= 0 and var at ? text[..at] : text : null),
        ["substringAfter"] = new(2, 2, static a => a is [string text, string mark] ? text.IndexOf(mark, StringComparison.Ordinal) is >= 0 and var at ? text[(at + mark.Length)..] : text : null),
        ["pad"] = new(2, 3, static a => a[0] is string text && JsonataValues.NumberOf(a[1]) is { } width && Math.Abs(width) <= MaxPadding ? Pad(text, (int)width, a[2] is string { Length: > 0 } with ? with : " ") : null),
        ["contains"] = new(2, 2, static a => a switch
        {
            [string text, string part] => text.Contains(part, StringComparison.Ordinal),
            [string text, Regex pattern] => pattern.IsMatch(text),
            _ => null,
        }),
        ["split"] = new(2, 3, static a =>
        {
            RuleBudget.Spend((a[0] as string)?.Length ?? 0);
            var parts = a switch
            {
                [string text, "", _] => [.. text.EnumerateRunes().Select(rune => rune.ToString())],
                [string text, string between, _] => text.Split(between),
                [string text, Regex pattern, _] => [.. Split(text, pattern)],
                _ => null,
            };
            var most = a[2] == Nothing ? int.MaxValue : JsonataValues.NumberOf(a[2]);
            return parts is null || most is null or < 0 ? null : List(parts.Take((int)Math.Min(most.Value, int.MaxValue)));
        }),
        ["join"] = new(1, 2, static a => JsonataValues.ListOf(a[0]) is var list && list.All(item => item is string) && (a[1] == Nothing || a[1] is string) ? CelStrings.Join(a[1] as string ?? "", list) : null),
        ["match"] = new(2, 3, static a => a is [string text, Regex pattern, _] ? Match(text, pattern, a[2] as long? ?? int.MaxValue) : null),
        ["replace"] = new(3, 4, static a => a[3] != Nothing && a[3] is not >= 0L ? null : a switch
        {
            [string text, string { Length: > 0 } old, string with, _] => Replace(text, new Regex(Regex.Escape(old), RegexOptions.NonBacktracking), _ => with, a[3]),
            [string text, Regex pattern, string with, _] => Replace(text, pattern, match => Expand(match, with), a[3]),
            [string text, Regex pattern, JsonataFunction with, _] =>
                Replace(text, pattern, match => with.Call(Describe(match)) as string ?? throw new JsonataException("The function of '$replace' gives no string."), a[3]),
            _ => null,
        }),
    };

    private static JsonataBuiltIn Text(Func<string, string> apply) => new(1, 1, a => a[0] is string text ? apply(text) : null);

    private static JsonataList List(IEnumerable<string> parts)
    {
        var list = new JsonataList(isFound: false);
        list.AddRange(parts);
        return list;
    }

    /// <param name="from">Negative ones count from the end.</param>
    private static string Part(string text, double from, double? length)
    {
        var characters = text.EnumerateRunes().ToList();
        var start = (int)Math.Clamp(from < 0 ? characters.Count + from : from, 0, characters.Count);
        return string.Concat(characters.Skip(start).Take((int)Math.Clamp(length ?? int.MaxValue, 0, int.MaxValue)));
    }

    private static string Pad(string text, int width, string with)
    {
        RuleBudget.Spend(Math.Abs((long)width));
        var missing = Math.Abs(width) - (int)CelStrings.LengthOf(text);
        var characters = with.EnumerateRunes().ToList();
        var padding = string.Concat(Enumerable.Range(0, Math.Max(0, missing)).Select(i => characters[i % characters.Count]));
        return width < 0 ? padding + text : text + padding;
    }

    /// <summary>Without the groups of the pattern, which .NET puts between the parts.</summary>
    private static IEnumerable<string> Split(string text, Regex pattern)
    {
        var start = 0;
        foreach (var match in pattern.Matches(text).AsEnumerable())
        {
            RuleBudget.CheckTime();
            yield return text[start..match.Index];
            start = match.Index + match.Length;
        }

        yield return text[start..];
    }

    private static JsonataList Match(string text, Regex pattern, long most)
    {
        var found = new JsonataList();
        found.AddRange(pattern.Matches(text).Take((int)Math.Min(most, int.MaxValue)).Select(Describe));
        return found;
    }

    /// <summary>A pattern as a function.</summary>
    public static object? FindFirst(object? value, Regex pattern)
    {
        RuleBudget.CheckTime();
        return value is string text && pattern.Match(text) is { Success: true } match ? Describe(match) : Nothing;
    }

    private static ValueMap Describe(Match match)
    {
        RuleBudget.SpendOnMap();
        Count(match);
        return new ValueMap
        {
            ["match"] = match.Value,
            ["index"] = (long)match.Index,
            ["groups"] = List(match.Groups.Values.Skip(1).Select(group => group.Value)),
        };
    }

    /// <summary>A pattern may match in many places, and look through the whole text for each.</summary>
    private static void Count(Match match)
    {
        RuleBudget.Spend(match.Groups.Count);
        RuleBudget.CheckTime();
    }

    private static string Replace(string text, Regex pattern, MatchEvaluator change, object? most)
    {
        return pattern.IsMatch("") ? throw new JsonataException("The pattern of '$replace' matches the empty string.") : pattern.Replace(text, Change, most is long count ? (int)Math.Min(count, int.MaxValue) : -1);

        string Change(Match match)
        {
            Count(match);
            var with = change(match);
            RuleBudget.SpendOnText(with.Length);
            return with;
        }
    }

    /// <summary><c>$1</c> stands for a group, <c>$0</c> for the whole match, and two dollar signs for one.</summary>
    private static string Expand(Match match, string with)
    {
        var result = new StringBuilder();
        for (var i = 0; i < with.Length; i++)
        {
            if (with[i] != '$' || i + 1 == with.Length || !(with[i + 1] == '$' || char.IsAsciiDigit(with[i + 1])))
            {
                result.Append(with[i]);
                continue;
            }

            i++;
            var part = with[i] == '$' ? "$" : match.Groups[with[i] - '0'].Value;
            RuleBudget.SpendOnText(part.Length);
            result.Append(part);
        }

        return result.ToString();
    }
}
