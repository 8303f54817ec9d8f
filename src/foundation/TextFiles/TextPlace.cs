using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Milena.TextFiles;

/// <summary>A place in a file, counted from 1 as editors do.</summary>
public readonly partial record struct TextPlace(int Line, int Column)
{
    /// <summary>The line and column of a character, given by its index from 0.</summary>
    public static TextPlace Of(string text, int position)
    {
        var before = text.AsSpan(0, position);
        return new TextPlace(before.Count('\n') + 1, position - before.LastIndexOf('\n'));
    }

    /// <summary>The error of .NET's parser without its own place, which counts from 0.</summary>
    public static string ReasonOf(JsonException error) => error.Message.Split(" LineNumber:")[0];

    /// <summary>
    /// Turns an error about a part of a file, which begins at this place, into an error about the file.
    /// </summary>
    /// <param name="file">Null for a text without a name.</param>
    /// <param name="error">
    /// May begin with a place in the part: <c>line 2, column 5: </c>, or ksqlDB's <c>line 2:5: </c>.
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
