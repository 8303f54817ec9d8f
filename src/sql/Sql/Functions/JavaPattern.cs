using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Sql.Functions;

/// <summary>A regular expression in Java's syntax. A match that takes too long throws an exception.</summary>
internal sealed class JavaPattern
{
    // The length is limited because patterns may come from records, and each nested group uses stack space.
    private const int MaxLength = 10_000;

    private readonly Regex _regex;
    private readonly IReadOnlyList<string> _groups;

    /// <exception cref="FormatException">The pattern is invalid or too long.</exception>
    /// <exception cref="ArgumentException">The pattern is invalid.</exception>
    public JavaPattern(string pattern)
    {
        var (text, groups) = pattern.Length <= MaxLength
            ? JavaPatternReader.Read(pattern)
            : throw new FormatException($"A regular expression has at most {MaxLength} characters, and this one {pattern.Length}.");
        _regex = new Regex(text, RegexOptions.CultureInvariant, TimeSpan.FromSeconds(1));
        _groups = groups;
    }

    /// <summary>The number of groups, not counting the whole match.</summary>
    public int Groups => _groups.Count - 1;

    public IEnumerable<Match> Matches(string text) => _regex.Matches(text);

    /// <summary>Replaces every match.</summary>
    /// <param name="with">The replacement. $1 and ${name} refer to groups, and a backslash escapes the next character.</param>
    /// <param name="maxLength">The maximum total length of the replacements.</param>
    /// <exception cref="ArgumentException">There is no such group, or the result is too long.</exception>
    public string Replace(string text, string with, int maxLength)
    {
        var length = 0L;
        return _regex.Replace(text, match =>
        {
            var part = with.AsSpan().ContainsAny('\\', '$') ? Expand(with, match) : with;
            length += part.Length;
            return length <= maxLength ? part : throw new ArgumentException($"A regular expression puts in at most {maxLength} characters.");
        });
    }

    private string Expand(string with, Match match)
    {
        var result = new StringBuilder();
        for (var i = 0; i < with.Length; i++)
        {
            if (with[i] == '\\')
            {
                result.Append(++i < with.Length ? with[i] : throw new ArgumentException("A replacement ends with a backslash."));
            }
            else if (with[i] == '$')
            {
                result.Append(match.Groups[GroupAt(with, ref i)].Value);
            }
            else
            {
                result.Append(with[i]);
            }
        }

        return result.ToString();
    }

    /// <param name="at">On entry, the index of the $; on return, the index of the last character of the group reference.</param>
    private int GroupAt(string with, ref int at)
    {
        if (at + 1 < with.Length && with[at + 1] == '{' && with.IndexOf('}', at) is > 0 and var end)
        {
            var name = with[(at + 2)..end];
            at = end;
            return name.Length > 0 && _groups.ToList().IndexOf(name) is > 0 and var named
                ? named
                : throw new ArgumentException($"There is no group {name}.");
        }

        var group = at + 1 < with.Length && char.IsAsciiDigit(with[at + 1])
            ? with[++at] - '0'
            : throw new ArgumentException("A $ in a replacement needs the number of a group behind it, or a backslash before it.");
        // More digits belong to the number as long as there is such a group.
        while (at + 1 < with.Length && char.IsAsciiDigit(with[at + 1]) && (group * 10) + with[at + 1] - '0' <= Groups)
        {
            group = (group * 10) + with[++at] - '0';
        }

        return group <= Groups ? group : throw new ArgumentException(string.Create(CultureInfo.InvariantCulture, $"There is no group {group}."));
    }
}
