using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>A regular expression in Java's syntax, for the names of topics: Connect's configurations have them.</summary>
internal sealed class JavaPattern
{
    /// <summary>The timeout of a match, because a pattern that backtracks can take forever.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly Regex _whole;
    private readonly Regex _part;
    private readonly List<string> _names;

    /// <exception cref="ArgumentException">The pattern is invalid, or uses a feature that .NET lacks.</exception>
    public JavaPattern(string pattern)
    {
        var translation = new JavaPatternTranslation(pattern);
        _names = translation.GroupNames;
        _part = new Regex(translation.Result, RegexOptions.CultureInvariant, Patience);
        _whole = new Regex($@"\A(?:{translation.Result})\z", RegexOptions.CultureInvariant, Patience);
    }

    /// <summary>For <see cref="ConfigKey.FindProblem"/>.</summary>
    public static string? FindProblem(object pattern)
    {
        try
        {
            _ = new JavaPattern((string)pattern);
            return null;
        }
        catch (ArgumentException e)
        {
            return $"Invalid regex: {e.Message}";
        }
    }

    /// <summary>Whether the pattern matches the whole string.</summary>
    /// <exception cref="DataException">The pattern takes too long.</exception>
    public bool IsMatch(string text) => InTime(text, () => _whole.IsMatch(text));

    /// <summary>Creates a function that replaces the first match.</summary>
    /// <param name="replacement">With <c>$1</c> and <c>${name}</c> for groups, and a backslash before a literal <c>$</c>.</param>
    /// <exception cref="ConfigException">The pattern has no such group.</exception>
    public Func<string, string> Replace(string replacement)
    {
        var parts = Parse(replacement);
        return text =>
            InTime(text, () => _part.Replace(text, match => string.Concat(parts.Select(part => part.Text ?? match.Groups[part.Group].Value)), 1));
    }

    private static T InTime<T>(string text, Func<T> match)
    {
        try
        {
            return match();
        }
        catch (RegexMatchTimeoutException e)
        {
            throw new DataException($"The pattern {e.Pattern} takes too long for '{text}'.", e);
        }
    }

    private List<(string? Text, int Group)> Parse(string replacement)
    {
        var parts = new List<(string?, int)>();
        for (var i = 0; i < replacement.Length; i++)
        {
            if (replacement[i] == '\\')
            {
                parts.Add((++i < replacement.Length ? replacement[i].ToString() : throw Wrong("it ends with a backslash"), 0));
            }
            else if (replacement[i] != '$')
            {
                parts.Add((replacement[i].ToString(), 0));
            }
            else if (++i < replacement.Length && replacement[i] == '{')
            {
                var end = replacement.IndexOf('}', i);
                var name = end < 0 ? throw Wrong("a group's name has no end") : replacement[(i + 1)..end];
                var group = _names.IndexOf(name) is var index and >= 0 ? index : throw Wrong($"there is no group {{{name}}}");
                parts.Add((null, group));
                i = end;
            }
            else
            {
                parts.Add((null, ReadNumber(replacement, ref i)));
            }
        }

        return parts;

        ConfigException Wrong(string reason) => new("replacement", replacement, reason);

        // Read digits for as long as they name a group: with fewer than twelve groups, $12 is the first group followed by a 2.
        int ReadNumber(string text, ref int at)
        {
            var number = at < text.Length && char.IsAsciiDigit(text[at])
                ? text[at] - '0'
                : throw Wrong("a $ must be followed by the number or {name} of a group, or follow a backslash");
            while (at + 1 < text.Length && char.IsAsciiDigit(text[at + 1]) && (10 * number) + text[at + 1] - '0' < _names.Count)
            {
                number = (10 * number) + text[++at] - '0';
            }

            return number < _names.Count ? number : throw Wrong($"there is no group {number.ToString(CultureInfo.InvariantCulture)}");
        }
    }
}
