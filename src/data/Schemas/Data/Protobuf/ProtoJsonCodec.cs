using System.Buffers;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>
/// Protobuf's JSON mapping. Fields are written in the order of their numbers, so that equal JSON gives equal bytes, as
/// record keys need.
/// </summary>
internal sealed class ProtoJsonCodec(ProtoShapes shapes, ProtoShape shape) : ProtoJsonReader(shapes, shape), IJsonCodec
{
    private readonly ProtoShapes _shapes = shapes;
    private readonly ProtoShape _shape = shape;

    public void Write(JsonElement json, IBufferWriter<byte> destination)
    {
        var path = new DataPath();
        using var encoder = new ProtoEncoder();
        try
        {
            new Value(_shapes, encoder, path).Write(_shape, json, depth: 0);
        }
        catch (FormatException exception)
        {
            throw path.WithLocation(exception);
        }

        destination.Write(encoder.Written);
    }

    /// <summary>Encodes one JSON value as a Protobuf message.</summary>
    private sealed class Value(ProtoShapes shapes, ProtoEncoder encoder, DataPath path)
    {
        private const int MaxFieldsInError = 20;

        public void Write(ProtoShape shape, JsonElement json, int depth)
        {
            if (depth > ProtoDecoder.MaxDepth)
            {
                throw new FormatException($"Messages are nested more than {ProtoDecoder.MaxDepth} levels deep.");
            }

            switch (shape.Form)
            {
                case ProtoForm.Timestamp:
                    ProtoTimes.WriteTimestamp(encoder, RequireString(shape, json));
                    break;
                case ProtoForm.Duration:
                    ProtoTimes.WriteDuration(encoder, RequireString(shape, json));
                    break;
                case ProtoForm.FieldMask:
                    ProtoFieldMasks.Write(encoder, RequireString(shape, json));
                    break;
                case ProtoForm.OnlyField:
                    WriteField(shape.Fields[0], json, depth);
                    break;
                case ProtoForm.AnyJson:
                    WriteField(shape.Find(GetValueFieldNumber(json.ValueKind))!, json, depth);
                    break;
                case ProtoForm.Any:
                    WriteAny(json, depth);
                    break;
                default:
                    WriteFields(shape, json, depth, shape.Find);
                    break;
            }
        }

        /// <summary>The field of google.protobuf.Value that holds this kind of JSON.</summary>
        private static int GetValueFieldNumber(JsonValueKind kind) => kind switch
        {
            JsonValueKind.Null => 1,
            JsonValueKind.Number => 2,
            JsonValueKind.String => 3,
            JsonValueKind.True or JsonValueKind.False => 4,
            JsonValueKind.Object => 5,
            _ => 6,
        };

        private static string RequireString(ProtoShape shape, JsonElement json)
        {
            if (json.ValueKind != JsonValueKind.String)
            {
                throw new FormatException($"{JsonValues.Describe(json)} is no value of the type '{shape.Name}'.");
            }

            return JsonValues.GetString(json);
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

            var url = JsonValues.GetString(typeName);
            encoder.WriteTag(ProtoAny.TypeUrlField, ProtoWire.Length);
            encoder.WriteContent(JsonValues.GetUtf8(typeName));
            var lengthWithoutValue = encoder.Written.Length;
            encoder.WriteTag(ProtoAny.ValueField, ProtoWire.Length);
            var start = encoder.BeginDelimited();
            var type = ProtoAny.FindShape(shapes, url);
            if (type is { Form: ProtoForm.Fields })
            {
                WriteFields(
                    type, json, depth + 1, name => name == "@type" ? JsonMembers.SkippedMember : type.Find(name));
            }
            else
            {
                WriteAnyValue(type, url, json, depth);
            }

            // Empty bytes are the default, which is not written.
            if (encoder.Written.Length == start)
            {
                encoder.Truncate(lengthWithoutValue);
            }
            else
            {
                encoder.EndDelimited(start);
            }
        }

        /// <summary>
        /// Writes the "value" member: a message with a special JSON form, or the base64 bytes of a message whose type
        /// is unknown.
        /// </summary>
        private void WriteAnyValue(ProtoShape? type, string url, JsonElement json, int depth)
        {
            if (!JsonValues.TryGetMember(json, "value", out var value) || json.GetPropertyCount() != 2)
            {
                var reason = type == null ? ", because the schema does not know its fields" : "";
                throw new FormatException($"A message of the type '{url}' has '@type' and 'value' alone{reason}.");
            }

            path.Enter("value");
            if (type == null)
            {
                encoder.WriteRaw(DecodeBase64(value));
            }
            else
            {
                Write(type, value, depth + 1);
            }

            path.Leave();
        }

        private void WriteFields(ProtoShape shape, JsonElement json, int depth, Func<string, int> findField)
        {
            if (json.ValueKind != JsonValueKind.Object)
            {
                throw new FormatException($"{JsonValues.Describe(json)} is no message '{shape.Name}'.");
            }

            using var members = JsonMembers.SortByField(json, shape.Name, findField);
            var requiredFieldsPresent = 0;
            var usedOneOfs = shape.HasOneOfs ? new HashSet<int>() : null;
            for (var i = 0; i < members.Count; i++)
            {
                var field = shape.Fields[members.GetFieldPosition(i)];
                if (members[i].ValueKind == JsonValueKind.Null && !CanHoldNull(field))
                {
                    // Null means that the field is not set.
                    continue;
                }

                path.Enter(field.Name);
                if (field.OneOf >= 0 && !usedOneOfs!.Add(field.OneOf))
                {
                    throw new FormatException("Another field of the same oneof is set as well.");
                }

                if (field.IsRequired)
                {
                    requiredFieldsPresent++;
                }

                WriteField(field, members[i], depth);
                path.Leave();
            }

            if (requiredFieldsPresent < shape.RequiredFields.Length)
            {
                var names = string.Join(", ", shape.RequiredFields.Take(MaxFieldsInError).Select(field => field.Name));
                throw new FormatException($"A required field of '{shape.Name}' is missing: it needs {names}.");
            }
        }

        private static bool CanHoldNull(ProtoFieldShape field) => !field.IsRepeated && field.AcceptsNull;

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
                encoder.WriteTag(field.Number, ProtoWire.Length);
                start = encoder.BeginDelimited();
            }

            var index = 0;
            foreach (var item in json.EnumerateArray())
            {
                path.Enter(index++);
                if (field.IsPacked)
                {
                    encoder.WriteBits(field.Wire, ProtoScalars.Parse(field, item));
                }
                else
                {
                    WriteValue(field, item, depth, isWrittenAlways: true);
                }

                path.Leave();
            }

            if (field.IsPacked)
            {
                encoder.EndDelimited(start);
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
                var key = JsonValues.GetMemberName(member);
                path.Enter(key);
                encoder.WriteTag(field.Number, ProtoWire.Length);
                var start = encoder.BeginDelimited();
                WriteMapKey(keyField, key);
                WriteValue(valueField, member.Value, depth + 1, isWrittenAlways: true);
                encoder.EndDelimited(start);
                path.Leave();
            }
        }

        private void WriteMapKey(ProtoFieldShape keyField, string key)
        {
            encoder.WriteTag(keyField.Number, keyField.Wire);
            if (keyField.Kind == ProtoKind.String)
            {
                encoder.WriteContent(System.Text.Encoding.UTF8.GetBytes(key));
            }
            else
            {
                encoder.WriteBits(keyField.Wire, ProtoScalars.ParseKey(keyField, key));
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
                    encoder.WriteTag(field.Number, field.Wire);
                    encoder.WriteBits(field.Wire, bits);
                }
            }
            else
            {
                var content = field.Kind == ProtoKind.Bytes ? DecodeBase64(json) : RequireUtf8String(json);
                if (content.Length > 0 || isWrittenAlways)
                {
                    encoder.WriteTag(field.Number, ProtoWire.Length);
                    encoder.WriteContent(content);
                }
            }
        }

        private void WriteMessage(ProtoFieldShape field, JsonElement json, int depth)
        {
            var shape = field.Message
                ?? throw new FormatException("The schema does not say what this message consists of.");
            encoder.WriteTag(field.Number, field.Wire);
            if (field.Kind == ProtoKind.Group)
            {
                Write(shape, json, depth);
                encoder.WriteTag(field.Number, ProtoWire.EndGroup);
                return;
            }

            var start = encoder.BeginDelimited();
            Write(shape, json, depth);
            encoder.EndDelimited(start);
        }

        private static ReadOnlySpan<byte> RequireUtf8String(JsonElement json)
        {
            if (json.ValueKind != JsonValueKind.String)
            {
                throw new FormatException($"{JsonValues.Describe(json)} is no string.");
            }

            return JsonValues.GetUtf8(json);
        }

        /// <summary>Base64 in its usual or its URL alphabet, with or without padding.</summary>
        private static ReadOnlySpan<byte> DecodeBase64(JsonElement json)
        {
            if (json.ValueKind != JsonValueKind.String)
            {
                throw new FormatException($"{JsonValues.Describe(json)} is no string in base64.");
            }

            var text = JsonValues.GetString(json).TrimEnd('=').Replace('-', '+').Replace('_', '/');
            try
            {
                var paddedLength = (text.Length + 3) / 4 * 4;
                return Convert.FromBase64String(text.PadRight(paddedLength, '='));
            }
            catch (FormatException exception)
            {
                throw new FormatException($"{JsonValues.Describe(json)} is no string in base64.", exception);
            }
        }
    }
}
