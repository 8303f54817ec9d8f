using System.Text;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>
/// The path of a nested field: <c>address.city</c>, and <c>`first.name`.short</c> where a name has dots.
/// </summary>
internal static class FieldPath
{
    private const char Quote = '`';

    /// <exception cref="ConfigException">A backtick is not closed.</exception>
    public static IReadOnlyList<string> Parse(string text)
    {
        var steps = new List<string>();
        var position = 0;
        while (position <= text.Length)
        {
            if (position < text.Length && text[position] == Quote)
            {
                steps.Add(ReadQuotedName(text, ref position));
            }
            else
            {
                var dot = text.IndexOf('.', position);
                var end = dot < 0 ? text.Length : dot;
                steps.Add(text[position..end]);
                position = end + 1;
            }
        }

        return steps;
    }

    /// <summary>
    /// Reads a name in backticks. A backtick closes the name only if a dot or the end of the text follows it. A
    /// backslash escapes a backtick.
    /// </summary>
    private static string ReadQuotedName(string text, ref int position)
    {
        var name = new StringBuilder();
        for (var i = position + 1; i < text.Length; i++)
        {
            char? next = i + 1 < text.Length ? text[i + 1] : null;
            if (text[i] == '\\' && next == Quote)
            {
                name.Append(Quote);
                i++;
            }
            else if (text[i] == Quote && next is null or '.')
            {
                // Skip the closing backtick and the dot.
                position = i + 2;
                return name.ToString();
            }
            else
            {
                name.Append(text[i]);
            }
        }

        throw new ConfigException(
            $"The backtick at position {position} of {text} is never closed. Close it, or write \\` for the character itself.");
    }
}
