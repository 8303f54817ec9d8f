using System.Text.RegularExpressions;

namespace Milena.Connectors.MySql;

/// <param name="Word">The text in upper case, for matching keywords. Empty if the token can only be a name.</param>
internal readonly record struct Token(string Text, string Word)
{
    public bool CanBeName { get; init; }

    /// <summary>Whether this is a dot without a name right before it, as in <c>ALTER TABLE .orders</c>.</summary>
    public bool IsLeadingDot { get; init; }
}

/// <summary>Splits an SQL statement into tokens, without its comments and strings.</summary>
internal static partial class Tokenizer
{
    private const string Letter = @"[\w$\u0080-\uFFFF]";

    /// <summary>
    /// The server executes the content of <c>/*! */</c>, so only its delimiters are skipped. A part of a qualified name
    /// is never a keyword.
    /// </summary>
    private const string Common = @"(?<skip>/\*M?!\d*|\*/|/\*.*?\*/|(?:\#|--(?=[\x00-\x20\x7F]))[^\n]*)|`(?:[^`]|``)*`"
        + $@"|(?<part>(?<=\.){Letter}+|(?>{Letter}+)(?=\.{Letter}))|(?<word>{Letter}+)|(?<dot>(?<!{Letter}|[`""])\.)";

    public static List<Token> SplitStatement(string text, bool hasBackslashEscapes)
    {
        var pattern = hasBackslashEscapes ? Tokens() : TokensWithoutEscapes();
        var tokens = pattern.Matches(text).Where(match => !match.Groups["skip"].Success).Select(CreateToken).ToList();
        while (FindEndOfSettings(tokens) is { } end)
        {
            tokens.RemoveRange(0, end);
        }

        return tokens;
    }

    /// <returns>The index after MariaDB's prefix <c>SET STATEMENT ... FOR</c>; null if there is none.</returns>
    private static int? FindEndOfSettings(List<Token> tokens)
    {
        if (tokens is not [{ Word: "SET" }, { Word: "STATEMENT" }, ..])
        {
            return null;
        }

        var depth = 0;
        foreach (var (index, token) in tokens.Index())
        {
            switch (token.Word)
            {
                case "(":
                    depth++;
                    break;
                case ")":
                    depth--;
                    break;
                case "FOR" when depth == 0:
                    return index + 1;
            }
        }

        return null;
    }

    private static Token CreateToken(Match match)
    {
        var text = match.Value;
        var isQuoted = text[0] is '`' or '"' && text.Length > 1;
        if (isQuoted)
        {
            var quote = text[..1];
            text = text[1..^1].Replace(quote + quote, quote, StringComparison.Ordinal);
        }

        if (isQuoted || match.Groups["part"].Success)
        {
            return new Token(text, Word: "") { CanBeName = true };
        }

        return new Token(text, text.ToUpperInvariant())
        {
            CanBeName = match.Groups["word"].Success,
            IsLeadingDot = match.Groups["dot"].Success,
        };
    }

    [GeneratedRegex(Common + """|(?<skip>'(?>[^'\\]+|\\.)*')|"(?>[^"\\]+|\\.|"")*"|\S""", RegexOptions.Singleline)]
    private static partial Regex Tokens();

    [GeneratedRegex(Common + """|(?<skip>'[^']*')|"(?>[^"]+|"")*"|\S""", RegexOptions.Singleline)]
    private static partial Regex TokensWithoutEscapes();
}
