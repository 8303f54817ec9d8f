using System.Text;

namespace Milena.Operations.Records.Conditions;

/// <summary>Reads the words, operators and quoted strings of a condition.</summary>
internal abstract class ConditionReader(string text)
{
    private const int MaxExcerptLength = 20;

    protected string Input { get; } = text;

    protected int Position { get; set; }

    /// <summary>Reads a quoted string. Inside it, a doubled quote stands for one.</summary>
    protected string ReadQuoted()
    {
        var start = Position;
        var quote = Input[Position++];
        var content = new StringBuilder();
        while (Position < Input.Length)
        {
            var next = Input[Position++];
            if (next != quote)
            {
                content.Append(next);
            }
            else if (Position < Input.Length && Input[Position] == quote)
            {
                content.Append(quote);
                Position++;
            }
            else
            {
                return content.ToString();
            }
        }

        throw new FormatException(
            $"The text that begins at character {start + 1} of the condition has no closing {quote}.");
    }

    /// <summary>Skips whitespace and returns the next character, or NUL at the end of the input.</summary>
    protected char Peek()
    {
        while (Position < Input.Length && char.IsWhiteSpace(Input[Position]))
        {
            Position++;
        }

        return Position < Input.Length ? Input[Position] : '\0';
    }

    protected bool TryReadSymbol(string sign)
    {
        Peek();
        if (!Input.AsSpan(Position).StartsWith(sign, StringComparison.Ordinal))
        {
            return false;
        }

        Position += sign.Length;
        return true;
    }

    protected bool TryReadKeyword(string word)
    {
        Peek();
        var end = Position + word.Length;
        var continuesAsName = end < Input.Length
            && (char.IsLetterOrDigit(Input[end]) || Input[end] is '_' or '.' or '[');
        if (!Input.AsSpan(Position).StartsWith(word, StringComparison.OrdinalIgnoreCase) || continuesAsName)
        {
            return false;
        }

        Position = end;
        return true;
    }

    protected FormatException CreateSyntaxError(string what, int? at = null)
    {
        Peek();
        var start = at ?? Position;
        if (start >= Input.Length)
        {
            return new FormatException($"The condition ends where {what} is expected.");
        }

        var excerpt = Texts.Cut(Input[start..], Math.Min(MaxExcerptLength, Input.Length - start));
        return new FormatException(
            $"At character {start + 1} of the condition, '{excerpt}' stands where {what} is expected.");
    }
}
