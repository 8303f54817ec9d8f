using System.Buffers;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Avro's JSON encoding. The value of a union may omit the name of its branch if only one branch can hold it.</summary>
/// <param name="isPlain"><inheritdoc cref="AvroJsonReader" path="/param[@name='isPlain']"/></param>
internal sealed class AvroJsonCodec(AvroType type, bool isPlain = false) : AvroJsonReader(AvroResolver.Resolve(type, type), isPlain), IJsonCodec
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

    private ref struct Value(IBufferWriter<byte> destination, DataPath path, bool isPlain)
    {
        /// <summary>Limits the bytes of defaults in one datum: short JSON with missing fields can expand to much data.</summary>
        private const int MaxDefaults = 16 * 1024 * 1024;

        private AvroEncoder _to = new(destination);
        private int _defaults;

        public void Flush() => _to.Flush();

        public void Write(AvroType type, JsonElement json)
        {
            switch (type.Kind)
            {
                case AvroKind.Null when json.ValueKind == JsonValueKind.Null:
                    _to.WriteNull();
                    break;
                case AvroKind.Boolean when json.ValueKind is JsonValueKind.True or JsonValueKind.False:
                    _to.WriteBoolean(json.ValueKind == JsonValueKind.True);
                    break;
                case AvroKind.Int or AvroKind.Long when AvroBranches.TryGetInteger(type, json, out var number):
                    _to.WriteLong(number);
                    break;
                case AvroKind.Int or AvroKind.Long when isPlain && AvroBranches.IsTime(type, json):
                    _to.WriteLong(AvroLogicalText.ParseNumber(type, JsonValues.TextOf(json)));
                    break;
                case AvroKind.Float when JsonValues.TryGetSingle(json, out var number):
                    _to.WriteFloat(number);
                    break;
                case AvroKind.Double when JsonValues.TryGetDouble(json, out var number):
                    _to.WriteDouble(number);
                    break;
                case AvroKind.String when json.ValueKind == JsonValueKind.String:
                    _to.WriteBytes(JsonValues.Utf8Of(json));
                    break;
                case AvroKind.Bytes when AvroBranches.TryGetBytes(type, json, isPlain, out var bytes):
                    RejectQuotedDecimal(type, json, bytes);
                    _to.WriteBytes(bytes);
                    break;
                case AvroKind.Fixed when AvroBranches.TryGetBytes(type, json, isPlain, out var bytes) && bytes.Length == type.Size:
                    RejectQuotedDecimal(type, json, bytes);
                    if (bytes.Length == 0)
                    {
                        _to.WriteNull();
                    }

                    _to.WriteFixed(bytes);
                    break;
                case AvroKind.Enum when json.ValueKind == JsonValueKind.String && TryFindSymbol(type, json, out var symbol):
                    _to.WriteLong(symbol);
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
                    throw new FormatException($"{JsonValues.Describe(json)} is no value of the type '{type.BranchName}'.");
            }
        }

        private static bool TryFindSymbol(AvroType type, JsonElement json, out int index)
        {
            index = type.FindSymbol(JsonValues.TextOf(json));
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
            var namesBranch = AvroBranches.TryGetNamed(union, json, out var branch, out var value);
            if (namesBranch && isPlain)
            {
                // Plain JSON names a branch only if the value alone is ambiguous.
                namesBranch = !AvroBranches.HasObjectFor(union, json);
            }

            if (namesBranch)
            {
                path.Enter(union.Parts[branch].BranchName);
            }
            else
            {
                branch = AvroBranches.FindOnly(union, json, isPlain);
                value = json;
                path.EnterUnseen();
            }

            _to.WriteBranch(branch);
            Write(union.Parts[branch], value);
            path.Leave();
        }

        private void WriteRecord(AvroType record, JsonElement json)
        {
            if (record.Fields.Count == 0)
            {
                _to.WriteNull();
            }

            using var members = JsonMembers.Order(json, record.BranchName, record.FindField);
            var nextMember = 0;
            foreach (var field in record.Fields)
            {
                path.Enter(field.Name);
                if (members.PositionOf(nextMember) == field.Position)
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
            _defaults += data.Length;
            if (_defaults > MaxDefaults)
            {
                throw new FormatException($"The defaults of missing fields have more than {MaxDefaults} bytes.");
            }

            _to.WriteFixed(data);
        }

        private void WriteArray(AvroType item, JsonElement json)
        {
            _to.BeginItems(json.GetArrayLength());
            var index = 0;
            foreach (var value in json.EnumerateArray())
            {
                path.Enter(index++);
                Write(item, value);
                path.Leave();
            }

            _to.EndItems();
        }

        private void WriteMap(AvroType type, JsonElement json)
        {
            _to.BeginItems(json.GetPropertyCount());
            foreach (var member in json.EnumerateObject())
            {
                var key = JsonValues.NameOf(member);
                path.Enter(key);
                _to.WriteString(key);
                Write(type, member.Value);
                path.Leave();
            }

            _to.EndItems();
        }
    }
}
