using System.Buffers;
using System.Formats.Cbor;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Reader = System.Formats.Cbor.CborReader;

namespace Milena.Operations.Records;

/// <summary>Shows CBOR (RFC 8949) as JSON.</summary>
internal static class CborReader
{
    private static readonly CborReaderOptions Options =
        new() { ConformanceMode = CborConformanceMode.Strict, MaxDepth = PackedJson.MaxDepth };

    /// <param name="anyValue">Whether a single number or string is accepted too.</param>
    /// <returns>
    /// Null if the bytes are not one value in CBOR, or have a map whose keys are neither strings nor integers.
    /// </returns>
    public static string? ToJson(byte[] data, bool anyValue)
    {
        // The top three bits hold the CBOR major type: 4 is an array, and 5 is a map.
        if (!anyValue && data is not [>= 0x80 and < 0xc0, ..])
        {
            return null;
        }

        var cbor = new Reader(data, Options);
        var buffer = new ArrayBufferWriter<byte>();
        try
        {
            using var json = new Utf8JsonWriter(buffer, RecordDecoder.PlainJson);
            CopyValue(cbor, json);
        }
        catch (Exception e) when (e is CborContentException or InvalidOperationException)
        {
            // The library treats the reserved bytes 0xfc to 0xfe as simple values and throws InvalidOperationException.
            return null;
        }

        return cbor.BytesRemaining == 0 ? Encoding.UTF8.GetString(buffer.WrittenSpan) : null;
    }

    private static void CopyValue(Reader cbor, Utf8JsonWriter json)
    {
        // Ignore tags: the value alone is enough for display.
        while (cbor.PeekState() == CborReaderState.Tag)
        {
            cbor.ReadTag();
        }

        switch (cbor.PeekState())
        {
            case CborReaderState.StartArray when cbor.CurrentDepth < PackedJson.MaxDepth:
                cbor.ReadStartArray();
                json.WriteStartArray();
                while (cbor.PeekState() != CborReaderState.EndArray)
                {
                    CopyValue(cbor, json);
                }

                cbor.ReadEndArray();
                json.WriteEndArray();
                break;
            case CborReaderState.StartMap when cbor.CurrentDepth < PackedJson.MaxDepth:
                cbor.ReadStartMap();
                json.WriteStartObject();
                while (cbor.PeekState() != CborReaderState.EndMap)
                {
                    json.WritePropertyName(ReadMapKey(cbor));
                    CopyValue(cbor, json);
                }

                cbor.ReadEndMap();
                json.WriteEndObject();
                break;
            case CborReaderState.TextString or CborReaderState.StartIndefiniteLengthTextString:
                json.WriteStringValue(cbor.ReadTextString());
                break;
            case CborReaderState.ByteString or CborReaderState.StartIndefiniteLengthByteString:
                json.WriteBase64StringValue(cbor.ReadByteString());
                break;
            case CborReaderState.HalfPrecisionFloat or CborReaderState.SinglePrecisionFloat
                or CborReaderState.DoublePrecisionFloat:
                PackedJson.WriteDouble(cbor.ReadDouble(), json);
                break;
            case CborReaderState.Boolean:
                json.WriteBooleanValue(cbor.ReadBoolean());
                break;
            case CborReaderState.Null or CborReaderState.SimpleValue when cbor.ReadSimpleValue() is CborSimpleValue.Null
                or CborSimpleValue.Undefined:
                json.WriteNullValue();
                break;
            case var state:
                json.WriteRawValue(ReadIntegerAsText(cbor, state));
                break;
        }
    }

    private static string ReadMapKey(Reader cbor)
    {
        var state = cbor.PeekState();
        var isText = state is CborReaderState.TextString or CborReaderState.StartIndefiniteLengthTextString;
        return isText ? cbor.ReadTextString() : ReadIntegerAsText(cbor, state);
    }

    private static string ReadIntegerAsText(Reader cbor, CborReaderState state)
    {
        Int128 number = state switch
        {
            CborReaderState.UnsignedInteger => cbor.ReadUInt64(),
            CborReaderState.NegativeInteger => -1 - (Int128)cbor.ReadCborNegativeIntegerRepresentation(),
            _ => throw new CborContentException($"JSON has no place for {state} here."),
        };
        return number.ToString(CultureInfo.InvariantCulture);
    }
}
