using System.Text;
using Milena.Patterns;
using Milena.Sql.Functions;

namespace Milena.Sql.Postgres.Functions;

/// <summary>PostgreSQL's three kinds of patterns: LIKE, SIMILAR TO and regular expressions.</summary>
internal static class PgPatterns
{
    /// <summary>The length is limited because patterns may come from records.</summary>
    private const int MaxLength = 10_000;

    private const string Word = @"\p{L}\p{Nd}_";

    private static readonly Dictionary<string, string> Classes = new()
    {
        ["alpha"] = @"\p{L}",
        ["digit"] = "0-9",
        ["alnum"] = @"\p{L}\p{Nd}",
        ["upper"] = @"\p{Lu}",
        ["lower"] = @"\p{Ll}",
        ["space"] = @"\s",
        ["blank"] = @" \t",
        ["punct"] = @"\p{P}\p{S}",
        ["xdigit"] = "0-9A-Fa-f",
        ["cntrl"] = @"\p{Cc}",
        ["ascii"] = @"\x00-\x7F",
        ["graph"] = @"\p{L}\p{M}\p{N}\p{P}\p{S}",
        ["print"] = @"\p{L}\p{M}\p{N}\p{P}\p{S}\p{Zs}",
        ["word"] = Word,
    };

    /// <summary>The keys are a letter for case, one for lines, and the pattern.</summary>
    private static readonly Cache<RegularExpression> Known = new(key =>
    {
        try
        {
            var flags = (key[0] == 'i' ? "(?i)" : "") + (key[1] is 's' or 'w' ? "(?s)" : "") + (key[1] is 'n' or 'w' ? "(?m)" : "");
            if (key.Length > MaxLength)
            {
                throw new FormatException($"it has more than {MaxLength} characters");
            }

            return new RegularExpression(flags + AsJava(key[2..], key[1]), RegexDialect.Java);
        }
        catch (FormatException e)
        {
            throw new SqlException($"invalid regular expression: {e.Message}", e) { State = SqlError.InvalidRegularExpression };
        }
    });

    /// <exception cref="SqlException">The pattern or a flag is invalid.</exception>
    public static RegularExpression Regex(string pattern, string flags = "")
    {
        var letters = 'c';
        var lines = 's';
        if (pattern is ['(', '?', >= 'a' and <= 'z', ..] && pattern.IndexOf(')', StringComparison.Ordinal) is > 0 and var end)
        {
            (flags, pattern) = (flags + pattern[2..end], pattern[(end + 1)..]);
        }

        foreach (var flag in flags)
        {
            (letters, lines) = flag switch
            {
                'i' or 'c' => (flag, lines),
                'n' or 'm' => (letters, 'n'),
                's' or 'p' or 'w' => (letters, flag),
                _ => throw SqlError.Of(SqlError.InvalidParameterValue, $"invalid regular expression option: \"{flag}\""),
            };
        }

        return Known.Get($"{letters}{lines}{pattern}");
    }

    /// <summary>Matches with LIKE, where a backslash escapes. It goes back only to the last %, so no pattern takes exponential time.</summary>
    public static bool IsLike(string text, string pattern)
    {
        var at = 0;
        var next = 0;
        var retryAt = 0;
        var retryNext = -1;
        while (at < text.Length)
        {
            var sign = next < pattern.Length ? pattern[next] : default(char?);
            if (sign == '%')
            {
                retryAt = at;
                retryNext = ++next;
            }
            else if (sign == '_')
            {
                at = at + (char.IsSurrogatePair(text, at) ? 2 : 1);
                next = next + 1;
            }
            else if (sign is not null && text[at] == (sign != '\\' ? sign : ++next < pattern.Length ? pattern[next] : throw EndsWithEscape()))
            {
                at = at + 1;
                next = next + 1;
            }
            else if (retryNext < 0)
            {
                return false;
            }
            else
            {
                at = retryAt += char.IsSurrogatePair(text, retryAt) ? 2 : 1;
                next = retryNext;
            }
        }

        return !pattern.AsSpan(next).ContainsAnyExcept('%');
    }

    /// <summary>Rewrites a pattern of LIKE that has another escape character, or none, into one with backslashes.</summary>
    public static string WithBackslashes(string pattern, string escape)
    {
        var result = new StringBuilder();
        var sign = EscapeOf(escape);
        for (var i = 0; i < pattern.Length; i++)
        {
            _ = pattern[i] == sign ? result.Append('\\').Append(++i < pattern.Length ? pattern[i] : throw EndsWithEscape())
                : result.Append(pattern[i], pattern[i] == '\\' ? 2 : 1);
        }

        return result.ToString();
    }

    /// <summary>Rewrites a pattern of SIMILAR TO as a regular expression.</summary>
    public static string OfSimilar(string pattern, string escape)
    {
        var result = new StringBuilder("^(?:");
        var sign = EscapeOf(escape);
        var isInSet = false;
        for (var i = 0; i < pattern.Length; i++)
        {
            if (pattern[i] == sign)
            {
                result.Append(++i < pattern.Length ? $@"\{pattern[i]}" : "");
                continue;
            }

            isInSet = pattern[i] == '[' || (isInSet && pattern[i] != ']');
            result.Append(pattern[i] switch
            {
                '\\' => @"\\",
                var other when isInSet => $"{other}",
                '%' => ".*",
                '_' => ".",
                '(' => "(?:",
                '.' or '^' or '$' => $@"\{pattern[i]}",
                var other => $"{other}",
            });
        }

        return result.Append(")$").ToString();
    }

    private static SqlException EndsWithEscape() => SqlError.Of(SqlError.InvalidEscapeSequence,
        "the last character of the LIKE pattern escapes nothing; double it to match the character itself");

    private static char? EscapeOf(string escape) =>
        escape switch { [] => null, [var sign] => sign, _ => throw SqlError.Of(SqlError.InvalidEscapeSequence, "invalid escape string") };

    /// <summary>Rewrites what PostgreSQL writes differently from Java: classes, the ends of words and texts, and sets.</summary>
    /// <param name="lines">With n or p, a negated set takes no line break. With n or w, anchors also match at line breaks.</param>
    private static string AsJava(string pattern, char lines)
    {
        // The index of a set's first member, where a bracket is a member too; -1 outside of sets.
        var result = new StringBuilder();
        var set = -1;
        for (var i = 0; i < pattern.Length; i++)
        {
            var rest = pattern.AsSpan(i);
            if (rest is ['\\', var escaped, ..])
            {
                i++;
                result.Append(Escaped(escaped, isInSet: set >= 0));
            }
            else if (set < 0)
            {
                set = rest is ['[', '^', ..] ? ++i + 1 : rest[0] == '[' ? i + 1 : -1;
                result.Append(rest switch
                {
                    ['[', '^', not '-', ..] when lines is 'n' or 'p' => @"[^\n",
                    ['[', '^', '-', ..] when lines is 'n' or 'p' => $@"[^\n\{pattern[++i]}",
                    ['[', '^', ..] => "[^",
                    ['$', ..] when lines is 's' or 'p' => @"\z",
                    _ => rest[..1],
                });
            }
            else if (rest.StartsWith("[:") && rest.IndexOf(":]") is > 1 and var end)
            {
                result.Append(Classes.GetValueOrDefault(rest[2..end].ToString()) ?? throw new FormatException("invalid character class"));
                i += end + 1;
            }
            else
            {
                set = rest[0] == ']' && i > set ? -1 : set;
                result.Append(set >= 0 && rest[0] is '[' or ']' or '&' ? @"\" : "").Append(rest[0]);
            }
        }

        return result.ToString();
    }

    private static string Escaped(char sign, bool isInSet) => sign switch
    {
        'w' => isInSet ? Word : $"[{Word}]",
        'W' => $"[^{Word}]",
        'y' => @"\b",
        'Y' => @"\B",
        'm' => $@"\b(?=[{Word}])",
        'M' => $@"\b(?![{Word}])",
        'b' => @"\x08",
        'B' => @"\\",
        'Z' => @"\z",
        'v' => @"\x0B",
        _ when char.IsAsciiLetter(sign) && !"AdDsSacefnrtux".Contains(sign, StringComparison.Ordinal) =>
            throw new FormatException("invalid escape \\ sequence"),
        _ => $@"\{sign}",
    };
}
