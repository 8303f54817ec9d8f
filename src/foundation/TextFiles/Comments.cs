using System.Text.RegularExpressions;

namespace Milena.TextFiles;

/// <summary>Where the comments of a syntax are.</summary>
public sealed partial class Comments
{
    private readonly Regex _parts;

    /// <param name="parts">
    /// Matches comments as the group <c>comment</c>, and quoted texts, in which no comment begins.
    /// </param>
    private Comments(Regex parts) => _parts = parts;

    /// <summary>The comments of SQL.</summary>
    public static Comments Sql { get; } = new(SqlParts());

    /// <summary>Those of JSON and Protobuf.</summary>
    public static Comments Json { get; } = new(JsonParts());

    /// <summary>The comments of Java's properties files.</summary>
    public static Comments Properties { get; } = new(PropertiesParts());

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

    [GeneratedRegex(@"(?<!\\\r?\n)^[ \t]*(?<comment>[#!][^\r\n]*)", RegexOptions.Multiline)]
    private static partial Regex PropertiesParts();
}
