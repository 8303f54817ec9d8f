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
    private readonly List<string> _groupNames;
    private readonly Regex _fastRegex;
    private Regex? _exactRegex;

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
        _fastRegex = Compile(isExact: false, out _groupNames);
    }

    /// <summary>The number of groups, not counting the whole match.</summary>
    public int Groups => _groupNames.Count - 1;

    /// <summary>
    /// Whether the time to match an ASCII text is proportional to its length. Java's patterns always backtrack.
    /// </summary>
    public bool IsLinear => _fastRegex.Options.HasFlag(RegexOptions.NonBacktracking);

    /// <summary>Whether the pattern matches the text.</summary>
    /// <remarks>RE2 works on UTF-8, so in that dialect an unpaired surrogate is matched as U+FFFD.</remarks>
    public bool IsMatch(string text)
    {
        var regex = SelectRegex(text);
        if (_dialect == RegexDialect.Re2 && HasSurrogates(text))
        {
            text = Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text));
        }

        return regex.IsMatch(text);
    }

    /// <summary>The leftmost match in the text. Its <see cref="Group.Success"/> is false if there is none.</summary>
    public Match Match(string text) => SelectRegex(text).Match(text);

    /// <summary>All matches in the text that do not overlap, from the left.</summary>
    public IEnumerable<Match> Matches(string text) => SelectRegex(text).Matches(text);

    /// <summary>Replaces the matches in a text, from the left.</summary>
    /// <param name="count">The most matches to replace; -1 for all.</param>
    public string Replace(string text, MatchEvaluator replace, int count = -1) =>
        SelectRegex(text).Replace(text, replace, count);

    /// <summary>
    /// Fills in a replacement in Java's syntax: $1 and ${name} refer to groups, and a backslash escapes the next
    /// character.
    /// </summary>
    /// <param name="match">A match of this expression, or an empty match to check the replacement.</param>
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
            switch (replacement[i])
            {
                case '\\' when i + 1 == replacement.Length:
                    throw new FormatException("A replacement ends with a backslash.");
                case '\\':
                    i++;
                    result.Append(replacement[i]);
                    break;
                case '$':
                    var group = ReadGroupReference(replacement, ref i);
                    result.Append(match.Groups[group].ValueSpan);
                    break;
                default:
                    result.Append(replacement[i]);
                    break;
            }
        }

        return result.ToString();
    }

    /// <summary>The translation that is right for a text, for callers that match it at many positions.</summary>
    public Regex SelectRegex(string text)
    {
        if (!NeedsExactTranslation(text))
        {
            return _fastRegex;
        }

        _exactRegex ??= Compile(isExact: true, out _);
        return _exactRegex;
    }

    private static bool HasSurrogates(string text) => text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF');

    /// <summary>
    /// Whether the text has characters that the fast translation may match incorrectly. Only such texts use the slower,
    /// exact translation.
    /// </summary>
    private bool NeedsExactTranslation(string text)
    {
        var span = text.AsSpan();
        if (!span.ContainsAnyExceptInRange(' ', '~'))
        {
            return false;
        }

        return _dialect switch
        {
            RegexDialect.Java => span.ContainsAny("\r\u0085\u2028\u2029") || HasSurrogates(text),
            RegexDialect.JavaScript => !Ascii.IsValid(span) || span.Contains('\r'),
            _ => !Ascii.IsValid(span),
        };
    }

    private Regex Compile(bool isExact, out List<string> groups)
    {
        var translator = new RegexTranslator(_pattern, _dialect, isExact);
        var translation = translator.Translate();
        var text = _isWhole ? $@"\A(?:{translation})\z" : translation;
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

    /// <param name="position">
    /// On entry, the index of the $; on return, the index of the last character of the group reference.
    /// </param>
    private int ReadGroupReference(string replacement, ref int position)
    {
        var startsName = position + 1 < replacement.Length && replacement[position + 1] == '{';
        var end = startsName ? replacement.IndexOf('}', position) : -1;
        if (end > 0)
        {
            var name = replacement[(position + 2)..end];
            position = end;
            var namedGroup = _groupNames.IndexOf(name);
            if (namedGroup <= 0)
            {
                throw new FormatException($"There is no group {{{name}}}.");
            }

            return namedGroup;
        }

        if (position + 1 >= replacement.Length || !char.IsAsciiDigit(replacement[position + 1]))
        {
            throw new FormatException(
                "A $ in a replacement needs the number or {name} of a group behind it, or a backslash before it.");
        }

        position++;
        var group = replacement[position] - '0';
        // Take further digits while the longer number still names an existing group.
        while (position + 1 < replacement.Length && char.IsAsciiDigit(replacement[position + 1]))
        {
            var longerNumber = (group * 10) + replacement[position + 1] - '0';
            if (longerNumber > Groups)
            {
                break;
            }

            group = longerNumber;
            position++;
        }

        if (group > Groups)
        {
            throw new FormatException($"There is no group {group}.");
        }

        return group;
    }
}
