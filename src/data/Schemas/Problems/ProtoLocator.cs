using System.Text.RegularExpressions;

namespace Milena.Schemas;

/// <summary>Finds places in the text of a .proto file.</summary>
internal static class ProtoLocator
{
    /// <param name="steps">Names of messages and oneofs, and numbers of fields.</param>
    /// <returns>The line of the deepest step that is there, counted from 0; null for none.</returns>
    public static int? FindLine(string text, IReadOnlyList<string> steps)
    {
        var lines = text.Split('\n');
        var from = 0;
        var to = lines.Length;
        int? found = null;
        foreach (var step in steps)
        {
            var isNumber = step.All(char.IsAsciiDigit);
            var pattern = isNumber ? $@"=\s*{step}\s*[;\[]" : $@"\b(message|oneof|enum)\s+{Regex.Escape(step)}\b";
            if (FindIn(lines, pattern, from, to, isNumber) is not { } line)
            {
                break;
            }

            found = line;
            from = line + 1;
            to = EndOfBlock(lines, line);
        }

        return found;
    }

    /// <summary>Finds the first matching line. A search for a field number skips nested messages, which have their own numbers.</summary>
    private static int? FindIn(string[] lines, string pattern, int from, int to, bool isNumber)
    {
        for (var line = from; line < to; line++)
        {
            if (Regex.IsMatch(lines[line], pattern, RegexOptions.None, TimeSpan.FromSeconds(1)))
            {
                return line;
            }

            if (isNumber && Regex.IsMatch(lines[line], @"^\s*(message|enum)\b.*\{"))
            {
                line = Math.Max(line, EndOfBlock(lines, line) - 1);
            }
        }

        return null;
    }

    /// <returns>The line after the end of the block that begins in the given line.</returns>
    private static int EndOfBlock(string[] lines, int first)
    {
        var depth = 0;
        for (var line = first; line < lines.Length; line++)
        {
            depth += lines[line].Count(character => character == '{') - lines[line].Count(character => character == '}');
            if (depth <= 0)
            {
                return line + 1;
            }
        }

        return lines.Length;
    }
}
