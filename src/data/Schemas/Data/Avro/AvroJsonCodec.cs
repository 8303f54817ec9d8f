using System.Buffers;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>
/// Avro's JSON encoding. The value of a union may omit the name of its branch if only one branch can hold it.
/// </summary>
/// <param name="isPlain"><inheritdoc cref="AvroJsonReader" path="/param[@name='isPlain']"/></param>
internal sealed class AvroJsonCodec(AvroType type, bool isPlain = false)
    : AvroJsonReader(AvroResolver.Resolve(type, type), isPlain), IJsonCodec
{
    public void Write(JsonElement json, IBufferWriter<byte> destination)
    {
        var path = new DataPath();
        try
        {
            var writer = new Value(destination, path, IsPlain);
            writer.Write(type, json);
            writer.Flush();
        }
        catch (FormatException exception)
        {
            throw path.WithLocation(exception);
        }
    }

    /// <summary>Encodes one JSON value as Avro binary data.</summary>
    private ref struct Value(IBufferWriter<byte> destination, DataPath path, bool isPlain)
    {
        /// <summary>
        /// Limits the bytes of defaults in one datum: short JSON with missing fields can expand to much data.
        /// </summary>
        private const int MaxDefaultBytes = 16 * 1024 * 1024;

        private AvroEncoder _encoder = new(destination);
        private int _defaultBytes;

        public void Flush() => _encoder.Flush();

        public void Write(AvroType type, JsonElement json)
        {
            switch (type.Kind)
            {
                case AvroKind.Null when json.ValueKind == JsonValueKind.Null:
                    _encoder.WriteNull();
                    break;
                case AvroKind.Boolean when json.ValueKind is JsonValueKind.True or JsonValueKind.False:
                    _encoder.WriteBoolean(json.ValueKind == JsonValueKind.True);
                    break;
                case AvroKind.Int or AvroKind.Long when AvroBranches.TryGetInteger(type, json, out var number):
                    _encoder.WriteLong(number);
                    break;
                case AvroKind.Int or AvroKind.Long when isPlain && AvroBranches.IsTime(type, json):
                    _encoder.WriteLong(AvroLogicalText.ParseNumber(type, JsonValues.GetString(json)));
                    break;
                case AvroKind.Float when JsonValues.TryGetSingle(json, out var number):
                    _encoder.WriteFloat(number);
                    break;
                case AvroKind.Double when JsonValues.TryGetDouble(json, out var number):
                    _encoder.WriteDouble(number);
                    break;
                case AvroKind.String when json.ValueKind == JsonValueKind.String:
                    _encoder.WriteBytes(JsonValues.GetUtf8(json));
                    break;
                case AvroKind.Bytes when AvroBranches.TryGetBytes(type, json, isPlain, out var bytes):
                    RejectQuotedDecimal(type, json, bytes);
                    _encoder.WriteBytes(bytes);
                    break;
                case AvroKind.Fixed when AvroBranches.TryGetBytes(type, json, isPlain, out var bytes)
                    && bytes.Length == type.Size:
                    RejectQuotedDecimal(type, json, bytes);
                    if (bytes.Length == 0)
                    {
                        _encoder.WriteNull();
                    }

                    _encoder.WriteFixed(bytes);
                    break;
                case AvroKind.Enum when json.ValueKind == JsonValueKind.String
                    && TryFindSymbol(type, json, out var symbol):
                    _encoder.WriteLong(symbol);
                    break;
                case AvroKind.Union:
                    WriteBranch(type, json);
                    break;
                case AvroKind.Record when json.ValueKind == JsonValueKind.Object:
                    WriteRecord(type, json);
                    break;
                case AvroKind.Array when json.ValueKind == JsonValueKind.Array:
                    WriteArray(type.Parts[0], json);
                    break;
                case AvroKind.Map when json.ValueKind == JsonValueKind.Object:
                    WriteMap(type.Parts[0], json);
                    break;
                default:
                    throw new FormatException(
                        $"{JsonValues.Describe(json)} is no value of the type '{type.BranchName}'.");
            }
        }

        private static bool TryFindSymbol(AvroType type, JsonElement json, out int index)
        {
            index = type.FindSymbol(JsonValues.GetString(json));
            return index >= 0;
        }

        private readonly void RejectQuotedDecimal(AvroType type, JsonElement json, byte[] bytes)
        {
            if (!isPlain && json.ValueKind == JsonValueKind.String)
            {
                AvroLogicalText.RejectQuotedNumber(type, bytes);
            }
        }

        private void WriteBranch(AvroType union, JsonElement json)
        {
            var namesBranch = AvroBranches.TryGetNamedBranch(union, json, out var branch, out var value);
            if (namesBranch && isPlain)
            {
                // Plain JSON names a branch only if the value alone is ambiguous.
                namesBranch = !AvroBranches.HasBranchForObject(union, json);
            }

            if (namesBranch)
            {
                path.Enter(union.Parts[branch].BranchName);
            }
            else
            {
                branch = AvroBranches.FindOnlyMatchingBranch(union, json, isPlain);
                value = json;
                path.EnterHiddenLevel();
            }

            _encoder.WriteBranch(branch);
            Write(union.Parts[branch], value);
            path.Leave();
        }

        private void WriteRecord(AvroType record, JsonElement json)
        {
            if (record.Fields.Count == 0)
            {
                _encoder.WriteNull();
            }

            using var members = JsonMembers.SortByField(json, record.BranchName, record.FindField);
            var nextMember = 0;
            foreach (var field in record.Fields)
            {
                path.Enter(field.Name);
                if (members.GetFieldPosition(nextMember) == field.Position)
                {
                    Write(field.Type, members[nextMember]);
                    nextMember++;
                }
                else
                {
                    WriteDefault(field);
                }

                path.Leave();
            }
        }

        private void WriteDefault(AvroField field)
        {
            var data = field.DefaultData;
            _defaultBytes += data.Length;
            if (_defaultBytes > MaxDefaultBytes)
            {
                throw new FormatException($"The defaults of missing fields have more than {MaxDefaultBytes} bytes.");
            }

            _encoder.WriteFixed(data);
        }

        private void WriteArray(AvroType item, JsonElement json)
        {
            _encoder.BeginItems(json.GetArrayLength());
            var index = 0;
            foreach (var value in json.EnumerateArray())
            {
                path.Enter(index++);
                Write(item, value);
                path.Leave();
            }

            _encoder.EndItems();
        }

        private void WriteMap(AvroType type, JsonElement json)
        {
            _encoder.BeginItems(json.GetPropertyCount());
            foreach (var member in json.EnumerateObject())
            {
                var key = JsonValues.GetMemberName(member);
                path.Enter(key);
                _encoder.WriteString(key);
                Write(type, member.Value);
                path.Leave();
            }

            _encoder.EndItems();
        }
    }
}
