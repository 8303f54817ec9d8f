using System.Globalization;

namespace Milena.Schemas.Rules;

/// <summary>
/// Finds and preserves the fields in Protobuf data that its schema does not declare. The data must already have been
/// read successfully, because this class does not validate it.
/// </summary>
internal static class ProtobufUnknownFields
{
    /// <param name="countsAny">
    /// Whether to also report a <c>google.protobuf.Any</c>, which may hide unknown fields.
    /// </param>
    /// <param name="packedTypes">The types that are searched inside an Any; null for none.</param>
    /// <returns>A description of the first unknown field; null if there is none.</returns>
    public static string? Find(
        ProtoShape shape, ReadOnlySpan<byte> data, bool countsAny, ProtoShapes? packedTypes = null, int depth = 0)
    {
        if (countsAny && shape.Name == "google.protobuf.Any")
        {
            return shape.Name;
        }

        if (packedTypes is not null && shape.Form == ProtoForm.Any)
        {
            var url = ProtoAny.Read(data, out var packed);
            if (ProtoAny.FindShape(packedTypes, url) is { } type)
            {
                return Find(type, packed, countsAny, packedTypes, depth + 1);
            }
        }

        var decoder = new ProtoDecoder(data);
        while (decoder.TryReadTag(out var number, out var wire))
        {
            if (shape.Find(number) is not { } field || !field.Accepts(wire))
            {
                return $"The field {number} of '{shape.Name}'";
            }

            if (field.Message is null)
            {
                decoder.TrySkip(number, wire, depth);
            }
            else if (decoder.TryReadContent(number, wire, depth, out var content)
                && Find(field.Message, content, countsAny, packedTypes, depth + 1) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    /// <summary>
    /// Writes <paramref name="after"/> with the unknown fields of <paramref name="before"/>. The two may differ only in
    /// scalars.
    /// </summary>
    /// <exception cref="FormatException">The two inputs do not contain the same nested messages.</exception>
    public static void WriteWithUnknownFields(
        ProtoShape shape, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after, ProtoEncoder output, int depth = 0)
    {
        if (shape.Form != ProtoForm.Fields)
        {
            // Rules for fields do not look into well-known types.
            output.WriteRaw(before);
            return;
        }

        using var unknown = new ProtoEncoder();
        var messages = SplitOffUnknownFields(shape, before, unknown, depth);
        var counts = new Dictionary<int, int>();
        var decoder = new ProtoDecoder(after);
        for (var start = 0; decoder.TryReadTag(out var number, out var wire); start = decoder.Position)
        {
            if (shape.Find(number) is not { Message: { } type } field)
            {
                decoder.TrySkip(number, wire, depth);
                output.WriteRaw(after[start..decoder.Position]);
                continue;
            }

            decoder.TryReadContent(number, wire, depth, out var content);
            var existedBefore = messages.Remove(IdentifyOccurrence(field, content, counts), out var originalBytes);
            if (!existedBefore && field.IsRepeated)
            {
                throw CreateLostFieldsError(shape);
            }

            using var inner = new ProtoEncoder();
            WriteWithUnknownFields(type, originalBytes?.ToArray(), content, inner, depth + 1);
            output.WriteTag(number, wire);
            if (wire == ProtoWire.StartGroup)
            {
                output.WriteRaw(inner.Written);
                output.WriteTag(number, ProtoWire.EndGroup);
            }
            else
            {
                output.WriteContent(inner.Written);
            }
        }

        // The remaining messages are missing from the new data. That is allowed only for members of a oneof, where a
        // later member replaces an earlier one.
        if (messages.Keys.Any(place => shape.Find(place.Number)!.OneOf < 0))
        {
            throw CreateLostFieldsError(shape);
        }

        output.WriteRaw(unknown.Written);
    }

    /// <summary>
    /// Copies a message's unknown fields to <paramref name="unknown"/>, and returns its nested messages.
    /// </summary>
    private static Dictionary<(int Number, string Item), List<byte>> SplitOffUnknownFields(
        ProtoShape shape, ReadOnlySpan<byte> data, ProtoEncoder unknown, int depth)
    {
        var messages = new Dictionary<(int Number, string Item), List<byte>>();
        var counts = new Dictionary<int, int>();
        var decoder = new ProtoDecoder(data);
        for (var start = 0; decoder.TryReadTag(out var number, out var wire); start = decoder.Position)
        {
            if (shape.Find(number) is not { } field || !field.Accepts(wire))
            {
                decoder.TrySkip(number, wire, depth);
                unknown.WriteRaw(data[start..decoder.Position]);
            }
            else if (field.Message is null)
            {
                decoder.TrySkip(number, wire, depth);
            }
            else if (decoder.TryReadContent(number, wire, depth, out var content))
            {
                // Protobuf merges repeated occurrences of a singular message, so their bytes are concatenated. In a
                // map, a later entry replaces an earlier one with the same key.
                var place = IdentifyOccurrence(field, content, counts);
                if (field.IsMap || !messages.TryGetValue(place, out var bytes))
                {
                    messages[place] = bytes = [];
                }

                bytes.AddRange(content);
            }
        }

        return messages;
    }

    /// <summary>Entries of a map are distinguished by their keys, and items of a list by their positions.</summary>
    private static (int Number, string Item) IdentifyOccurrence(
        ProtoFieldShape field, ReadOnlySpan<byte> content, Dictionary<int, int> counts)
    {
        if (field.IsMap)
        {
            return (field.Number, ReadMapKey(content));
        }

        if (!field.IsRepeated)
        {
            return (field.Number, "");
        }

        var position = counts.GetValueOrDefault(field.Number) + 1;
        counts[field.Number] = position;
        return (field.Number, position.ToString(CultureInfo.InvariantCulture));
    }

    /// <returns>Empty for the default key, which writers may leave out.</returns>
    private static string ReadMapKey(ReadOnlySpan<byte> entry)
    {
        var key = "";
        var decoder = new ProtoDecoder(entry);
        while (decoder.TryReadTag(out var number, out var wire))
        {
            // The key is field 1 of a map entry.
            if (number != 1 || wire == ProtoWire.StartGroup)
            {
                decoder.TrySkip(number, wire, 0);
            }
            else if (wire == ProtoWire.Length)
            {
                decoder.TryReadContent(number, wire, 0, out var text);
                key = Convert.ToHexString(text);
            }
            else
            {
                decoder.TryReadBits(wire, out var bits);
                key = bits == 0 ? "" : bits.ToString(CultureInfo.InvariantCulture);
            }
        }

        return key;
    }

    private static FormatException CreateLostFieldsError(ProtoShape shape) =>
        new($"Fields within '{shape.Name}' are not in the schema, and would be lost.");
}
