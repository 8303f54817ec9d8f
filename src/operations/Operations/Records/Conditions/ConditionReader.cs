using System.Text;

namespace Milena.Operations.Records.Conditions;

/// <summary>Reads the words, operators and quoted strings of a condition.</summary>
internal abstract class ConditionReader(string text)
{
    protected string All { get; } = text;

    protected int At { get; set; }

    /// <summary>Reads a quoted string. Inside it, a doubled quote stands for one.</summary>
    protected string ReadQuoted()
    {
        var start = At;
        var quote = All[At++];
        var read = new StringBuilder();
        while (At < All.Length)
        {
            var next = All[At++];
            if (next != quote)
            {
                read.Append(next);
            }
            else if (At < All.Length && All[At] == quote)
            {
                read.Append(quote);
                At++;
            }
            else
            {
                return read.ToString();
            }
        }

        throw new FormatException($"The text that begins at character {start + 1} of the condition has no closing {quote}.");
    }

    /// <summary>The next character that is no space; 0 at the end.</summary>
    protected char Peek()
    {
        while (At < All.Length && char.IsWhiteSpace(All[At]))
        {
            At++;
        }

        return At < All.Length ? All[At] : '\0';
    }

    protected bool TrySign(string sign)
    {
        Peek();
        if (!All.AsSpan(At).StartsWith(sign, StringComparison.Ordinal))
        {
            return false;
        }

        At += sign.Length;
        return true;
    }

    protected bool TryWord(string word)
    {
        Peek();
        var end = At + word.Length;
        if (!All.AsSpan(At).StartsWith(word, StringComparison.OrdinalIgnoreCase)
            || (end < All.Length && (char.IsLetterOrDigit(All[end]) || All[end] is '_' or '.' or '[')))
        {
            return false;
        }

        At = end;
        return true;
    }

    protected FormatException Expected(string what, int? at = null)
    {
        Peek();
        var start = at ?? At;
        return new FormatException(start >= All.Length
            ? $"The condition ends where {what} is expected."
            : $"At character {start + 1} of the condition, "
                + $"'{Texts.Cut(All[start..], Math.Min(20, All.Length - start))}' stands where {what} is expected.");
    }
}
