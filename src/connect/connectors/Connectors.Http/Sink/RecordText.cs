using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connectors.Http;

/// <summary>Keys and values as strings and JSON, in the forms of Kafka's JSON converter without schemas.</summary>
internal static class RecordText
{
    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static bool IsPlain(object value) => value is string or byte[];

    /// <summary>Strings and bytes as they are, everything else as JSON.</summary>
    public static string? Of(object? value) => value switch
    {
        null => null,
        string text => text,
        byte[] bytes => Encoding.UTF8.GetString(bytes),
        _ => Encoding.UTF8.GetString(JsonOf(value, isNumeric: true).Span),
    };

    /// <param name="isNumeric">Whether decimals are numbers, and not their bytes in Base64.</param>
    /// <exception cref="DataException">JSON has no such value.</exception>
    public static ReadOnlyMemory<byte> JsonOf(object? value, bool isNumeric)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer, Readable);
        Write(json, value, isNumeric);
        json.Flush();
        return buffer.WrittenMemory;
    }

    /// <summary>Finds a field by its path: <c>address.city</c>.</summary>
    /// <returns>Null where there is none.</returns>
    public static object? Find(object? value, string path)
    {
        foreach (var name in path.Split('.'))
        {
            value = value switch
            {
                Struct one when one.Schema.IndexOf(name) >= 0 => one[name],
                IReadOnlyDictionary<object, object?> map => map.GetValueOrDefault(name),
                _ => null,
            };
        }

        return value;
    }

    private static void Write(Utf8JsonWriter json, object? value, bool isNumeric)
    {
        switch (value)
        {
            case null:
                json.WriteNullValue();
                break;
            case string text:
                json.WriteStringValue(text);
                break;
            case bool flag:
                json.WriteBooleanValue(flag);
                break;
            case byte[] bytes:
                json.WriteBase64StringValue(bytes);
                break;
            case sbyte or short or int or long:
                json.WriteNumberValue(Convert.ToInt64(value, CultureInfo.InvariantCulture));
                break;
            case float number when float.IsFinite(number):
                json.WriteNumberValue(number);
                break;
            case double number when double.IsFinite(number):
                json.WriteNumberValue(number);
                break;
            case float or double:
                json.WriteStringValue(Convert.ToString(value, CultureInfo.InvariantCulture));
                break;
            case BigDecimal number when isNumeric:
                json.WriteRawValue(number.ToString(), skipInputValidation: true);
                break;
            case BigDecimal number:
                json.WriteBase64StringValue(number.Unscaled.ToByteArray(isBigEndian: true));
                break;
            case DateTime time:
                json.WriteNumberValue(new DateTimeOffset(DateTime.SpecifyKind(time, DateTimeKind.Utc)).ToUnixTimeMilliseconds());
                break;
            case DateOnly date:
                json.WriteNumberValue(date.DayNumber - DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber);
                break;
            case TimeOnly time:
                json.WriteNumberValue((long)time.ToTimeSpan().TotalMilliseconds);
                break;
            case Struct one:
                WriteMembers(json, one.Schema.Fields.Select((field, index) => (field.Name, one[index])), isNumeric);
                break;
            case IReadOnlyDictionary<object, object?> map:
                WriteMembers(json, map.Select(one => (Of(one.Key) ?? "null", one.Value)), isNumeric);
                break;
            case IReadOnlyList<object?> list:
                json.WriteStartArray();
                foreach (var item in list)
                {
                    Write(json, item, isNumeric);
                }

                json.WriteEndArray();
                break;
            default:
                throw new DataException($"JSON has no {value.GetType().Name}.");
        }
    }

    private static void WriteMembers(Utf8JsonWriter json, IEnumerable<(string Name, object? Value)> members, bool isNumeric)
    {
        json.WriteStartObject();
        foreach (var (name, value) in members)
        {
            json.WritePropertyName(name);
            Write(json, value, isNumeric);
        }

        json.WriteEndObject();
    }
}
