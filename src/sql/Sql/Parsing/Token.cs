namespace Milena.Sql.Parsing;

internal enum TokenKind
{
    /// <summary>Folded to upper case.</summary>
    Word,

    /// <summary>In quotes or back-ticks: as it was written.</summary>
    QuotedName,
    Text,
    Integer,

    /// <summary>A number with a decimal point.</summary>
    Decimal,

    /// <summary>A number with an exponent.</summary>
    Double,
    Symbol,

    /// <summary>Such as $1. The text is the number.</summary>
    Parameter,
    End,
}

/// <param name="Text">Without quotes.</param>
/// <param name="Start">Where it stands in the statements' text.</param>
internal readonly record struct Token(TokenKind Kind, string Text, int Start, int End)
{
    public bool Is(string text) => Kind is TokenKind.Word or TokenKind.Symbol && Text == text;

    public override string ToString() => Kind switch
    {
        TokenKind.End => "the end",
        _ => $"'{Text}'",
    };
}
