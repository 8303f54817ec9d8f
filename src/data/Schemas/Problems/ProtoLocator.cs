using System.Text.RegularExpressions;

namespace Milena.Schemas;

/// <summary>Maps a path in a .proto file to a line number.</summary>
internal static class ProtoLocator
{
    /// <param name="steps">Names of messages and oneofs, and numbers of fields.</param>
    /// <returns>The zero-based line of the deepest step that exists; null if none does.</returns>
    public static int? FindLine(string text, IReadOnlyList<string> steps)
    {
        var lines = text.Split('\n');
        var from = 0;
        var to = lines.Length;
        int? deepestLine = null;
        foreach (var step in steps)
        {
            var isFieldNumber = step.All(char.IsAsciiDigit);
            // Match a field number such as "= 3;" or "= 3 [", or a declaration such as "message Name".
            var pattern = isFieldNumber ? $@"=\s*{step}\s*[;\[]" : $@"\b(message|oneof|enum)\s+{Regex.Escape(step)}\b";
            if (FindMatchingLine(lines, pattern, from, to, isFieldNumber) is not { } line)
            {
                break;
            }

            deepestLine = line;
            from = line + 1;
            to = FindEndOfBlock(lines, line);
        }

        return deepestLine;
    }

    /// <summary>
    /// Finds the first matching line. A search for a field number skips nested messages, which have their own numbers.
    /// </summary>
    private static int? FindMatchingLine(string[] lines, string pattern, int from, int to, bool isFieldNumber)
    {
        for (var line = from; line < to; line++)
        {
            if (Regex.IsMatch(lines[line], pattern, RegexOptions.None, TimeSpan.FromSeconds(1)))
            {
                return line;
            }

            if (isFieldNumber && Regex.IsMatch(lines[line], @"^\s*(message|enum)\b.*\{"))
            {
                line = Math.Max(line, FindEndOfBlock(lines, line) - 1);
            }
        }

        return null;
    }

    /// <returns>The line after the end of the block that begins in the given line.</returns>
    private static int FindEndOfBlock(string[] lines, int firstLine)
    {
        var depth = 0;
        for (var line = firstLine; line < lines.Length; line++)
        {
            depth += lines[line].Count(character => character == '{')
                - lines[line].Count(character => character == '}');
            if (depth <= 0)
            {
                return line + 1;
            }
        }

        return lines.Length;
    }
}
