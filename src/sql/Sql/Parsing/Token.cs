namespace Milena.Sql.Parsing;

internal enum TokenKind
{
    /// <summary>A keyword or unquoted name, converted to upper case.</summary>
    Word,

    /// <summary>A name in double quotes or back-ticks, with its case preserved.</summary>
    QuotedName,

    /// <summary>A string literal.</summary>
    Text,
    Integer,

    /// <summary>A number with a decimal point.</summary>
    Decimal,

    /// <summary>A number with an exponent.</summary>
    Double,
    Symbol,

    /// <summary>A positional parameter such as $1. The token's text is the number.</summary>
    Parameter,
    End,
}

/// <param name="Text">The token's text, without enclosing quotes.</param>
/// <param name="Start">The index of the token's first character in the SQL text.</param>
internal readonly record struct Token(TokenKind Kind, string Text, int Start, int End)
{
    public bool Is(string text) => Kind is TokenKind.Word or TokenKind.Symbol && Text == text;

    public override string ToString() => Kind switch
    {
        TokenKind.End => "the end",
        _ => $"'{Text}'",
    };
}
