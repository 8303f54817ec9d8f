using System.Text;

namespace Milena.Operations.Records.Conditions;

/// <summary>Reads the words, operators and quoted strings of a condition.</summary>
internal abstract class ConditionReader(string text)
{
    private const int MaxExcerptLength = 20;

    protected string All { get; } = text;

    protected int At { get; set; }

    /// <summary>Reads a quoted string. Inside it, a doubled quote stands for one.</summary>
    protected string ReadQuoted()
    {
        var start = At;
        var quote = All[At++];
        var content = new StringBuilder();
        while (At < All.Length)
        {
            var next = All[At++];
            if (next != quote)
            {
                content.Append(next);
            }
            else if (At < All.Length && All[At] == quote)
            {
                content.Append(quote);
                At++;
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
        while (At < All.Length && char.IsWhiteSpace(All[At]))
        {
            At++;
        }

        return At < All.Length ? All[At] : '\0';
    }

    protected bool TryReadSymbol(string sign)
    {
        Peek();
        if (!All.AsSpan(At).StartsWith(sign, StringComparison.Ordinal))
        {
            return false;
        }

        At += sign.Length;
        return true;
    }

    protected bool TryReadKeyword(string word)
    {
        Peek();
        var end = At + word.Length;
        var continuesAsName = end < All.Length && (char.IsLetterOrDigit(All[end]) || All[end] is '_' or '.' or '[');
        if (!All.AsSpan(At).StartsWith(word, StringComparison.OrdinalIgnoreCase) || continuesAsName)
        {
            return false;
        }

        At = end;
        return true;
    }

    protected FormatException CreateSyntaxError(string what, int? at = null)
    {
        Peek();
        var start = at ?? At;
        if (start >= All.Length)
        {
            return new FormatException($"The condition ends where {what} is expected.");
        }

        var excerpt = Texts.Cut(All[start..], Math.Min(MaxExcerptLength, All.Length - start));
        return new FormatException(
            $"At character {start + 1} of the condition, '{excerpt}' stands where {what} is expected.");
    }
}
