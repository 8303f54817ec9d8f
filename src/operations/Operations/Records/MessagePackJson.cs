using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using MessagePack;

namespace Milena.Operations.Records;

/// <summary>Shows MessagePack as JSON. Binary values and extensions become Base64.</summary>
/// <remarks>The library's own conversion replaces invalid UTF-8, so it would accept other data too.</remarks>
internal static class MessagePackJson
{
    private static readonly UTF8Encoding StrictUtf8 =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <param name="anyValue">Whether a single number or string is accepted too.</param>
    /// <returns>
    /// Null if the bytes are not one value in MessagePack, or have a map whose keys are neither strings nor integers.
    /// </returns>
    public static string? ToJson(byte[] data, bool anyValue)
    {
        var reader = new MessagePackReader(data);
        if (reader.End || !(anyValue || reader.NextMessagePackType is MessagePackType.Map or MessagePackType.Array))
        {
            return null;
        }

        var buffer = new ArrayBufferWriter<byte>();
        try
        {
            using var json = new Utf8JsonWriter(buffer, RecordDecoder.PlainJson);
            CopyValue(ref reader, json);
        }
        catch (Exception e)
            when (e is MessagePackSerializationException or EndOfStreamException or OverflowException
                or ArgumentOutOfRangeException or DecoderFallbackException)
        {
            // The library takes a length of 2 GiB or more for a negative one.
            return null;
        }

        return reader.End ? Encoding.UTF8.GetString(buffer.WrittenSpan) : null;
    }

    private static void CopyValue(ref MessagePackReader reader, Utf8JsonWriter json)
    {
        switch (reader.NextMessagePackType)
        {
            case MessagePackType.Array when json.CurrentDepth < PackedJson.MaxDepth:
                json.WriteStartArray();
                for (var items = reader.ReadArrayHeader(); items > 0; items--)
                {
                    CopyValue(ref reader, json);
                }

                json.WriteEndArray();
                break;
            case MessagePackType.Map when json.CurrentDepth < PackedJson.MaxDepth:
                json.WriteStartObject();
                for (var members = reader.ReadMapHeader(); members > 0; members--)
                {
                    var isText = reader.NextMessagePackType == MessagePackType.String;
                    json.WritePropertyName(isText ? ReadText(ref reader) : ReadInteger(ref reader));
                    CopyValue(ref reader, json);
                }

                json.WriteEndObject();
                break;
            case MessagePackType.String:
                json.WriteStringValue(ReadText(ref reader));
                break;
            case MessagePackType.Integer:
                json.WriteRawValue(ReadInteger(ref reader));
                break;
            case MessagePackType.Float:
                PackedJson.WriteDouble(reader.ReadDouble(), json);
                break;
            case MessagePackType.Boolean:
                json.WriteBooleanValue(reader.ReadBoolean());
                break;
            case MessagePackType.Nil:
                reader.ReadNil();
                json.WriteNullValue();
                break;
            case MessagePackType.Binary:
                json.WriteBase64StringValue(reader.ReadBytes()!.Value.ToArray());
                break;
            case MessagePackType.Extension:
                json.WriteBase64StringValue(reader.ReadExtensionFormat().Data.ToArray());
                break;
            default:
                throw new MessagePackSerializationException("The value is unknown, or nested too deeply.");
        }
    }

    private static string ReadText(ref MessagePackReader reader) =>
        StrictUtf8.GetString(reader.ReadStringSequence()!.Value.ToArray());

    private static string ReadInteger(ref MessagePackReader reader) => reader.NextCode == MessagePackCode.UInt64
        ? reader.ReadUInt64().ToString(CultureInfo.InvariantCulture)
        : reader.ReadInt64().ToString(CultureInfo.InvariantCulture);
}
