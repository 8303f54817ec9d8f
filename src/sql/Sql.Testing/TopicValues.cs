using System.Buffers;
using System.Text;
using System.Text.Json;
using Milena.Sql.Execution;
using Milena.Sql.Formats;

namespace Milena.Sql.Testing;

/// <summary>Converts the keys and values of test cases to and from the formats of their topics.</summary>
internal static class TopicValues
{
    /// <param name="source">The stream or table on the topic; null if there is none.</param>
    public static byte[]? SerializeKey(JsonElement? key, WindowOfCase? window, Source? source)
    {
        if (source is { Keys.Count: 0 } || IsNull(key))
        {
            return null;
        }

        if (source is null)
        {
            return Encoding.UTF8.GetBytes(key!.Value.GetRawText());
        }

        var bytes = Serialize(key!.Value, source.KeyFormat, source.Keys, source.CreateKeyFormat);
        if (window is null || source.Window is null)
        {
            return bytes;
        }

        return new WindowedKey(bytes, window.Start, window.End).Write(source.Window);
    }

    public static byte[]? SerializeValue(JsonElement? value, Source? source)
    {
        if (IsNull(value))
        {
            return null;
        }

        if (source is null)
        {
            return Encoding.UTF8.GetBytes(value!.Value.GetRawText());
        }

        return Serialize(value!.Value, source.ValueFormat, source.Values, source.CreateValueFormat);
    }

    public static WindowOfCase? WriteKey(Utf8JsonWriter writer, byte[]? key, Source source)
    {
        if (key is null)
        {
            writer.WriteNullValue();
            return null;
        }

        if (source.Window is not { } window)
        {
            WriteAsJson(writer, key, source.KeyFormat, source.Keys, source.CreateKeyFormat());
            return null;
        }

        var windowed = WindowedKey.Read(key, window);
        WriteAsJson(writer, windowed.Key, source.KeyFormat, source.Keys, source.CreateKeyFormat());
        return new WindowOfCase(windowed.Start, windowed.End);
    }

    public static void WriteValue(Utf8JsonWriter writer, byte[]? value, Source source)
    {
        if (value is null)
        {
            writer.WriteNullValue();
        }
        else
        {
            WriteAsJson(writer, value, source.ValueFormat, source.Values, source.CreateValueFormat());
        }
    }

    private static bool IsNull(JsonElement? json) =>
        json is null or { ValueKind: JsonValueKind.Null or JsonValueKind.Undefined };

    private static byte[] Serialize(
        JsonElement json, string format, IReadOnlyList<Column> columns, Func<RowFormat> createFormat)
    {
        if (columns.Count > 0 && createFormat() is SchemaBasedFormat schemas)
        {
            var data = new ArrayBufferWriter<byte>();
            schemas.WriteWithNewestSchema(type => SqlJsonCodec.Read(json, type), data);
            return data.WrittenSpan.ToArray();
        }

        switch (format)
        {
            case "DELIMITED" when json.ValueKind == JsonValueKind.String:
                return Encoding.UTF8.GetBytes(json.GetString()!);
            case "DELIMITED":
                return Encoding.UTF8.GetBytes(json.GetRawText());
            case "KAFKA" when columns.Count == 1:
                var writer = new ArrayBufferWriter<byte>();
                createFormat().Write([SqlJsonCodec.Read(json, columns[0].Type)], writer);
                return writer.WrittenSpan.ToArray();
            default:
                return Encoding.UTF8.GetBytes(json.GetRawText());
        }
    }

    private static void WriteAsJson(
        Utf8JsonWriter writer, byte[] bytes, string format, IReadOnlyList<Column> columns, RowFormat reader)
    {
        if (reader is SchemaBasedFormat schemas)
        {
            var (value, type) = schemas.ReadWithWriterSchema(bytes);
            SqlJsonCodec.Write(writer, value, type);
            return;
        }

        switch (format)
        {
            case "JSON" or ExactColumns.Format:
                writer.WriteRawValue(bytes);
                break;
            case "DELIMITED":
                writer.WriteStringValue(Encoding.UTF8.GetString(bytes));
                break;
            case "KAFKA" when columns.Count == 1:
                SqlJsonCodec.Write(writer, reader.Read(bytes)[0], columns[0].Type);
                break;
            default:
                writer.WriteNullValue();
                break;
        }
    }
}
