using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Patterns;

/// <summary>The syntax of a regular expression.</summary>
public enum RegexDialect
{
    /// <summary><c>java.util.regex</c>.</summary>
    Java,

    /// <summary>RE2, as in CEL and in the subscriptions of Kafka's consumer protocol.</summary>
    Re2,

    /// <summary>JavaScript without the flag <c>u</c>, as in JSONata. Flags stand in front, as in <c>(?i)</c>.</summary>
    JavaScript,
}

/// <summary>A regular expression of another language that runs on .NET's engine. Threads may share it.</summary>
/// <remarks>A match that takes too long throws <see cref="RegexMatchTimeoutException"/>.</remarks>
public sealed class RegularExpression
{
    private readonly string _pattern;
    private readonly RegexDialect _dialect;
    private readonly bool _isWhole;
    private readonly TimeSpan _timeout;
    private readonly List<string> _groups;
    private readonly Regex _plain;
    private Regex? _exact;

    /// <summary>Parses a pattern of the dialect.</summary>
    /// <param name="isWhole">Whether a match must cover the whole text.</param>
    /// <param name="timeout">The limit for one match; one second by default.</param>
    /// <exception cref="FormatException">The pattern is invalid.</exception>
    public RegularExpression(string pattern, RegexDialect dialect, bool isWhole = false, TimeSpan? timeout = null)
    {
        _pattern = pattern;
        _dialect = dialect;
        _isWhole = isWhole;
        _timeout = timeout ?? TimeSpan.FromSeconds(1);
        _plain = Compile(isExact: false, out _groups);
    }

    /// <summary>The number of groups, not counting the whole match.</summary>
    public int Groups => _groups.Count - 1;

    /// <summary>Whether the time to match an ASCII text is proportional to its length. Java's patterns always backtrack.</summary>
    public bool IsLinear => _plain.Options.HasFlag(RegexOptions.NonBacktracking);

    /// <summary>In RE2, whose texts are UTF-8, half of a surrogate pair counts as the replacement character.</summary>
    public bool IsMatch(string text) =>
        For(text).IsMatch(_dialect == RegexDialect.Re2 && HasSurrogates(text) ? Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) : text);

    /// <summary>All matches in the text that do not overlap, from the left.</summary>
    public IEnumerable<Match> Matches(string text) => For(text).Matches(text);

    /// <summary>Replaces the matches in a text, from the left.</summary>
    /// <param name="count">The most matches to replace; -1 for all.</param>
    public string Replace(string text, MatchEvaluator replace, int count = -1) => For(text).Replace(text, replace, count);

    /// <summary>Fills in a replacement in Java's syntax: $1 and ${name} refer to groups, and a backslash escapes the next character.</summary>
    /// <param name="match">A match of this expression, or <see cref="Match.Empty"/> to check the replacement.</param>
    /// <exception cref="FormatException">The replacement is invalid.</exception>
    public string Expand(string replacement, Match match)
    {
        if (!replacement.AsSpan().ContainsAny('\\', '$'))
        {
            return replacement;
        }

        var result = new StringBuilder();
        for (var i = 0; i < replacement.Length; i++)
        {
            _ = replacement[i] switch
            {
                '\\' => result.Append(++i < replacement.Length ? replacement[i] : throw new FormatException("A replacement ends with a backslash.")),
                '$' => result.Append(match.Groups[GroupAt(replacement, ref i)].ValueSpan),
                var character => result.Append(character),
            };
        }

        return result.ToString();
    }

    private static bool HasSurrogates(string text) => text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF');

    /// <summary>The exact translation is slower, and gives other results than the plain one only for texts with these characters.</summary>
    private Regex For(string text)
    {
        var span = text.AsSpan();
        var needsExact = span.ContainsAnyExceptInRange(' ', '~') && (_dialect == RegexDialect.Java
            ? span.ContainsAny("\r\u0085\u2028\u2029") || HasSurrogates(text)
            : !Ascii.IsValid(span) || (_dialect == RegexDialect.JavaScript && span.Contains('\r')));
        return needsExact ? _exact ??= Compile(isExact: true, out _) : _plain;
    }

    private Regex Compile(bool isExact, out List<string> groups)
    {
        var translator = new RegexTranslator(_pattern, _dialect, isExact);
        var text = _isWhole ? $@"\A(?:{translator.Translate()})\z" : translator.Translate();
        groups = translator.GroupNames;
        try
        {
            var engine = _dialect == RegexDialect.Java ? RegexOptions.None : RegexOptions.NonBacktracking;
            return new Regex(text, RegexOptions.CultureInvariant | engine, _timeout);
        }
        catch (NotSupportedException)
        {
            // The linear engine lacks look-around and back-references, and limits the size of a pattern.
            return new Regex(text, RegexOptions.CultureInvariant, _timeout);
        }
        catch (RegexParseException e)
        {
            // The message of .NET quotes the translation, which the user has not written.
            throw new FormatException($"The pattern {_pattern} is invalid: {e.Error}.", e);
        }
    }

    /// <param name="at">On entry, the index of the $; on return, the index of the last character of the group reference.</param>
    private int GroupAt(string with, ref int at)
    {
        if (at + 1 < with.Length && with[at + 1] == '{' && with.IndexOf('}', at) is > 0 and var end)
        {
            var name = with[(at + 2)..end];
            at = end;
            return _groups.IndexOf(name) is > 0 and var named ? named : throw new FormatException($"There is no group {{{name}}}.");
        }

        if (at + 1 >= with.Length || !char.IsAsciiDigit(with[at + 1]))
        {
            throw new FormatException("A $ in a replacement needs the number or {name} of a group behind it, or a backslash before it.");
        }

        var group = with[++at] - '0';
        // More digits belong to the number as long as there is such a group.
        while (at + 1 < with.Length && char.IsAsciiDigit(with[at + 1]) && (group * 10) + with[at + 1] - '0' <= Groups)
        {
            group = (group * 10) + with[++at] - '0';
        }

        if (group > Groups)
        {
            throw new FormatException($"There is no group {group}.");
        }

        return group;
    }
}
