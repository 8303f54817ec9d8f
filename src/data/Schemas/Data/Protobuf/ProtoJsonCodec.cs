using System.Buffers;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>
/// Protobuf's JSON mapping. Fields are written in the order of their numbers, so that equal JSON gives equal bytes, as record keys need.
/// </summary>
internal sealed class ProtoJsonCodec(ProtoShapes shapes, ProtoShape shape) : ProtoJsonReader(shapes, shape), IJsonCodec
{
    private readonly ProtoShapes _shapes = shapes;
    private readonly ProtoShape _shape = shape;

    public void Write(JsonElement json, IBufferWriter<byte> destination)
    {
        var place = new DataPath();
        using var to = new ProtoEncoder();
        try
        {
            new Value(_shapes, to, place).Write(_shape, json, 0);
        }
        catch (FormatException exception)
        {
            throw place.WithLocation(exception);
        }

        destination.Write(to.Written);
    }

    private sealed class Value(ProtoShapes shapes, ProtoEncoder to, DataPath place)
    {
        public void Write(ProtoShape shape, JsonElement json, int depth)
        {
            if (depth > ProtoDecoder.MaxDepth)
            {
                throw new FormatException($"Messages are nested more than {ProtoDecoder.MaxDepth} levels deep.");
            }

            switch (shape.Form)
            {
                case ProtoForm.Timestamp:
                    ProtoTimes.WriteTimestamp(to, TextOf(shape, json));
                    break;
                case ProtoForm.Duration:
                    ProtoTimes.WriteDuration(to, TextOf(shape, json));
                    break;
                case ProtoForm.FieldMask:
                    ProtoFieldMasks.Write(to, TextOf(shape, json));
                    break;
                case ProtoForm.OnlyField:
                    WriteField(shape.Fields[0], json, depth);
                    break;
                case ProtoForm.AnyJson:
                    // The numbers of the fields: null, number, string, bool, struct, list.
                    WriteField(shape.Find(json.ValueKind switch
                    {
                        JsonValueKind.Null => 1,
                        JsonValueKind.Number => 2,
                        JsonValueKind.String => 3,
                        JsonValueKind.True or JsonValueKind.False => 4,
                        JsonValueKind.Object => 5,
                        _ => 6,
                    })!, json, depth);
                    break;
                case ProtoForm.Any:
                    WriteAny(json, depth);
                    break;
                default:
                    WriteFields(shape, json, depth, shape.Find);
                    break;
            }
        }

        private static string TextOf(ProtoShape shape, JsonElement json)
        {
            if (json.ValueKind != JsonValueKind.String)
            {
                throw new FormatException($"{JsonValues.Describe(json)} is no value of the type '{shape.Name}'.");
            }

            return JsonValues.TextOf(json);
        }

        private void WriteAny(JsonElement json, int depth)
        {
            if (json.ValueKind != JsonValueKind.Object)
            {
                throw new FormatException($"{JsonValues.Describe(json)} is no message of any type.");
            }

            if (json.GetPropertyCount() == 0)
            {
                return;
            }

            if (!JsonValues.TryGetMember(json, "@type", out var typeName) || typeName.ValueKind != JsonValueKind.String)
            {
                throw new FormatException("A message of any type has no '@type' that is a string.");
            }

            var url = JsonValues.TextOf(typeName);
            to.WriteTag(1, ProtoWire.Length);
            to.WriteContent(JsonValues.Utf8Of(typeName));
            var before = to.Written.Length;
            to.WriteTag(2, ProtoWire.Length);
            var start = to.Begin();
            if (ProtoAny.Find(shapes, url) is { Form: ProtoForm.Fields } type)
            {
                WriteFields(type, json, depth + 1, name => name == "@type" ? -2 : type.Find(name));
            }
            else
            {
                WriteAnyValue(ProtoAny.Find(shapes, url), url, json, depth);
            }

            if (to.Written.Length == start)
            {
                to.Truncate(before);
            }
            else
            {
                to.End(start);
            }
        }

        /// <summary>Writes the "value" member: a message with a special JSON form, or the base64 bytes of a message whose type is unknown.</summary>
        private void WriteAnyValue(ProtoShape? type, string url, JsonElement json, int depth)
        {
            if (!JsonValues.TryGetMember(json, "value", out var value) || json.GetPropertyCount() != 2)
            {
                throw new FormatException(
                    $"A message of the type '{url}' has '@type' and 'value' alone"
                    + $"{(type == null ? ", because the schema does not know its fields" : "")}.");
            }

            place.Enter("value");
            if (type == null)
            {
                to.WriteRaw(BytesOf(value));
            }
            else
            {
                Write(type, value, depth + 1);
            }

            place.Leave();
        }

        private void WriteFields(ProtoShape shape, JsonElement json, int depth, Func<string, int> find)
        {
            if (json.ValueKind != JsonValueKind.Object)
            {
                throw new FormatException($"{JsonValues.Describe(json)} is no message '{shape.Name}'.");
            }

            using var members = JsonMembers.Order(json, shape.Name, find);
            var required = 0;
            var oneOfs = shape.HasOneOfs ? new HashSet<int>() : null;
            for (var i = 0; i < members.Count; i++)
            {
                var field = shape.Fields[members.PositionOf(i)];
                if (members[i].ValueKind == JsonValueKind.Null && (field.IsRepeated || !field.AcceptsNull))
                {
                    // Null means that the field is not set.
                    continue;
                }

                place.Enter(field.Name);
                if (field.OneOf >= 0 && !oneOfs!.Add(field.OneOf))
                {
                    throw new FormatException("Another field of the same oneof is set as well.");
                }

                required += field.IsRequired ? 1 : 0;
                WriteField(field, members[i], depth);
                place.Leave();
            }

            if (required < shape.Required.Length)
            {
                throw new FormatException(
                    $"A required field of '{shape.Name}' is missing: "
                    + $"it needs {string.Join(", ", shape.Required.Take(20).Select(field => field.Name))}.");
            }
        }

        private void WriteField(ProtoFieldShape field, JsonElement json, int depth)
        {
            if (field.IsMap)
            {
                WriteMap(field, json, depth);
            }
            else if (field.IsRepeated)
            {
                WriteArray(field, json, depth);
            }
            else
            {
                WriteValue(field, json, depth, isWrittenAlways: field.HasPresence);
            }
        }

        private void WriteArray(ProtoFieldShape field, JsonElement json, int depth)
        {
            if (json.ValueKind != JsonValueKind.Array)
            {
                throw new FormatException($"{JsonValues.Describe(json)} is no array.");
            }

            if (json.GetArrayLength() == 0)
            {
                return;
            }

            var start = 0;
            if (field.IsPacked)
            {
                to.WriteTag(field.Number, ProtoWire.Length);
                start = to.Begin();
            }

            var index = 0;
            foreach (var item in json.EnumerateArray())
            {
                place.Enter(index++);
                if (field.IsPacked)
                {
                    to.WriteBits(field.Wire, ProtoScalars.Parse(field, item));
                }
                else
                {
                    WriteValue(field, item, depth, isWrittenAlways: true);
                }

                place.Leave();
            }

            if (field.IsPacked)
            {
                to.End(start);
            }
        }

        private void WriteMap(ProtoFieldShape field, JsonElement json, int depth)
        {
            if (json.ValueKind != JsonValueKind.Object)
            {
                throw new FormatException($"{JsonValues.Describe(json)} is no map.");
            }

            var keyField = field.Message!.Fields[0];
            var valueField = field.Message.Fields[1];
            foreach (var member in json.EnumerateObject())
            {
                var key = JsonValues.NameOf(member);
                place.Enter(key);
                to.WriteTag(field.Number, ProtoWire.Length);
                var start = to.Begin();
                if (keyField.Kind == ProtoKind.String)
                {
                    to.WriteTag(1, ProtoWire.Length);
                    to.WriteContent(System.Text.Encoding.UTF8.GetBytes(key));
                }
                else
                {
                    to.WriteTag(1, keyField.Wire);
                    to.WriteBits(keyField.Wire, ProtoScalars.ParseKey(keyField, key));
                }

                WriteValue(valueField, member.Value, depth + 1, isWrittenAlways: true);
                to.End(start);
                place.Leave();
            }
        }

        private void WriteValue(ProtoFieldShape field, JsonElement json, int depth, bool isWrittenAlways)
        {
            if (field.IsMessage)
            {
                WriteMessage(field, json, depth + 1);
            }
            else if (field.IsScalar)
            {
                var bits = ProtoScalars.Parse(field, json);
                if (bits != 0 || isWrittenAlways)
                {
                    to.WriteTag(field.Number, field.Wire);
                    to.WriteBits(field.Wire, bits);
                }
            }
            else
            {
                var content = field.Kind == ProtoKind.Bytes ? BytesOf(json)
                    : json.ValueKind == JsonValueKind.String ? JsonValues.Utf8Of(json)
                    : throw new FormatException($"{JsonValues.Describe(json)} is no string.");
                if (content.Length > 0 || isWrittenAlways)
                {
                    to.WriteTag(field.Number, ProtoWire.Length);
                    to.WriteContent(content);
                }
            }
        }

        private void WriteMessage(ProtoFieldShape field, JsonElement json, int depth)
        {
            var shape = field.Message ?? throw new FormatException("The schema does not say what this message consists of.");
            to.WriteTag(field.Number, field.Wire);
            if (field.Kind == ProtoKind.Group)
            {
                Write(shape, json, depth);
                to.WriteTag(field.Number, ProtoWire.EndGroup);
                return;
            }

            var start = to.Begin();
            Write(shape, json, depth);
            to.End(start);
        }

        /// <summary>Base64 in its usual or its URL alphabet, with or without padding.</summary>
        private static ReadOnlySpan<byte> BytesOf(JsonElement json)
        {
            if (json.ValueKind != JsonValueKind.String)
            {
                throw new FormatException($"{JsonValues.Describe(json)} is no string in base64.");
            }

            var text = JsonValues.TextOf(json).TrimEnd('=').Replace('-', '+').Replace('_', '/');
            try
            {
                return Convert.FromBase64String(text.PadRight((text.Length + 3) / 4 * 4, '='));
            }
            catch (FormatException exception)
            {
                throw new FormatException($"{JsonValues.Describe(json)} is no string in base64.", exception);
            }
        }
    }
}
