namespace Milena.Schemas.Rules;

/// <summary>
/// Searches the messages that are packed in a <c>google.protobuf.Any</c>, which rules for fields do not reach. The data
/// must already have been read successfully.
/// </summary>
/// <param name="isSecret">Whether a field, given by its full name and its inline tags, is to be encrypted.</param>
internal sealed class ProtobufPackedFields(ProtoShapes shapes, Func<string, IReadOnlyList<string>, bool> isSecret)
{
    /// <returns>The full name of a packed secret field, or the URL of an unknown type; otherwise null.</returns>
    public string? FindSecret(ProtoShape shape, ReadOnlySpan<byte> data, bool isPacked = false, int depth = 0)
    {
        if (shape.Form == ProtoForm.Any)
        {
            var url = ProtoAny.Read(data, out var packed);
            if (ProtoAny.FindShape(shapes, url) is { } type)
            {
                return FindSecret(type, packed, isPacked: true, depth + 1);
            }

            return packed.IsEmpty ? null : url;
        }

        var decoder = new ProtoDecoder(data);
        while (decoder.TryReadTag(out var number, out var wire))
        {
            var field = shape.Find(number);
            if (isPacked && field is not null && isSecret($"{shape.Name}.{field.Name}", field.Tags))
            {
                return $"{shape.Name}.{field.Name}";
            }

            if (field?.Message is null || !field.Accepts(wire))
            {
                decoder.TrySkip(number, wire, depth);
            }
            else if (decoder.TryReadContent(number, wire, depth, out var content)
                && FindSecret(field.Message, content, isPacked, depth + 1) is { } found)
            {
                return found;
            }
        }

        return null;
    }
}
