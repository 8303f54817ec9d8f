using System.Text.Json;
using System.Text.Unicode;

namespace Milena.Schemas;

/// <summary>
/// Writes data of a message in Protobuf's JSON mapping. Like Confluent's REST proxy, it includes fields that have their default value.
/// </summary>
/// <param name="showsDefaults">False to write only the fields that are in the data.</param>
internal class ProtoJsonReader(ProtoShapes shapes, ProtoShape shape, bool showsDefaults = true) : IJsonReader
{
    public void Read(ReadOnlySpan<byte> data, Utf8JsonWriter json)
    {
        var place = new DataPath();
        try
        {
            var result = ProtoChecker.Check(shape, data);
            new Value(shapes, json, place, showsDefaults).Read(shape, data, 0);
            if (result == ProtoCompatibility.Damaged)
            {
                throw new FormatException("A value that a later one replaces is damaged.");
            }
        }
        catch (FormatException exception)
        {
            throw place.WithLocation(exception);
        }
    }

    private readonly ref struct Value(ProtoShapes shapes, Utf8JsonWriter json, DataPath place, bool showsDefaults)
    {
        private readonly long _limit = JsonValues.LimitOf(json);

        public void Read(ProtoShape shape, ReadOnlySpan<byte> data, int depth)
        {
            if (depth > ProtoDecoder.MaxDepth)
            {
                throw new FormatException($"Messages are nested more than {ProtoDecoder.MaxDepth} levels deep.");
            }

            JsonValues.CheckLimit(json, _limit);
            switch (shape.Form)
            {
                case ProtoForm.Timestamp:
                    json.WriteStringValue(ProtoTimes.TimestampOf(data));
                    break;
                case ProtoForm.Duration:
                    json.WriteStringValue(ProtoTimes.DurationOf(data));
                    break;
                case ProtoForm.FieldMask:
                    json.WriteStringValue(ProtoFieldMasks.TextOf(shape, data, depth));
                    break;
                case ProtoForm.OnlyField or ProtoForm.AnyJson:
                    ReadOne(shape, data, depth);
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

        /// <summary>Reads a message whose JSON is the JSON of its only field, or of the one field that is set.</summary>
        private void ReadOne(ProtoShape shape, ReadOnlySpan<byte> data, int depth)
        {
            using var found = ProtoOccurrences.Find(shape, data, depth);
            if (found.Count > 0)
            {
                ReadField(shape.Fields[found.FieldAt(0)], data, found, 0, found.Count, depth);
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
                if (ProtoAny.Find(shapes, url) is not { } type)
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
            using var found = ProtoOccurrences.Find(shape, data, depth);
            var always = (showsDefaults ? shape.Always : shape.Required).AsSpan();
            for (var next = 0; next < found.Count || always.Length > 0;)
            {
                // Merge the fields in the data with the fields that are always written. Both lists are sorted by position.
                var position = found.FieldAt(next);
                if (always.Length > 0 && always[0].Position <= position)
                {
                    var field = always[0];
                    always = always[1..];
                    if (field.Position < position)
                    {
                        if (field.IsRequired)
                        {
                            throw new FormatException($"The required field '{field.Name}' is missing.");
                        }

                        json.WritePropertyName(field.JsonName);
                        WriteDefault(field);
                        continue;
                    }
                }

                var first = next;
                while (found.FieldAt(next) == position)
                {
                    next++;
                }

                place.Enter(shape.Fields[position].Name);
                json.WritePropertyName(shape.Fields[position].JsonName);
                ReadField(shape.Fields[position], data, found, first, next, depth);
                place.Leave();
            }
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
        private void ReadField(ProtoFieldShape field, ReadOnlySpan<byte> data, ProtoOccurrences found, int from, int to, int depth)
        {
            if (field.IsMap)
            {
                ReadMap(field, data, found, from, to, depth);
            }
            else if (field.IsRepeated)
            {
                ReadArray(field, data, found, from, to, depth);
            }
            else if (field.IsMessage && to - from > 1)
            {
                // Several occurrences of a message are merged. In Protobuf, concatenating their bytes does that.
                var merged = new List<byte>();
                for (; from < to; from++)
                {
                    merged.AddRange(ContentAt(field, data, found.StartOf(from), depth));
                }

                ReadMessage(field, System.Runtime.InteropServices.CollectionsMarshal.AsSpan(merged), depth);
            }
            else
            {
                ReadValue(field, data, found.StartOf(to - 1), depth);
            }
        }

        private void ReadArray(ProtoFieldShape field, ReadOnlySpan<byte> data, ProtoOccurrences found, int from, int to, int depth)
        {
            json.WriteStartArray();
            var index = 0;
            for (; from < to; from++)
            {
                JsonValues.CheckLimit(json, _limit);
                place.Enter(index++);
                var decoder = new ProtoDecoder(data, found.StartOf(from));
                decoder.TryReadTag(out _, out var wire);
                if (field.IsScalar && wire == ProtoWire.Length)
                {
                    ReadPacked(field, ContentAt(field, data, found.StartOf(from), depth));
                }
                else
                {
                    ReadValue(field, data, found.StartOf(from), depth);
                }

                place.Leave();
            }

            json.WriteEndArray();
        }

        private void ReadPacked(ProtoFieldShape field, ReadOnlySpan<byte> content)
        {
            var items = new ProtoDecoder(content);
            while (!items.IsAtEnd)
            {
                ProtoScalars.Write(
                    json, field, items.TryReadBits(field.Wire, out var bits) ? bits : throw new FormatException("The packed numbers are damaged."));
            }
        }

        private void ReadMap(ProtoFieldShape field, ReadOnlySpan<byte> data, ProtoOccurrences found, int from, int to, int depth)
        {
            if (depth >= ProtoDecoder.MaxDepth)
            {
                throw new FormatException($"Messages are nested more than {ProtoDecoder.MaxDepth} levels deep.");
            }

            // If a key occurs more than once, the last entry is used.
            var keyField = field.Message!.Fields[0];
            var valueField = field.Message.Fields[1];
            var last = new Dictionary<string, int>();
            for (var i = from; i < to; i++)
            {
                last[KeyOf(field, ContentAt(field, data, found.StartOf(i), depth), keyField, depth)] = i;
            }

            json.WriteStartObject();
            foreach (var (key, i) in last)
            {
                JsonValues.CheckLimit(json, _limit);
                JsonValues.CheckLength(key.Length);
                place.Enter(key);
                json.WritePropertyName(key);
                var entry = ContentAt(field, data, found.StartOf(i), depth);
                using var members = ProtoOccurrences.Find(field.Message, entry, depth + 1);
                var first = FirstValue(members);
                if (first < members.Count)
                {
                    ReadField(valueField, entry, members, first, members.Count, depth + 1);
                }
                else if (valueField.IsMessage)
                {
                    ReadMessage(valueField, [], depth + 1);
                }
                else
                {
                    WriteDefault(valueField);
                }

                place.Leave();
            }

            json.WriteEndObject();
        }

        private static int FirstValue(ProtoOccurrences members)
        {
            var first = 0;
            while (members.FieldAt(first) == 0)
            {
                first++;
            }

            return first;
        }

        private static string KeyOf(ProtoFieldShape field, ReadOnlySpan<byte> entry, ProtoFieldShape keyField, int depth)
        {
            using var members = ProtoOccurrences.Find(field.Message!, entry, depth + 1);
            var first = FirstValue(members);
            if (keyField.Kind != ProtoKind.String)
            {
                return ProtoScalars.TextOf(keyField, first == 0 ? 0 : BitsAt(entry, members.StartOf(first - 1)));
            }

            return first == 0 ? "" : System.Text.Encoding.UTF8.GetString(TextAt(keyField, entry, members.StartOf(first - 1), depth));
        }

        private void ReadValue(ProtoFieldShape field, ReadOnlySpan<byte> data, int at, int depth)
        {
            if (field.IsMessage)
            {
                ReadMessage(field, ContentAt(field, data, at, depth), depth);
            }
            else if (field.Kind == ProtoKind.String)
            {
                JsonValues.WriteText(json, TextAt(field, data, at, depth));
            }
            else if (field.Kind == ProtoKind.Bytes)
            {
                var content = ContentAt(field, data, at, depth);
                JsonValues.CheckLength(content.Length);
                json.WriteBase64StringValue(content);
            }
            else
            {
                ProtoScalars.Write(json, field, BitsAt(data, at));
            }
        }

        private void ReadMessage(ProtoFieldShape field, ReadOnlySpan<byte> content, int depth) =>
            Read(field.Message ?? throw new FormatException("The schema does not say what this message consists of."), content, depth + 1);

        private static ReadOnlySpan<byte> TextAt(ProtoFieldShape field, ReadOnlySpan<byte> data, int at, int depth)
        {
            var text = ContentAt(field, data, at, depth);
            if (!Utf8.IsValid(text))
            {
                throw new FormatException("The string is not in UTF-8.");
            }

            return text;
        }

        private static ulong BitsAt(ReadOnlySpan<byte> data, int at)
        {
            var decoder = new ProtoDecoder(data, at);
            decoder.TryReadTag(out _, out var wire);
            decoder.TryReadBits(wire, out var bits);
            return bits;
        }

        private static ReadOnlySpan<byte> ContentAt(ProtoFieldShape field, ReadOnlySpan<byte> data, int at, int depth)
        {
            var decoder = new ProtoDecoder(data, at);
            decoder.TryReadTag(out _, out var wire);
            decoder.TryReadContent(field.Number, wire, depth, out var content);
            return content;
        }
    }
}
