using System.Text;

namespace Milena.Schemas;

/// <summary>
/// google.protobuf.Any: a message of any type, with the URL of the type as field 1 and its data as field 2.
/// </summary>
internal static class ProtoAny
{
    public const int TypeUrlField = 1;
    public const int ValueField = 2;

    /// <returns>The URL of the type.</returns>
    public static string Read(ReadOnlySpan<byte> data, out ReadOnlySpan<byte> value)
    {
        var url = "";
        value = [];
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            if (!decoder.TryReadTag(out var number, out var wire))
            {
                throw new FormatException("The message of any type is damaged.");
            }

            if (wire != ProtoWire.Length)
            {
                decoder.TrySkip(number, wire, depth: 0);
            }
            else if (!decoder.TryReadContent(number, wire, depth: 0, out var content))
            {
                throw new FormatException("The message of any type is damaged.");
            }
            else if (number == TypeUrlField)
            {
                url = Encoding.UTF8.GetString(content);
            }
            else if (number == ValueField)
            {
                value = content;
            }
        }

        return url;
    }

    /// <summary>
    /// Finds the type that is named after the last slash of the URL; null if the schema does not know it.
    /// </summary>
    public static ProtoShape? FindShape(ProtoShapes shapes, string url) =>
        shapes.Find(url[(url.LastIndexOf('/') + 1)..]);
}
