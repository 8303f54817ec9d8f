using System.Text;

namespace Milena.Schemas;

/// <summary>
/// The JSON string of google.protobuf.FieldMask: <c>user.displayName,photo</c> for the paths <c>user.display_name</c>
/// and <c>photo</c> in its field 1.
/// </summary>
internal static class ProtoFieldMasks
{
    private const int PathsField = 1;

    /// <exception cref="FormatException">A path cannot be written in this form.</exception>
    public static string FormatPaths(ProtoShape shape, ReadOnlySpan<byte> data, int depth)
    {
        using var occurrences = ProtoOccurrences.Find(shape, data, depth);
        var text = new StringBuilder();
        for (var i = 0; i < occurrences.Count; i++)
        {
            var decoder = new ProtoDecoder(data, occurrences.GetTagStart(i));
            decoder.TryReadTag(out var number, out var wire);
            decoder.TryReadContent(number, wire, depth, out var content);
            var path = Encoding.UTF8.GetString(content);
            var name = ProtoDescriptors.ToJsonName(path);
            // Refuse a path that would be read back as a different path.
            if (ToSnakeCase(name) != path || path.Contains(',', StringComparison.Ordinal))
            {
                throw new FormatException($"The path '{path}' has no form in JSON.");
            }

            if (i > 0)
            {
                text.Append(',');
            }

            text.Append(name);
        }

        return text.ToString();
    }

    /// <exception cref="FormatException">A path has underscores.</exception>
    public static void Write(ProtoEncoder encoder, string text)
    {
        if (text.Length == 0)
        {
            return;
        }

        foreach (var name in text.Split(','))
        {
            if (name.Contains('_', StringComparison.Ordinal))
            {
                throw new FormatException(
                    $"The path '{name}' has an underscore; in JSON the next letter is a capital instead.");
            }

            encoder.WriteTag(PathsField, ProtoWire.Length);
            encoder.WriteContent(Encoding.UTF8.GetBytes(ToSnakeCase(name)));
        }
    }

    private static string ToSnakeCase(string name) =>
        string.Concat(name.Select(c => char.IsAsciiLetterUpper(c) ? $"_{char.ToLowerInvariant(c)}" : c.ToString()));
}
