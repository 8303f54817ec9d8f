using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Reads data of one Avro schema as JSON, using the same or another schema as the reader's.</summary>
/// <param name="isPlain">
/// Whether the JSON is meant for people: the value of a union has no wrapper, bytes are in Base64, and logical types
/// are dates, times and numbers.
/// </param>
internal class AvroJsonReader(AvroReadPlan rootPlan, bool isPlain = false) : IJsonReader
{
    protected bool IsPlain => isPlain;

    public void Read(ReadOnlySpan<byte> data, Utf8JsonWriter json)
    {
        var path = new DataPath();
        try
        {
            var reader = new Value(data, json, path, isPlain);
            reader.Read(rootPlan);
            if (reader.Remaining > 0)
            {
                throw new FormatException($"{reader.Remaining} bytes follow the end of the data.");
            }
        }
        catch (FormatException exception)
        {
            throw path.WithLocation(exception);
        }
    }

    /// <summary>Decodes one Avro value and writes it as JSON.</summary>
    private ref struct Value(ReadOnlySpan<byte> data, Utf8JsonWriter json, DataPath path, bool isPlain)
    {
        private readonly long _outputLimit = JsonValues.GetOutputLimit(json);
        private AvroDecoder _decoder = new(data);

        public readonly int Remaining => _decoder.Remaining;

        public void Read(AvroReadPlan plan)
        {
            switch (plan.Action)
            {
                case AvroAction.FromUnion:
                    Read(plan.Parts[_decoder.ReadBranch(plan.Parts.Length)]);
                    break;
                case AvroAction.IntoUnion:
                    ReadBranch(plan);
                    break;
                case AvroAction.Primitive:
                    ReadPrimitive(plan.Writer.Kind, plan.Reader);
                    break;
                case AvroAction.Fixed:
                    if (plan.Writer.Size == 0)
                    {
                        _decoder.ReadNull();
                    }

                    WriteBytes(_decoder.ReadFixed(plan.Writer.Size), plan.Reader);
                    break;
                case AvroAction.Enum:
                    ReadEnum(plan);
                    break;
                case AvroAction.Record:
                    ReadRecord(plan);
                    break;
                case AvroAction.Array:
                    ReadArray(plan.Parts[0]);
                    break;
                case AvroAction.Map:
                    ReadMap(plan.Parts[0]);
                    break;
                default:
                    throw new FormatException(plan.Problem);
            }
        }

        private void ReadEnum(AvroReadPlan plan)
        {
            var writerIndex = _decoder.ReadSymbol(plan.Symbols.Length);
            var readerIndex = plan.Symbols[writerIndex];
            if (readerIndex < 0)
            {
                throw new FormatException(
                    $"The enum '{plan.Reader.BranchName}' has no symbol '{plan.Writer.Symbols[writerIndex]}'.");
            }

            json.WriteStringValue(plan.Reader.Symbols[readerIndex]);
        }

        /// <summary>Avro's JSON wraps the value in an object that names the branch, except for null.</summary>
        private void ReadBranch(AvroReadPlan plan)
        {
            if (isPlain || plan.Writer.Kind == AvroKind.Null)
            {
                Read(plan.Parts[0]);
                return;
            }

            path.EnterHiddenLevel();
            json.WriteStartObject();
            json.WritePropertyName(plan.BranchName);
            Read(plan.Parts[0]);
            json.WriteEndObject();
            path.Leave();
        }

        private void ReadPrimitive(AvroKind writer, AvroType type)
        {
            var reader = type.Kind;
            switch (writer)
            {
                case AvroKind.Null:
                    _decoder.ReadNull();
                    json.WriteNullValue();
                    break;
                case AvroKind.Boolean:
                    json.WriteBooleanValue(_decoder.ReadBoolean());
                    break;
                case AvroKind.Int:
                    WriteNumber(_decoder.ReadInt(), type);
                    break;
                case AvroKind.Long:
                    WriteNumber(_decoder.ReadLong(), type);
                    break;
                case AvroKind.Float when reader == AvroKind.Float:
                    JsonValues.WriteSingle(json, _decoder.ReadFloat());
                    break;
                case AvroKind.Float:
                    JsonValues.WriteDouble(json, _decoder.ReadFloat());
                    break;
                case AvroKind.Double:
                    JsonValues.WriteDouble(json, _decoder.ReadDouble());
                    break;
                default:
                    if (reader == AvroKind.String)
                    {
                        JsonValues.WriteText(json, _decoder.ReadString());
                    }
                    else
                    {
                        var bytes = writer == AvroKind.String ? _decoder.ReadString() : _decoder.ReadBytes();
                        WriteBytes(bytes, type);
                    }

                    break;
            }
        }

        private readonly void WriteBytes(ReadOnlySpan<byte> bytes, AvroType reader)
        {
            if (isPlain)
            {
                AvroLogicalText.WriteBytes(json, reader, bytes);
            }
            else
            {
                JsonValues.WriteLatin1String(json, bytes);
            }
        }

        private readonly void WriteNumber(long number, AvroType reader)
        {
            if (isPlain)
            {
                AvroLogicalText.WriteNumber(json, reader, number);
            }
            else if (reader.Kind is AvroKind.Float)
            {
                json.WriteNumberValue((float)number);
            }
            else if (reader.Kind is AvroKind.Double)
            {
                json.WriteNumberValue((double)number);
            }
            else
            {
                json.WriteNumberValue(number);
            }
        }

        /// <summary>
        /// Writes the fields in the order of the data, and then the defaults of the fields that the data lacks.
        /// </summary>
        private void ReadRecord(AvroReadPlan plan)
        {
            if (plan.Writer.Fields.Count == 0)
            {
                _decoder.ReadNull();
            }

            JsonValues.CheckLimit(json, _outputLimit);
            json.WriteStartObject();
            foreach (var field in plan.Fields)
            {
                if (field.Skipper is { } skipper && !skipper.TrySkip(ref _decoder))
                {
                    throw new FormatException("The data of a field that this schema does not have is damaged.");
                }

                // Through aliases, several of the reader's fields may read the same bytes.
                var fieldStart = _decoder;
                foreach (var target in field.Targets)
                {
                    _decoder = fieldStart;
                    ReadField(target.Field, target.Name, target.Reading);
                }
            }

            foreach (var missing in plan.MissingFields)
            {
                var recordDecoder = _decoder;
                _decoder = new AvroDecoder(missing.Field.DefaultData);
                ReadField(missing.Field, missing.Name, missing.Reading);
                _decoder = recordDecoder;
            }

            json.WriteEndObject();
        }

        private void ReadField(AvroField field, JsonEncodedText name, AvroReadPlan plan)
        {
            path.Enter(field.Name);
            json.WritePropertyName(name);
            Read(plan);
            path.Leave();
        }

        private void ReadArray(AvroReadPlan item)
        {
            json.WriteStartArray();
            var index = 0;
            for (var count = _decoder.ReadBlock(); count > 0; count = _decoder.ReadBlock())
            {
                for (; count > 0; count--)
                {
                    JsonValues.CheckLimit(json, _outputLimit);
                    path.Enter(index++);
                    Read(item);
                    path.Leave();
                }
            }

            json.WriteEndArray();
        }

        private void ReadMap(AvroReadPlan value)
        {
            json.WriteStartObject();
            var index = 0;
            for (var count = _decoder.ReadBlock(); count > 0; count = _decoder.ReadBlock())
            {
                for (; count > 0; count--)
                {
                    JsonValues.CheckLimit(json, _outputLimit);
                    path.Enter(index++);
                    JsonValues.WriteName(json, _decoder.ReadString());
                    Read(value);
                    path.Leave();
                }
            }

            json.WriteEndObject();
        }
    }
}
