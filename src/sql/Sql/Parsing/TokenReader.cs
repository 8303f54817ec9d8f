namespace Milena.Sql.Parsing;

/// <summary>Steps through the tokens of statements, in either dialect.</summary>
internal abstract class TokenReader(string text, List<Token> tokens)
{
    /// <summary>Deeper expressions would overflow the stack.</summary>
    protected const int MaxDepth = 300;

    private int _depth;

    /// <summary>The index of the current token.</summary>
    protected int TokenIndex { get; set; }

    protected string Text => text;

    protected List<Token> Tokens => tokens;

    protected Token Current => tokens[TokenIndex];

    protected Token PreviousToken => tokens[Math.Max(0, TokenIndex - 1)];

    protected Token Peek(int ahead = 1) => tokens[Math.Min(TokenIndex + ahead, tokens.Count - 1)];

    protected string GetTextFrom(int start)
    {
        StatementBudget.Step(2L * (PreviousToken.End - start));
        return text[start..PreviousToken.End];
    }

    protected Token Take()
    {
        StatementBudget.Step();
        var token = Current;
        TokenIndex = Math.Min(TokenIndex + 1, tokens.Count - 1);
        return token;
    }

    /// <summary>Takes these words or symbols, if all of them come next.</summary>
    protected bool TryTake(params ReadOnlySpan<string> words)
    {
        for (var i = 0; i < words.Length; i++)
        {
            if (!Peek(i).Is(words[i]))
            {
                return false;
            }
        }

        TokenIndex += words.Length;
        return true;
    }

    protected void Expect(params ReadOnlySpan<string> words)
    {
        foreach (var word in words)
        {
            if (!TryTake(word))
            {
                throw Wrong($"expected {word}, and found {Current}");
            }
        }
    }

    /// <summary>Creates a syntax error at the current token.</summary>
    protected abstract SqlException Wrong(string problem);

    protected List<T> ReadSeparated<T>(Func<T> read, string separator = ",")
    {
        var items = new List<T> { read() };
        while (TryTake(separator))
        {
            items.Add(read());
        }

        return items;
    }

    /// <summary>Reads a construct that can be nested, and limits the depth.</summary>
    protected T ReadNested<T>(Func<T> read)
    {
        _depth++;
        if (_depth > MaxDepth)
        {
            throw Wrong($"more than {MaxDepth} expressions are within each other");
        }

        StatementBudget.Step();
        var result = read();
        _depth--;
        return result;
    }
}
