using System.Collections.Immutable;
using System.Text;

namespace Milena.Patterns;

/// <summary>A part of a date pattern: a field, literal text, or an optional section.</summary>
/// <param name="Letter">The letter of a field; 0 for literal text, and [ for an optional section.</param>
/// <param name="Count">How often the letter of a field is repeated.</param>
/// <param name="Parts">The content of an optional section.</param>
public sealed record PatternPart(char Letter, int Count, string Text, ImmutableArray<PatternPart> Parts)
{
    internal const char LiteralMarker = '\0';
    internal const char SectionMarker = '[';

    // The length is limited because patterns may come from records, and each nested [ uses stack space.
    private const int MaxLength = 1000;

    /// <summary>Whether the part stands for a field, such as the month, and not for literal text.</summary>
    public bool IsField => Count > 0;

    /// <summary>
    /// The number of digits of a fixed-width field, or 0. A number that directly precedes such fields must leave these
    /// digits for them.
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
        var position = 0;
        if (pattern.Length > MaxLength)
        {
            throw new FormatException(
                $"A pattern for times has at most {MaxLength} characters, and this one {pattern.Length}.");
        }

        return Split(pattern, dialect == DateDialect.DateTimeFormatter, ref position, isOptional: false);
    }

    private static ImmutableArray<PatternPart> Split(
        string pattern, bool hasSections, ref int position, bool isOptional)
    {
        var parts = new List<PatternPart>();
        while (position < pattern.Length)
        {
            var letter = pattern[position++];
            if (hasSections && letter == ']')
            {
                if (!isOptional)
                {
                    throw new FormatException($"The pattern {pattern} has a ] without a [.");
                }

                return [.. parts];
            }

            if (char.IsAsciiLetter(letter))
            {
                parts.Add(ReadField(pattern, letter, ref position));
            }
            else if (hasSections && letter == '[')
            {
                var section = Split(pattern, hasSections, ref position, isOptional: true);
                parts.Add(new(SectionMarker, Count: 0, Text: "", section));
            }
            else if (hasSections && letter is '{' or '}' or '#')
            {
                throw new FormatException($"The pattern {pattern} has the reserved character {letter}.");
            }
            else
            {
                var text = ReadLiteral(pattern, letter, hasSections, ref position);
                parts.Add(new(LiteralMarker, Count: 0, text, Parts: []));
            }
        }

        return [.. parts];
    }

    private static PatternPart ReadField(string pattern, char letter, ref int position)
    {
        var count = 1;
        while (TrySkip(pattern, letter, ref position))
        {
            count++;
        }

        return new(letter, count, Text: "", Parts: []);
    }

    private static string ReadLiteral(string pattern, char first, bool hasSections, ref int position)
    {
        if (first != '\'')
        {
            return first.ToString();
        }

        // DateTimeFormatter reads '''' as a quoted text with one quote in it; the others read it as two quotes.
        if (!hasSections && TrySkip(pattern, '\'', ref position))
        {
            return "'";
        }

        return ReadQuotedText(pattern, ref position);
    }

    private static string ReadQuotedText(string pattern, ref int position)
    {
        var text = new StringBuilder();
        while (position < pattern.Length)
        {
            var character = pattern[position++];
            // A doubled quote stands for one quote, and does not end the text.
            if (character == '\'' && !TrySkip(pattern, '\'', ref position))
            {
                return text.Length == 0 ? "'" : text.ToString();
            }

            text.Append(character);
        }

        throw new FormatException($"A quote in the pattern {pattern} is not closed.");
    }

    private static bool TrySkip(string pattern, char expected, ref int position)
    {
        if (position >= pattern.Length || pattern[position] != expected)
        {
            return false;
        }

        position++;
        return true;
    }
}
