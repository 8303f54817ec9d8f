using System.Text;
using Milena.Patterns;
using Milena.Sql.Functions;
using Milena.Sql.Postgres.Regexes;

namespace Milena.Sql.Postgres.Functions;

/// <summary>PostgreSQL's three kinds of patterns: LIKE, SIMILAR TO and regular expressions.</summary>
internal static class PgPatterns
{
    /// <summary>The length is limited because patterns may come from records.</summary>
    private const int MaxLength = 10_000;

    private const string WordCharacters = @"\p{L}\p{Nd}_";

    private static readonly Dictionary<string, string> PosixClasses = new()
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
        ["word"] = WordCharacters,
    };

    /// <summary>
    /// The cache key is one character for the case mode, one for the newline mode, and then the pattern.
    /// </summary>
    private static readonly Cache<RegularExpression> CompiledPatterns = new(key => CompilePattern(key, anchor: ""));
    private static readonly Cache<RegularExpression> AnchoredAtoms = new(key => CompilePattern(key, anchor: @"\G"));
    private static readonly Cache<PatternTree?> Trees = new(ParsePattern);

    /// <summary>The expression that tells whether a text matches, but not which part of it.</summary>
    /// <exception cref="SqlException">The pattern or a flag is invalid.</exception>
    public static RegularExpression GetRegex(string pattern, string flags = "") =>
        CompiledPatterns.Get(CreateCacheKey(pattern, flags));

    /// <summary>Finds the matches that do not overlap, lazily and from the left.</summary>
    /// <exception cref="SqlException">The pattern or a flag is invalid.</exception>
    public static IEnumerable<PatternMatch> FindMatches(string text, string pattern, string flags, PgContext context)
    {
        var key = CreateCacheKey(pattern, flags);
        var expression = CompiledPatterns.Get(key);
        Allocations.ReserveRegexStack(text, pattern);
        var matches = Trees.Get(key) is { } tree
            ? new PatternSearch(text, tree, context.Cancellation).FindMatches(expression)
            : FindFirstChoices(text, expression);
        return matches.Where(match => !match.SplitsCharacter);
    }

    /// <summary>
    /// Matches a LIKE pattern whose escape character is the backslash. The matcher backtracks only to the last %, so no
    /// pattern takes exponential time.
    /// </summary>
    public static bool IsLike(string text, string pattern)
    {
        var textIndex = 0;
        var patternIndex = 0;
        var retryTextIndex = 0;
        var retryPatternIndex = -1;
        while (textIndex < text.Length)
        {
            var symbol = patternIndex < pattern.Length ? pattern[patternIndex] : default(char?);
            var literal = symbol;
            if (symbol == '\\')
            {
                patternIndex++;
                literal = GetEscapedCharacter(pattern, patternIndex);
            }

            if (symbol == '%')
            {
                patternIndex++;
                retryTextIndex = textIndex;
                retryPatternIndex = patternIndex;
            }
            else if (symbol == '_')
            {
                textIndex += GetCodePointLength(text, textIndex);
                patternIndex++;
            }
            else if (text[textIndex] == literal)
            {
                textIndex++;
                patternIndex++;
            }
            else if (retryPatternIndex < 0)
            {
                return false;
            }
            else
            {
                // Let the last % match one more character.
                retryTextIndex += GetCodePointLength(text, retryTextIndex);
                textIndex = retryTextIndex;
                patternIndex = retryPatternIndex;
            }
        }

        return !pattern.AsSpan(patternIndex).ContainsAnyExcept('%');
    }

    /// <summary>Rewrites a LIKE pattern with a custom (or no) escape character to use the backslash instead.</summary>
    public static string NormalizeLikeEscapes(string pattern, string escape)
    {
        var result = new StringBuilder();
        var escapeCharacter = ParseEscapeCharacter(escape);
        for (var i = 0; i < pattern.Length; i++)
        {
            if (pattern[i] == escapeCharacter)
            {
                i++;
                result.Append('\\').Append(GetEscapedCharacter(pattern, i));
            }
            else if (pattern[i] == '\\')
            {
                result.Append(@"\\");
            }
            else
            {
                result.Append(pattern[i]);
            }
        }

        return result.ToString();
    }

    /// <summary>Rewrites a pattern of SIMILAR TO as a regular expression.</summary>
    public static string ConvertSimilarToRegex(string pattern, string escape)
    {
        var result = new StringBuilder("^(?:");
        var escapeCharacter = ParseEscapeCharacter(escape);
        var isInSet = false;
        for (var i = 0; i < pattern.Length; i++)
        {
            if (pattern[i] == escapeCharacter)
            {
                i++;
                if (i < pattern.Length)
                {
                    result.Append('\\').Append(pattern[i]);
                }

                continue;
            }

            if (pattern[i] is '[' or ']')
            {
                isInSet = pattern[i] == '[';
            }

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

    /// <summary>The matches of .NET's engine, which takes the first choice that succeeds.</summary>
    private static IEnumerable<PatternMatch> FindFirstChoices(string text, RegularExpression expression) =>
        Allocations.ReserveMatches(expression.Matches(text)).Select(match => PatternMatch.Of(text, match));

    private static string CreateCacheKey(string pattern, string flags)
    {
        // Options may be embedded at the start, as in (?i)abc.
        var optionsEnd = pattern is ['(', '?', >= 'a' and <= 'z', ..]
            ? pattern.IndexOf(')', StringComparison.Ordinal)
            : -1;
        if (optionsEnd > 0)
        {
            flags += pattern[2..optionsEnd];
            pattern = pattern[(optionsEnd + 1)..];
        }

        // PostgreSQL's defaults: c is case-sensitive, and s treats a newline as an ordinary character.
        var caseMode = 'c';
        var newlineMode = 's';
        foreach (var flag in flags)
        {
            switch (flag)
            {
                case 'i' or 'c':
                    caseMode = flag;
                    break;
                case 'n' or 'm':
                    newlineMode = 'n';
                    break;
                case 's' or 'p' or 'w':
                    newlineMode = flag;
                    break;
                default:
                    throw SqlError.Of(SqlError.InvalidParameterValue, $"invalid regular expression option: \"{flag}\"");
            }
        }

        return $"{caseMode}{newlineMode}{pattern}";
    }

    private static PatternTree? ParsePattern(string key)
    {
        var modes = key[..2];
        return new PatternParser(key[2..]).Parse(atom => AnchoredAtoms.Get(modes + atom));
    }

    private static RegularExpression CompilePattern(string key, string anchor)
    {
        try
        {
            if (key.Length > MaxLength)
            {
                throw new FormatException($"it has more than {MaxLength} characters");
            }

            var newlineMode = key[1];
            var ignoreCase = key[0] == 'i' ? "(?i)" : "";
            var dotAll = newlineMode is 's' or 'w' ? "(?s)" : "";
            var multiline = newlineMode is 'n' or 'w' ? "(?m)" : "";
            var translation = TranslateToJavaSyntax(key[2..], newlineMode);
            return new RegularExpression(ignoreCase + dotAll + multiline + anchor + translation, RegexDialect.Java);
        }
        catch (FormatException e)
        {
            throw new SqlException($"invalid regular expression: {e.Message}", e)
            {
                State = SqlError.InvalidRegularExpression,
            };
        }
    }

    private static int GetCodePointLength(string text, int index) => char.IsSurrogatePair(text, index) ? 2 : 1;

    private static char GetEscapedCharacter(string pattern, int index)
    {
        if (index >= pattern.Length)
        {
            throw SqlError.Of(
                SqlError.InvalidEscapeSequence,
                "the last character of the LIKE pattern escapes nothing; double it to match the character itself");
        }

        return pattern[index];
    }

    private static char? ParseEscapeCharacter(string escape) => escape switch
    {
        [] => null,
        [var character] => character,
        _ => throw SqlError.Of(SqlError.InvalidEscapeSequence, "invalid escape string"),
    };

    /// <summary>
    /// Translates the constructs whose syntax differs between PostgreSQL and Java: character classes, word boundaries,
    /// end anchors and bracketed character sets.
    /// </summary>
    /// <param name="newlineMode">
    /// In modes n and p, a negated set does not match a line break. In modes n and w, anchors also match at line
    /// breaks.
    /// </param>
    private static string TranslateToJavaSyntax(string pattern, char newlineMode)
    {
        var result = new StringBuilder();

        // The index of the current set's first character, or -1 outside a set. A "]" at that index is a literal and
        // does not close the set.
        var setStart = -1;
        for (var i = 0; i < pattern.Length; i++)
        {
            var rest = pattern.AsSpan(i);
            if (rest is ['\\', var escaped, ..])
            {
                i++;
                result.Append(TranslateEscape(escaped, isInSet: setStart >= 0));
            }
            else if (setStart < 0 && rest is ['[', '^', ..])
            {
                i++;
                setStart = i + 1;
                result.Append("[^");
                if (newlineMode is 'n' or 'p')
                {
                    result.Append(@"\n");
                    if (rest is [_, _, '-', ..])
                    {
                        // After the added line break, a leading hyphen would form a range.
                        i++;
                        result.Append(@"\-");
                    }
                }
            }
            else if (setStart < 0)
            {
                if (rest[0] == '[')
                {
                    setStart = i + 1;
                }

                var isEndOfText = rest[0] == '$' && newlineMode is 's' or 'p';
                result.Append(isEndOfText ? @"\z" : rest[..1]);
            }
            else if (rest.StartsWith("[:") && rest.IndexOf(":]") is > 1 and var end)
            {
                result.Append(
                    PosixClasses.GetValueOrDefault(rest[2..end].ToString())
                        ?? throw new FormatException("invalid character class"));
                i += end + 1;
            }
            else
            {
                if (rest[0] == ']' && i > setStart)
                {
                    setStart = -1;
                }
                else if (rest[0] is '[' or ']' or '&')
                {
                    result.Append('\\');
                }

                result.Append(rest[0]);
            }
        }

        return result.ToString();
    }

    private static string TranslateEscape(char escaped, bool isInSet) => escaped switch
    {
        'w' => isInSet ? WordCharacters : $"[{WordCharacters}]",
        'W' => $"[^{WordCharacters}]",
        'y' => @"\b",
        'Y' => @"\B",
        'm' => $@"\b(?=[{WordCharacters}])",
        'M' => $@"\b(?![{WordCharacters}])",
        'b' => @"\x08",
        'B' => @"\\",
        'Z' => @"\z",
        'v' => @"\x0B",
        _ when char.IsAsciiLetter(escaped) && !"AdDsSacefnrtux".Contains(escaped, StringComparison.Ordinal) =>
            throw new FormatException("invalid escape \\ sequence"),
        _ => $@"\{escaped}",
    };
}
