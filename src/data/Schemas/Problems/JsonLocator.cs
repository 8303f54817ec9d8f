using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Maps a path in a JSON document to a line number.</summary>
internal static class JsonLocator
{
    /// <param name="steps">The path: names of members, and indexes of items.</param>
    /// <returns>
    /// The zero-based line of the deepest step that exists; null if none does, or if the text is not JSON.
    /// </returns>
    public static int? FindLine(string text, IReadOnlyList<string> steps)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        var reader = new Utf8JsonReader(bytes);
        long? deepestPosition = null;
        try
        {
            reader.Read();
            foreach (var step in steps)
            {
                if (!TryMoveToChild(ref reader, step, out var position))
                {
                    break;
                }

                deepestPosition = position;
            }
        }
        catch (JsonException)
        {
            // Keep the position that was found before the syntax error.
        }

        if (deepestPosition is null)
        {
            return null;
        }

        return bytes.AsSpan(0, (int)deepestPosition.Value).Count((byte)'\n');
    }

    /// <summary>
    /// Moves the reader from the start of an object or array to the start of one of its members or items.
    /// </summary>
    /// <param name="position">Where the item, or the name of the member, begins.</param>
    private static bool TryMoveToChild(ref Utf8JsonReader reader, string step, out long position)
    {
        position = 0;
        return reader.TokenType switch
        {
            JsonTokenType.StartArray => TryMoveToItem(ref reader, step, out position),
            JsonTokenType.StartObject => TryMoveToMember(ref reader, step, out position),
            _ => false,
        };
    }

    private static bool TryMoveToItem(ref Utf8JsonReader reader, string indexText, out long position)
    {
        position = 0;
        if (!int.TryParse(indexText, NumberStyles.None, CultureInfo.InvariantCulture, out var itemsToSkip))
        {
            return false;
        }

        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            if (itemsToSkip == 0)
            {
                position = reader.TokenStartIndex;
                return true;
            }

            reader.Skip();
            itemsToSkip--;
        }

        return false;
    }

    private static bool TryMoveToMember(ref Utf8JsonReader reader, string name, out long position)
    {
        position = 0;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var hasName = reader.ValueTextEquals(name);
            position = reader.TokenStartIndex;
            reader.Read();
            if (hasName)
            {
                return true;
            }

            reader.Skip();
        }

        return false;
    }
}
