using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using Milena.Http;
using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.RestProxy.Records;

/// <summary>Turns JSON into the keys or the values of one format and schema. Safe for several threads.</summary>
internal sealed class DataWriter
{
    private readonly RecordPart _part;
    private readonly byte[] _frame = [];
    private readonly IJsonCodec? _codec;
    private readonly DataRules? _rules;

    /// <summary>For a format without schemas.</summary>
    public DataWriter(EmbeddedFormat format, RecordPart part) => (Format, _part) = (format, part);

    public DataWriter(RegisteredSchema schema, IJsonCodec codec, RecordPart part)
    {
        (Schema, _codec, _part) = (schema, codec, part);
        _rules = DataRules.Of(schema, RuleMode.Write);
        Format = schema.Schema.Format.Embedded;
        var frame = new ArrayBufferWriter<byte>();
        // The JSON is that of the first message in a file of Protobuf.
        (Format == EmbeddedFormat.Protobuf ? SchemaFrame.OfId(schema.Id, 0) : SchemaFrame.OfId(schema.Id)).Write(frame);
        _frame = frame.WrittenSpan.ToArray();
    }

    public EmbeddedFormat Format { get; }

    /// <summary>Null for a format without schemas. The version is null where the request names a schema by its id, and the registry does not tell.</summary>
    public RegisteredSchema? Schema { get; }

    /// <summary>Appends the bytes of a key or value.</summary>
    /// <returns>False for null, which is no key, or a value that deletes its key: a record then has no bytes there.</returns>
    /// <exception cref="RefusedException">The JSON does not fit. What was appended until then is incomplete.</exception>
    public bool Write(JsonElement json, IBufferWriter<byte> destination)
    {
        if (json.ValueKind is JsonValueKind.Null or JsonValueKind.Undefined)
        {
            return false;
        }

        try
        {
            switch (Format)
            {
                case EmbeddedFormat.Binary:
                    PlainData.WriteBinary(json, destination);
                    break;
                case EmbeddedFormat.Json:
                    CompactJson.Write(JsonMarshal.GetRawUtf8Value(json), destination);
                    break;
                case EmbeddedFormat.String:
                    PlainData.WriteString(json, destination);
                    break;
                default:
                    destination.Write(_frame);
                    if (_rules is null)
                    {
                        _codec!.Write(json, destination);
                        break;
                    }

                    var data = new ArrayBufferWriter<byte>();
                    _codec!.Write(json, data);
                    destination.Write(_rules.Run(data.WrittenMemory).Span);
                    break;
            }

            return true;
        }
        catch (FormatException e)
        {
            throw DataRefusals.Malformed(_part, e.Message, e);
        }
    }
}
