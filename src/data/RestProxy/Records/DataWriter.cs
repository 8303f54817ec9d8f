using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.RestProxy.Records;

/// <summary>Converts JSON to serialized keys or values of one format and schema. Thread-safe.</summary>
internal sealed class DataWriter
{
    private readonly KeyOrValue _part;
    private readonly byte[] _frame = [];
    private readonly IJsonCodec? _codec;
    private readonly DataRules? _rules;

    /// <summary>For a format without schemas.</summary>
    public DataWriter(EmbeddedFormat format, KeyOrValue part)
    {
        Format = format;
        _part = part;
    }

    public DataWriter(RegisteredSchema schema, IJsonCodec codec, KeyOrValue part)
    {
        Schema = schema;
        _codec = codec;
        _part = part;
        _rules = DataRules.Of(schema, RuleMode.Write);
        Format = schema.Schema.Format.Embedded;
        // For Protobuf, the data is always the first message of the file.
        var frame = Format == EmbeddedFormat.Protobuf ? SchemaFrame.OfId(schema.Id, 0) : SchemaFrame.OfId(schema.Id);
        var buffer = new ArrayBufferWriter<byte>();
        frame.Write(buffer);
        _frame = buffer.WrittenSpan.ToArray();
    }

    public EmbeddedFormat Format { get; }

    /// <summary>
    /// Null for a format without schemas. Its version is null if the request gives a schema id and the registry reports
    /// no version.
    /// </summary>
    public RegisteredSchema? Schema { get; }

    /// <summary>Appends the bytes of a key or value.</summary>
    /// <returns>False for a JSON null, which means no key, or a tombstone value. Nothing is appended then.</returns>
    /// <exception cref="RejectedException">
    /// The JSON does not match the format or schema. The destination may contain partial output.
    /// </exception>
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
                    WriteWithSchema(json, destination);
                    break;
            }

            return true;
        }
        catch (FormatException e)
        {
            throw DataErrors.Malformed(_part, e.Message, e);
        }
    }

    private void WriteWithSchema(JsonElement json, IBufferWriter<byte> destination)
    {
        destination.Write(_frame);
        if (_rules is null)
        {
            _codec!.Write(json, destination);
            return;
        }

        var data = new ArrayBufferWriter<byte>();
        _codec!.Write(json, data);
        destination.Write(_rules.Run(data.WrittenMemory).Span);
    }
}
