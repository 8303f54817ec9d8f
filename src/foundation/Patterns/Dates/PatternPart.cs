using System.Collections.Immutable;
using System.Text;

namespace Milena.Patterns;

/// <summary>A part of a date pattern: a field, literal text, or an optional section.</summary>
/// <param name="Letter">The letter of a field; 0 for literal text, and [ for an optional section.</param>
/// <param name="Count">How often the letter of a field is repeated.</param>
/// <param name="Parts">The content of an optional section.</param>
public sealed record PatternPart(char Letter, int Count, string Text, ImmutableArray<PatternPart> Parts)
{
    // The length is limited because patterns may come from records, and each nested [ uses stack space.
    private const int MaxLength = 1000;

    /// <summary>Whether the part stands for a field, such as the month, and not for literal text.</summary>
    public bool IsField => Count > 0;

    /// <summary>
    /// The number of digits of a fixed-width field, or 0. A number that directly precedes such fields must leave these digits for them.
    /// </summary>
    internal int FixedDigits => Letter switch
    {
        'S' => Count,
        'M' or 'L' or 'd' or 'H' or 'h' or 'K' or 'k' or 'm' or 's' or 'y' or 'u' when Count == 2 => 2,
        'D' when Count == 3 => 3,
        _ => 0,
    };

    /// <summary>Splits a pattern into its parts, whatever their letters mean.</summary>
    /// <exception cref="FormatException">The pattern is too long, or its quotes or brackets do not pair up.</exception>
    public static ImmutableArray<PatternPart> Split(string pattern, DateDialect dialect)
    {
        var at = 0;
        if (pattern.Length > MaxLength)
        {
            throw new FormatException($"A pattern for times has at most {MaxLength} characters, and this one {pattern.Length}.");
        }

        return Split(pattern, dialect == DateDialect.DateTimeFormatter, ref at, isOptional: false);
    }

    private static ImmutableArray<PatternPart> Split(string pattern, bool hasSections, ref int at, bool isOptional)
    {
        var parts = new List<PatternPart>();
        while (at < pattern.Length)
        {
            var letter = pattern[at++];
            if (hasSections && letter == ']')
            {
                if (!isOptional)
                {
                    throw new FormatException($"The pattern {pattern} has a ] without a [.");
                }

                return [.. parts];
            }

            var count = char.IsAsciiLetter(letter) ? 1 + pattern.Length - at - pattern.AsSpan(at).TrimStart(letter).Length : 0;
            at += Math.Max(count - 1, 0);
            parts.Add(letter switch
            {
                _ when count > 0 => new(letter, count, "", []),
                '[' when hasSections => new('[', 0, "", Split(pattern, hasSections, ref at, isOptional: true)),
                '{' or '}' or '#' when hasSections => throw new FormatException($"The pattern {pattern} has the reserved character {letter}."),
                // DateTimeFormatter reads '''' as a quoted text with one quote in it; the others read it as two quotes.
                '\'' when !hasSections && at < pattern.Length && pattern[at] == '\'' => new('\0', 0, pattern[at++].ToString(), []),
                _ => new('\0', 0, letter == '\'' ? Quoted(pattern, ref at) : letter.ToString(), []),
            });
        }

        return [.. parts];
    }

    private static string Quoted(string pattern, ref int at)
    {
        var text = new StringBuilder();
        for (; at < pattern.Length; at++)
        {
            if (pattern[at] == '\'' && (++at == pattern.Length || pattern[at] != '\''))
            {
                return text.Length == 0 ? "'" : text.ToString();
            }

            text.Append(pattern[at]);
        }

        throw new FormatException($"A quote in the pattern {pattern} is not closed.");
    }
}
