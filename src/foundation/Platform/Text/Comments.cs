using System.Text.RegularExpressions;

namespace Milena.Platform.Text;

/// <summary>Finds and blanks out the comments in the text of one language.</summary>
internal sealed partial class Comments
{
    private readonly Regex _parts;

    /// <param name="parts">
    /// Captures comments in the group <c>comment</c>. It also matches quoted strings, so that comment markers inside
    /// them are skipped.
    /// </param>
    private Comments(Regex parts) => _parts = parts;

    /// <summary>The comments of SQL.</summary>
    public static Comments Sql { get; } = new(SqlParts());

    /// <summary>The comments of JSON and Protobuf.</summary>
    public static Comments Json { get; } = new(JsonParts());

    /// <summary>The text with blanks in place of its comments. All else keeps its position, line and column.</summary>
    public string Blank(string text) => _parts.Replace(text, BlankIfComment);

    private static string BlankIfComment(Match part)
    {
        if (!part.Groups["comment"].Success)
        {
            return part.Value;
        }

        return string.Concat(part.Value.Select(character => character is '\r' or '\n' ? character : ' '));
    }

    [GeneratedRegex("""'[^']*'|"[^"]*"|`[^`]*`|(?<comment>--.*|/\*[\s\S]*?(\*/|\z))""")]
    private static partial Regex SqlParts();

    [GeneratedRegex("""["](?>[^"\\\n]+|\\.)*"?|(?<comment>//.*|/\*[\s\S]*?(\*/|\z))""")]
    private static partial Regex JsonParts();
}
