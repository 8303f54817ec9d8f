using System.Globalization;
using System.Text;

namespace Milena.Host.Configuration.Hocon;

/// <summary>Reads the blanks, comments and strings of HOCON.</summary>
/// <param name="text">The text to scan. Line endings must be normalized to LF.</param>
internal sealed class HoconScanner(string text)
{
    private const string TripleQuote = "\"\"\"";
    private const int UnicodeEscapeDigits = 4;

    // The character after a backslash, and at the same index the character that it stands for.
    private const string EscapeLetters = "\"\\/bfnrt";
    private const string EscapedCharacters = "\"\\/\b\f\n\r\t";

    /// <summary>
    /// Characters that end an unquoted string. HOCON also reserves '+', but it is left out here: released versions
    /// accept it as text, and it occurs in passwords.
    /// </summary>
    private const string Reserved = "$\"{}[]:=,#`^?!@*&\\";

    public int Position { get; private set; }

    public bool IsAtEnd => Position == text.Length;

    /// <summary>The character at the current position, or NUL at the end of the text.</summary>
    public char Next => IsAtEnd ? '\0' : text[Position];

    public bool IsAt(string start) => text.AsSpan(Position).StartsWith(start);

    public bool TryTake(string start)
    {
        if (!IsAt(start))
        {
            return false;
        }

        Position += start.Length;
        return true;
    }

    /// <summary>Takes the blanks up to the end of the line.</summary>
    public string TakeBlanks() => TakeWhile(() => Next != '\n' && IsBlank(Next));

    /// <summary>Skips blanks, comments and line ends.</summary>
    /// <returns>Whether a line has ended.</returns>
    public bool SkipLines()
    {
        var hasEnded = false;
        while (true)
        {
            TakeBlanks();
            if (IsAt("#") || IsAt("//"))
            {
                TakeWhile(() => Next != '\n');
            }

            if (!TryTake("\n"))
            {
                return hasEnded;
            }

            hasEnded = true;
        }
    }

    /// <summary>Takes a string in quotes, or a word without them.</summary>
    /// <returns>Null if none begins here.</returns>
    public Part.Literal? TakeLiteral()
    {
        if (Next == '"')
        {
            var content = IsAt(TripleQuote) ? TakeTripleQuoted() : TakeQuoted();
            return new Part.Literal(content, IsQuoted: true);
        }

        var word = TakeWhile(IsAtWordCharacter);
        return word.Length > 0 ? new Part.Literal(word, IsQuoted: false) : null;
    }

    /// <summary>A byte order mark counts as whitespace, because concatenated files have one in the middle.</summary>
    private static bool IsBlank(char character) => char.IsWhiteSpace(character) || character == '\uFEFF';

    private bool IsAtWordCharacter()
    {
        var isDelimiter = IsBlank(Next) || Reserved.Contains(Next);
        return !isDelimiter && !IsAt("//") && !IsAt("+=");
    }

    private string TakeWhile(Func<bool> condition)
    {
        var start = Position;
        while (!IsAtEnd && condition())
        {
            Position++;
        }

        return text[start..Position];
    }

    private string TakeTripleQuoted()
    {
        var start = Position + TripleQuote.Length;
        var end = text.IndexOf(TripleQuote, start, StringComparison.Ordinal);
        if (end < 0)
        {
            throw new HoconException(Position, "These triple quotes are not closed.");
        }

        Position = end;
        // In a run of more than three quotes, the last three end the string and the others belong to it.
        TakeWhile(() => Next == '"');
        return text[start..(Position - TripleQuote.Length)];
    }

    private string TakeQuoted()
    {
        var start = Position;
        Position++;
        var result = new StringBuilder();
        while (!TryTake("\""))
        {
            if (IsAtEnd || Next == '\n')
            {
                throw new HoconException(
                    start, "This quote is not closed on its line. A value of several lines needs triple quotes.");
            }

            if (Next == '\\')
            {
                result.Append(TakeEscape());
            }
            else
            {
                result.Append(Next);
                Position++;
            }
        }

        return result.ToString();
    }

    private char TakeEscape()
    {
        var start = Position;
        Position++;
        var index = EscapeLetters.IndexOf(Next);
        if (index >= 0)
        {
            Position++;
            return EscapedCharacters[index];
        }

        if (TryTake("u") && Position + UnicodeEscapeDigits <= text.Length)
        {
            var digits = text.AsSpan(Position, UnicodeEscapeDigits);
            if (ushort.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code))
            {
                Position += UnicodeEscapeDigits;
                return (char)code;
            }
        }

        throw new HoconException(start, "This backslash begins no escape. Write two backslashes for one.");
    }
}
