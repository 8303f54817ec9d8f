using System.Globalization;
using System.Text;

namespace Milena.Host.Configuration.Hocon;

/// <summary>Reads the blanks, comments and strings of HOCON.</summary>
/// <param name="text">Its lines end with a line feed alone.</param>
internal sealed class HoconScanner(string text)
{
    private const string TripleQuote = "\"\"\"";

    /// <summary>HOCON also reserves the plus. Released versions read it as text, and passwords have it.</summary>
    private const string Reserved = "$\"{}[]:=,#`^?!@*&\\";

    public int Position { get; private set; }

    public bool IsAtEnd => Position == text.Length;

    /// <summary>Zero at the end.</summary>
    public char Next => IsAtEnd ? '\0' : text[Position];

    public bool IsAt(string start) => text.AsSpan(Position).StartsWith(start);

    public bool TryTake(string start)
    {
        var isThere = IsAt(start);
        Position += isThere ? start.Length : 0;
        return isThere;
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
            return new Part.Literal(IsAt(TripleQuote) ? TakeTripleQuoted() : TakeQuoted(), IsQuoted: true);
        }

        var word = TakeWhile(() => !IsBlank(Next) && !Reserved.Contains(Next) && !IsAt("//") && !IsAt("+="));
        return word.Length > 0 ? new Part.Literal(word, IsQuoted: false) : null;
    }

    /// <summary>Files that were joined have a byte order mark in the middle.</summary>
    private static bool IsBlank(char character) => char.IsWhiteSpace(character) || character == '\uFEFF';

    private string TakeWhile(Func<bool> fits)
    {
        var start = Position;
        while (!IsAtEnd && fits())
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
        // Of more than three quotes, the last three end the string.
        TakeWhile(() => Next == '"');
        return text[start..(Position - TripleQuote.Length)];
    }

    private string TakeQuoted()
    {
        var start = Position++;
        var result = new StringBuilder();
        while (!TryTake("\""))
        {
            if (IsAtEnd || Next == '\n')
            {
                throw new HoconException(start, "This quote is not closed on its line. A value of several lines needs triple quotes.");
            }

            result.Append(Next == '\\' ? TakeEscape() : text[Position++]);
        }

        return result.ToString();
    }

    private char TakeEscape()
    {
        var start = Position++;
        var index = "\"\\/bfnrt".IndexOf(Next);
        if (index >= 0)
        {
            Position++;
            return "\"\\/\b\f\n\r\t"[index];
        }

        if (TryTake("u") && Position + 4 <= text.Length
            && ushort.TryParse(text.AsSpan(Position, 4), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code))
        {
            Position += 4;
            return (char)code;
        }

        throw new HoconException(start, "This backslash begins no escape. Write two backslashes for one.");
    }
}
