using System.Text.Json;
using System.Text.Unicode;

namespace Milena.Schemas;

/// <summary>
/// Writes data of a message in Protobuf's JSON mapping. Like Confluent's REST proxy, it includes fields that have their
/// default value.
/// </summary>
/// <param name="showsDefaults">False to write only the fields that are in the data.</param>
internal class ProtoJsonReader(ProtoShapes shapes, ProtoShape shape, bool showsDefaults = true) : IJsonReader
{
    public void Read(ReadOnlySpan<byte> data, Utf8JsonWriter json)
    {
        var path = new DataPath();
        try
        {
            var result = ProtoChecker.Check(shape, data);
            new Value(shapes, json, path, showsDefaults).Read(shape, data, depth: 0);
            // The read above throws for damaged data, with a precise path. But it skips values that a later occurrence
            // of the field overrides, so only the checker finds damage in those.
            if (result == ProtoCompatibility.Damaged)
            {
                throw new FormatException("A value that a later one replaces is damaged.");
            }
        }
        catch (FormatException exception)
        {
            throw path.WithLocation(exception);
        }
    }

    /// <summary>Decodes one Protobuf message and writes it as JSON.</summary>
    private readonly ref struct Value(ProtoShapes shapes, Utf8JsonWriter json, DataPath path, bool showsDefaults)
    {
        private readonly long _outputLimit = JsonValues.GetOutputLimit(json);

        public void Read(ProtoShape shape, ReadOnlySpan<byte> data, int depth)
        {
            if (depth > ProtoDecoder.MaxDepth)
            {
                throw new FormatException($"Messages are nested more than {ProtoDecoder.MaxDepth} levels deep.");
            }

            JsonValues.CheckLimit(json, _outputLimit);
            switch (shape.Form)
            {
                case ProtoForm.Timestamp:
                    json.WriteStringValue(ProtoTimes.FormatTimestamp(data));
                    break;
                case ProtoForm.Duration:
                    json.WriteStringValue(ProtoTimes.FormatDuration(data));
                    break;
                case ProtoForm.FieldMask:
                    json.WriteStringValue(ProtoFieldMasks.FormatPaths(shape, data, depth));
                    break;
                case ProtoForm.OnlyField or ProtoForm.AnyJson:
                    ReadSingleFieldMessage(shape, data, depth);
                    break;
                case ProtoForm.Any:
                    ReadAny(data, depth);
                    break;
                default:
                    json.WriteStartObject();
                    ReadFields(shape, data, depth);
                    json.WriteEndObject();
                    break;
            }
        }

        /// <summary>
        /// Reads a message whose JSON is the JSON of its only field, or of the one field that is set.
        /// </summary>
        private void ReadSingleFieldMessage(ProtoShape shape, ReadOnlySpan<byte> data, int depth)
        {
            using var occurrences = ProtoOccurrences.Find(shape, data, depth);
            if (occurrences.Count > 0)
            {
                ReadField(
                    shape.Fields[occurrences.GetFieldPosition(0)], data, occurrences, 0, occurrences.Count, depth);
            }
            else if (shape.Form == ProtoForm.OnlyField)
            {
                WriteDefault(shape.Fields[0]);
            }
            else
            {
                json.WriteNullValue();
            }
        }

        /// <summary>Reads a google.protobuf.Any. If its type is unknown, its bytes are written in base64.</summary>
        private void ReadAny(ReadOnlySpan<byte> data, int depth)
        {
            var url = ProtoAny.Read(data, out var value);
            json.WriteStartObject();
            if (url.Length > 0)
            {
                json.WriteString("@type", url);
                if (ProtoAny.FindShape(shapes, url) is not { } type)
                {
                    JsonValues.CheckLength(value.Length);
                    json.WriteBase64String("value", value);
                }
                else if (type.Form == ProtoForm.Fields)
                {
                    ReadFields(type, value, depth + 1);
                }
                else
                {
                    json.WritePropertyName("value");
                    Read(type, value, depth + 1);
                }
            }

            json.WriteEndObject();
        }

        private void ReadFields(ProtoShape shape, ReadOnlySpan<byte> data, int depth)
        {
            using var occurrences = ProtoOccurrences.Find(shape, data, depth);
            ReadOnlySpan<ProtoFieldShape> alwaysWritten = showsDefaults
                ? shape.AlwaysWrittenFields
                : shape.RequiredFields;
            var next = 0;
            while (next < occurrences.Count || alwaysWritten.Length > 0)
            {
                // Merge the fields in the data with the fields that are always written. Both lists are sorted by
                // position.
                var position = occurrences.GetFieldPosition(next);
                if (alwaysWritten.Length > 0 && alwaysWritten[0].Position <= position)
                {
                    var field = alwaysWritten[0];
                    alwaysWritten = alwaysWritten[1..];
                    if (field.Position < position)
                    {
                        WriteAbsentField(field);
                        continue;
                    }
                }

                var first = next;
                while (occurrences.GetFieldPosition(next) == position)
                {
                    next++;
                }

                path.Enter(shape.Fields[position].Name);
                json.WritePropertyName(shape.Fields[position].JsonName);
                ReadField(shape.Fields[position], data, occurrences, first, next, depth);
                path.Leave();
            }
        }

        private void WriteAbsentField(ProtoFieldShape field)
        {
            if (field.IsRequired)
            {
                throw new FormatException($"The required field '{field.Name}' is missing.");
            }

            json.WritePropertyName(field.JsonName);
            WriteDefault(field);
        }

        private void WriteDefault(ProtoFieldShape field)
        {
            if (field.IsMap)
            {
                json.WriteStartObject();
                json.WriteEndObject();
            }
            else if (field.IsRepeated)
            {
                json.WriteStartArray();
                json.WriteEndArray();
            }
            else if (field.Kind == ProtoKind.String)
            {
                json.WriteStringValue(field.DefaultText);
            }
            else if (field.Kind == ProtoKind.Bytes)
            {
                json.WriteBase64StringValue(System.Text.Encoding.Latin1.GetBytes(field.DefaultText));
            }
            else
            {
                ProtoScalars.Write(json, field, field.Default);
            }
        }

        /// <param name="from">The index of the field's first occurrence.</param>
        /// <param name="to">The index after its last occurrence.</param>
        private void ReadField(
            ProtoFieldShape field, ReadOnlySpan<byte> data, ProtoOccurrences occurrences, int from, int to, int depth)
        {
            if (field.IsMap)
            {
                ReadMap(field, data, occurrences, from, to, depth);
            }
            else if (field.IsRepeated)
            {
                ReadArray(field, data, occurrences, from, to, depth);
            }
            else if (field.IsMessage && to - from > 1)
            {
                // Several occurrences of a message are merged. In Protobuf, concatenating their bytes does that.
                var merged = new List<byte>();
                for (; from < to; from++)
                {
                    merged.AddRange(ReadContentAt(field, data, occurrences.GetTagStart(from), depth));
                }

                ReadMessage(field, System.Runtime.InteropServices.CollectionsMarshal.AsSpan(merged), depth);
            }
            else
            {
                ReadValue(field, data, occurrences.GetTagStart(to - 1), depth);
            }
        }

        private void ReadArray(
            ProtoFieldShape field, ReadOnlySpan<byte> data, ProtoOccurrences occurrences, int from, int to, int depth)
        {
            json.WriteStartArray();
            var index = 0;
            for (; from < to; from++)
            {
                JsonValues.CheckLimit(json, _outputLimit);
                path.Enter(index++);
                var decoder = new ProtoDecoder(data, occurrences.GetTagStart(from));
                decoder.TryReadTag(out _, out var wire);
                if (field.IsScalar && wire == ProtoWire.Length)
                {
                    ReadPacked(field, ReadContentAt(field, data, occurrences.GetTagStart(from), depth));
                }
                else
                {
                    ReadValue(field, data, occurrences.GetTagStart(from), depth);
                }

                path.Leave();
            }

            json.WriteEndArray();
        }

        private void ReadPacked(ProtoFieldShape field, ReadOnlySpan<byte> content)
        {
            var items = new ProtoDecoder(content);
            while (!items.IsAtEnd)
            {
                if (!items.TryReadBits(field.Wire, out var bits))
                {
                    throw new FormatException("The packed numbers are damaged.");
                }

                ProtoScalars.Write(json, field, bits);
            }
        }

        private void ReadMap(
            ProtoFieldShape field, ReadOnlySpan<byte> data, ProtoOccurrences occurrences, int from, int to, int depth)
        {
            if (depth >= ProtoDecoder.MaxDepth)
            {
                throw new FormatException($"Messages are nested more than {ProtoDecoder.MaxDepth} levels deep.");
            }

            // If a key occurs more than once, the last entry is used.
            var keyField = field.Message!.Fields[0];
            var valueField = field.Message.Fields[1];
            var lastEntryByKey = new Dictionary<string, int>();
            for (var i = from; i < to; i++)
            {
                var entry = ReadContentAt(field, data, occurrences.GetTagStart(i), depth);
                lastEntryByKey[ReadMapKey(field, entry, keyField, depth)] = i;
            }

            json.WriteStartObject();
            foreach (var (key, i) in lastEntryByKey)
            {
                JsonValues.CheckLimit(json, _outputLimit);
                JsonValues.CheckLength(key.Length);
                path.Enter(key);
                json.WritePropertyName(key);
                var entry = ReadContentAt(field, data, occurrences.GetTagStart(i), depth);
                using var members = ProtoOccurrences.Find(field.Message, entry, depth + 1);
                var firstValue = CountKeyOccurrences(members);
                if (firstValue < members.Count)
                {
                    ReadField(valueField, entry, members, firstValue, members.Count, depth + 1);
                }
                else if (valueField.IsMessage)
                {
                    ReadMessage(valueField, [], depth + 1);
                }
                else
                {
                    WriteDefault(valueField);
                }

                path.Leave();
            }

            json.WriteEndObject();
        }

        /// <summary>The key is the first field of a map's entry, so its occurrences come before the value's.</summary>
        private static int CountKeyOccurrences(ProtoOccurrences members)
        {
            var count = 0;
            while (members.GetFieldPosition(count) == 0)
            {
                count++;
            }

            return count;
        }

        private static string ReadMapKey(
            ProtoFieldShape field, ReadOnlySpan<byte> entry, ProtoFieldShape keyField, int depth)
        {
            using var members = ProtoOccurrences.Find(field.Message!, entry, depth + 1);
            var keyCount = CountKeyOccurrences(members);
            if (keyCount == 0)
            {
                // A missing key has its type's default.
                return keyField.Kind == ProtoKind.String ? "" : ProtoScalars.FormatAsString(keyField, 0);
            }

            var lastKeyStart = members.GetTagStart(keyCount - 1);
            if (keyField.Kind == ProtoKind.String)
            {
                return System.Text.Encoding.UTF8.GetString(ReadTextAt(keyField, entry, lastKeyStart, depth));
            }

            return ProtoScalars.FormatAsString(keyField, ReadBitsAt(entry, lastKeyStart));
        }

        private void ReadValue(ProtoFieldShape field, ReadOnlySpan<byte> data, int tagStart, int depth)
        {
            if (field.IsMessage)
            {
                ReadMessage(field, ReadContentAt(field, data, tagStart, depth), depth);
            }
            else if (field.Kind == ProtoKind.String)
            {
                JsonValues.WriteText(json, ReadTextAt(field, data, tagStart, depth));
            }
            else if (field.Kind == ProtoKind.Bytes)
            {
                var content = ReadContentAt(field, data, tagStart, depth);
                JsonValues.CheckLength(content.Length);
                json.WriteBase64StringValue(content);
            }
            else
            {
                ProtoScalars.Write(json, field, ReadBitsAt(data, tagStart));
            }
        }

        private void ReadMessage(ProtoFieldShape field, ReadOnlySpan<byte> content, int depth)
        {
            var shape = field.Message
                ?? throw new FormatException("The schema does not say what this message consists of.");
            Read(shape, content, depth + 1);
        }

        private static ReadOnlySpan<byte> ReadTextAt(
            ProtoFieldShape field, ReadOnlySpan<byte> data, int tagStart, int depth)
        {
            var text = ReadContentAt(field, data, tagStart, depth);
            if (!Utf8.IsValid(text))
            {
                throw new FormatException("The string is not in UTF-8.");
            }

            return text;
        }

        private static ulong ReadBitsAt(ReadOnlySpan<byte> data, int tagStart)
        {
            var decoder = new ProtoDecoder(data, tagStart);
            decoder.TryReadTag(out _, out var wire);
            decoder.TryReadBits(wire, out var bits);
            return bits;
        }

        private static ReadOnlySpan<byte> ReadContentAt(
            ProtoFieldShape field, ReadOnlySpan<byte> data, int tagStart, int depth)
        {
            var decoder = new ProtoDecoder(data, tagStart);
            decoder.TryReadTag(out _, out var wire);
            decoder.TryReadContent(field.Number, wire, depth, out var content);
            return content;
        }
    }
}
