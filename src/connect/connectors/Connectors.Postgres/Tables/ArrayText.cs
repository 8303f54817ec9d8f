using System.Text;

namespace Milena.Connectors.Postgres;

/// <summary>Reads arrays as the server writes them: <c>{1,NULL,"a, b"}</c>.</summary>
internal static class ArrayText
{
    /// <returns>The text of each element, or null for an SQL NULL.</returns>
    /// <exception cref="DataException">
    /// The array has several dimensions, for which Connect's data have no type.
    /// </exception>
    public static IEnumerable<string?> Read(string text)
    {
        // Skip the bounds that precede an array whose lower bound is not 1, as in [0:2]={1,2,3}.
        var position = text.IndexOf('{') + 1;
        while (text[position] != '}')
        {
            if (text[position] == '{')
            {
                throw new DataException($"The array {text} has several dimensions.");
            }

            var element = ReadElement(text, ref position);
            if (text[position] == ',')
            {
                position++;
            }

            yield return element;
        }
    }

    private static string? ReadElement(string text, ref int position)
    {
        if (text[position] != '"')
        {
            var unquoted = ReadUntil(text, ref position, terminators: ",}");
            return unquoted.Equals("NULL") ? null : unquoted.ToString();
        }

        position++; // The opening quote.
        var quoted = ReadUntil(text, ref position, terminators: "\"");
        position++; // The closing quote.
        return quoted.ToString();
    }

    /// <summary>A backslash escapes the next character.</summary>
    private static StringBuilder ReadUntil(string text, ref int position, ReadOnlySpan<char> terminators)
    {
        var element = new StringBuilder();
        while (!terminators.Contains(text[position]))
        {
            if (text[position] == '\\')
            {
                position++;
            }

            element.Append(text[position]);
            position++;
        }

        return element;
    }
}
