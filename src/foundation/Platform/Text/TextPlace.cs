using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Milena.Platform.Text;

/// <summary>A one-based line and column in a file.</summary>
internal readonly partial record struct TextPlace(int Line, int Column)
{
    /// <summary>The line and column of a character, given by its index from 0.</summary>
    public static TextPlace Of(string text, int position)
    {
        var before = text.AsSpan(0, position);
        return new TextPlace(before.Count('\n') + 1, position - before.LastIndexOf('\n'));
    }

    /// <summary>The message of a JSON error, without the zero-based position that .NET appends.</summary>
    public static string ReasonOf(JsonException error) => error.Message.Split(" LineNumber:")[0];

    /// <summary>
    /// Rewrites an error about a fragment that starts at this place, so that its position is relative to the whole
    /// file.
    /// </summary>
    /// <param name="file">Null for a text without a name.</param>
    /// <param name="error">
    /// The message. It may start with a position in the fragment: <c>line 2, column 5: </c> or ksqlDB's
    /// <c>line 2:5: </c>.
    /// </param>
    public string Locate(string? file, string error)
    {
        var name = file is null ? "" : $"{file}, ";
        if (PlaceInPart().Match(error) is not { Success: true } place)
        {
            return $"{name}line {Line}: {error}";
        }

        var line = ParseGroup("line");
        var column = ParseGroup("column");
        var lineInFile = Line + line - 1;
        var columnInFile = line == 1 ? Column + column - 1 : column;
        return $"{name}line {lineInFile}{place.Groups["between"]}{columnInFile}: {error[place.Length..]}";

        int ParseGroup(string group) => int.Parse(place.Groups[group].ValueSpan, CultureInfo.InvariantCulture);
    }

    [GeneratedRegex("^[Ll]ine (?<line>[0-9]{1,9})(?<between>, column |:)(?<column>[0-9]{1,9}): ")]
    private static partial Regex PlaceInPart();
}
