using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>A regular expression in Java's syntax, for the names of topics: Connect's configurations have them.</summary>
internal sealed class JavaPattern
{
    /// <summary>Patterns that look back and forth can take for ever.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly Regex _whole;
    private readonly Regex _part;
    private readonly List<string> _names;

    /// <exception cref="ArgumentException">It is no pattern, or has what .NET lacks.</exception>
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

    /// <summary>Whether the pattern describes a text from its beginning to its end.</summary>
    /// <exception cref="DataException">The pattern takes too long.</exception>
    public bool IsMatch(string text) => InTime(text, () => _whole.IsMatch(text));

    /// <summary>Makes a function that replaces the first place that the pattern describes.</summary>
    /// <param name="replacement">With <c>$1</c> and <c>${name}</c> for groups, and a backslash before a <c>$</c> that is one.</param>
    /// <exception cref="ConfigException">The pattern has no such group.</exception>
    public Func<string, string> Replace(string replacement)
    {
        var parts = Parse(replacement);
        return text => InTime(text, () => _part.Replace(text, match => string.Concat(parts.Select(part => part.Text ?? match.Groups[part.Group].Value)), 1));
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

        // As many digits belong to the number as there are groups: $12 is the first group and a 2 where there are fewer than twelve.
        int ReadNumber(string text, ref int at)
        {
            var number = at < text.Length && char.IsAsciiDigit(text[at]) ? text[at] - '0' : throw Wrong("a $ must be followed by the number or {name} of a group, or follow a backslash");
            while (at + 1 < text.Length && char.IsAsciiDigit(text[at + 1]) && (10 * number) + text[at + 1] - '0' < _names.Count)
            {
                number = (10 * number) + text[++at] - '0';
            }

            return number < _names.Count ? number : throw Wrong($"there is no group {number.ToString(CultureInfo.InvariantCulture)}");
        }
    }
}
