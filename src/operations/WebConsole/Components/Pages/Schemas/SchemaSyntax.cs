using System.Text.RegularExpressions;

namespace Milena.WebConsole.Components.Pages.Schemas;

/// <summary>
/// Splits the text of a schema into tokens for colouring. Any text is accepted, and no character is lost.
/// </summary>
internal static partial class SchemaSyntax
{
    /// <summary>Longer texts are not highlighted, because the server holds a rendered element for each token.</summary>
    private const int MaxLength = 200_000;

    private const string Quoted = """ "(?>(\\.|[^"\\\n])*) """;
    private const string Literal = @"(?<literal> -?\b\d[\w.+-]* | \b(true|false|null)\b )";
    private const RegexOptions Options = RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture;

    /// <param name="Kind">The suffix of the token's CSS class; null for plain text.</param>
    public readonly record struct Token(string Text, string? Kind);

    /// <param name="type">AVRO, JSON or PROTOBUF.</param>
    public static List<List<Token>> LinesOf(string type, string text)
    {
        List<List<Token>> lines = [[]];
        var position = 0;
        var tokenPattern = type == "PROTOBUF" ? Protobuf() : Json();
        var textToColour = text.Length > MaxLength ? "" : text;
        foreach (Match match in tokenPattern.Matches(textToColour))
        {
            AddTokens(text[position..match.Index], null);
            AddTokens(match.Value, match.Groups.Values.Last(group => group.Success).Name);
            position = match.Index + match.Length;
        }

        AddTokens(text[position..], null);
        return lines;

        void AddTokens(string part, string? kind)
        {
            var pieces = part.Split('\n');
            lines[^1].Add(new Token(pieces[0], kind));
            lines.AddRange(pieces.Skip(1).Select(piece => new List<Token> { new(piece, kind) }));
        }
    }

    [GeneratedRegex($"""(?<name> {Quoted}"(?=\s*:) ) | (?<string> {Quoted}"? ) | {Literal}""", Options)]
    private static partial Regex Json();

    [GeneratedRegex(
        $"""
        (?<comment> //.* | /\*[\s\S]*?(\*/|\z) ) | (?<string> {Quoted}"? | '(?>(\\.|[^'\\\n])*)'? ) | {Literal}
        | (?<keyword> \b(syntax|edition)\b
            | \b(package|import|option|message|enum|oneof|repeated|optional|required|reserved|extend|extensions|service|rpc|returns)\b(?!\s*=) )
        | (?<name> \b(double|float|[su]?int(32|64)|s?fixed(32|64)|bool|string|bytes|map)\b(?!\s*=) )
        """,
        Options)]
    private static partial Regex Protobuf();
}
