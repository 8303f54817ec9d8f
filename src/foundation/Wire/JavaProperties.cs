using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Wire;

/// <summary>The format of Java's properties files, in which Kafka's own configuration is written.</summary>
internal static partial class JavaProperties
{
    private static readonly char[] Blanks = [' ', '\t', '\f'];

    /// <summary>Reads the text of a properties file.</summary>
    /// <returns>The keys and values in file order, including duplicate keys.</returns>
    /// <exception cref="FormatException">An escape is not valid; the message names the line.</exception>
    public static IEnumerable<KeyValuePair<string, string>> Parse(string text) =>
        ReadLogicalLines(text).Select(line => ParseProperty(line.Text, line.Number));

    /// <summary>
    /// The lines that are neither comments nor empty. A line that ends in a backslash is joined with the next.
    /// </summary>
    private static IEnumerable<(string Text, int Number)> ReadLogicalLines(string text)
    {
        var reader = new StringReader(text);
        var joined = new StringBuilder();
        var isContinued = false;
        var lineNumber = 0;
        var firstLineNumber = 0;
        while (reader.ReadLine() is { } line)
        {
            lineNumber++;
            line = line.TrimStart(Blanks);
            if (!isContinued)
            {
                firstLineNumber = lineNumber;
                if (line.Length == 0 || line[0] is '#' or '!')
                {
                    continue;
                }
            }

            // An even number of trailing backslashes are escaped backslashes, not a line continuation.
            isContinued = (line.Length - line.TrimEnd('\\').Length) % 2 == 1;
            joined.Append(isContinued ? line[..^1] : line);
            if (!isContinued)
            {
                yield return (joined.ToString(), firstLineNumber);
                joined.Clear();
            }
        }

        if (isContinued)
        {
            yield return (joined.ToString(), firstLineNumber);
        }
    }

    /// <summary>
    /// A key ends at the first '=', ':' or blank that is not escaped; blanks around the separator belong to neither
    /// side.
    /// </summary>
    private static KeyValuePair<string, string> ParseProperty(string line, int lineNumber)
    {
        var end = 0;
        while (end < line.Length && line[end] is not ('=' or ':' or ' ' or '\t' or '\f'))
        {
            end += line[end] == '\\' ? 2 : 1;
        }

        end = Math.Min(end, line.Length);
        var value = line[end..].TrimStart(Blanks);
        if (value is ['=' or ':', ..])
        {
            value = value[1..].TrimStart(Blanks);
        }

        return new(Unescape(line[..end], lineNumber), Unescape(value, lineNumber));
    }

    private static string Unescape(string text, int lineNumber) =>
        Escape().Replace(text, match => match.Groups["letter"].Value switch
        {
            "t" => "\t",
            "n" => "\n",
            "r" => "\r",
            "f" => "\f",
            "u" => DecodeUnicodeEscape(match.Groups["code"], lineNumber),
            var other => other,
        });

    private static string DecodeUnicodeEscape(Group code, int lineNumber)
    {
        if (!code.Success)
        {
            throw new FormatException($"Line {lineNumber}: '\\u' begins no character. A backslash is written as two.");
        }

        var character = (char)int.Parse(code.Value, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        return character.ToString();
    }

    [GeneratedRegex(@"\\(?:(?<letter>u)(?<code>[0-9A-Fa-f]{4})|(?<letter>.)|$)", RegexOptions.Singleline)]
    private static partial Regex Escape();
}
