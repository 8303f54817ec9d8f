using System.Text;

namespace Milena.Connectors.Syslog;

/// <summary>
/// Parses the structured data that precedes the text in an RFC 5424 message:
/// <c>[origin ip="10.0.0.1" software="su"][meta sequenceId="7"]</c>.
/// </summary>
internal static class StructuredData
{
    /// <param name="at">The start position; on return, the position after the data.</param>
    /// <returns>False if the text is not valid structured data. A single hyphen is valid, and means no data.</returns>
    public static bool TryRead(string text, ref int at, out Dictionary<object, object?>? elements)
    {
        elements = null;
        var i = at;
        if (i < text.Length && text[i] == '-')
        {
            at = i + 1;
            return at == text.Length || text[at] == ' ';
        }

        var parsed = new Dictionary<object, object?>();
        while (i < text.Length && text[i] == '[')
        {
            var end = text.AsSpan(i).IndexOfAny(' ', ']');
            if (end < 2)
            {
                return false;
            }

            var id = text[(i + 1)..(i + end)];
            i += end;
            if (!TryReadValues(text, ref i, out var values))
            {
                return false;
            }

            parsed[id] = values;
        }

        at = i;
        elements = parsed;
        return parsed.Count > 0;
    }

    private static bool TryReadValues(string text, ref int i, out Dictionary<object, object?> values)
    {
        values = [];
        while (i < text.Length)
        {
            if (text[i] == ' ')
            {
                i++;
                continue;
            }

            if (text[i] == ']')
            {
                i++;
                return true;
            }

            var equalsIndex = text.IndexOf('=', i);
            if (equalsIndex < 0 || equalsIndex + 1 >= text.Length || text[equalsIndex + 1] != '"')
            {
                return false;
            }

            var name = text[i..equalsIndex];
            var value = new StringBuilder();
            for (i = equalsIndex + 2; i < text.Length && text[i] != '"'; i++)
            {
                if (text[i] == '\\' && i + 1 < text.Length && text[i + 1] is '"' or '\\' or ']')
                {
                    i++;
                }

                value.Append(text[i]);
            }

            // Skip the closing quote. The values of a repeated name are joined with commas.
            i++;
            values[name] = values.TryGetValue(name, out var earlierValue)
                ? $"{earlierValue},{value}"
                : value.ToString();
        }

        return false;
    }
}
