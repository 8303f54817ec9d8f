using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connectors.S3;

/// <summary>Writes values as Kafka's JsonConverter does without schemas.</summary>
internal readonly struct JsonValues(Utf8JsonWriter json, bool hasNumericDecimals)
{
    private const int MostNested = 500;

    /// <summary>Validation is off: it costs time, and writing from a tree always gives well-formed JSON.</summary>
    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    private static readonly int Epoch = DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber;

    /// <exception cref="DataException">JSON has no such value.</exception>
    public static string TextOf(object? value)
    {
        var text = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(text, Options);
        new JsonValues(json, hasNumericDecimals: true).Write(value);
        json.Flush();
        return Encoding.UTF8.GetString(text.WrittenSpan);
    }

    /// <exception cref="DataException">JSON has no such value.</exception>
    public void Write(object? value, int depth = 0)
    {
        if (depth > MostNested)
        {
            throw new DataException($"The value has more than {MostNested} levels.");
        }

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
            case long number:
                json.WriteNumberValue(number);
                break;
            case int number:
                json.WriteNumberValue(number);
                break;
            case short or sbyte:
                json.WriteNumberValue(Convert.ToInt32(value, CultureInfo.InvariantCulture));
                break;
            case double number:
                WriteFraction(number, number.ToString("R", CultureInfo.InvariantCulture));
                break;
            case float number:
                WriteFraction(number, number.ToString("R", CultureInfo.InvariantCulture));
                break;
            case byte[] bytes:
                json.WriteBase64StringValue(bytes);
                break;
            case BigDecimal number when hasNumericDecimals:
                json.WriteRawValue(number.ToString(), skipInputValidation: true);
                break;
            case BigDecimal number:
                json.WriteBase64StringValue(number.Unscaled.ToByteArray(isBigEndian: true));
                break;
            case DateOnly date:
                json.WriteNumberValue(date.DayNumber - Epoch);
                break;
            case TimeOnly time:
                json.WriteNumberValue(time.Ticks / TimeSpan.TicksPerMillisecond);
                break;
            case DateTime time:
                json.WriteNumberValue(new DateTimeOffset(time.Ticks, TimeSpan.Zero).ToUnixTimeMilliseconds());
                break;
            case Struct fields:
                json.WriteStartObject();
                for (var i = 0; i < fields.Schema.Fields.Count; i++)
                {
                    json.WritePropertyName(fields.Schema.Fields[i].Name);
                    Write(fields[i], depth + 1);
                }

                json.WriteEndObject();
                break;
            case IReadOnlyDictionary<object, object?> map:
                WriteMap(map, depth);
                break;
            case IReadOnlyList<object?> list:
                json.WriteStartArray();
                foreach (var item in list)
                {
                    Write(item, depth + 1);
                }

                json.WriteEndArray();
                break;
            default:
                throw new DataException($"There is no JSON for {value.GetType().Name}.");
        }
    }

    /// <summary>Writes whole values with a decimal point, so that readers that infer types see a floating-point number.</summary>
    private void WriteFraction(double number, string text)
    {
        if (!double.IsFinite(number))
        {
            json.WriteStringValue(text);
            return;
        }

        json.WriteRawValue(text.AsSpan().ContainsAny('.', 'E') ? text : $"{text}.0", skipInputValidation: true);
    }

    /// <summary>A map with non-string keys is written as a list of pairs.</summary>
    private void WriteMap(IReadOnlyDictionary<object, object?> map, int depth)
    {
        // Most maps have this type, which can be enumerated without allocations.
        var plain = map as Dictionary<object, object?> ?? map.ToDictionary();
        if (HasTexts(plain))
        {
            json.WriteStartObject();
            foreach (var (key, item) in plain)
            {
                json.WritePropertyName((string)key);
                Write(item, depth + 1);
            }

            json.WriteEndObject();
            return;
        }

        json.WriteStartArray();
        foreach (var (key, item) in plain)
        {
            json.WriteStartArray();
            Write(key, depth + 1);
            Write(item, depth + 1);
            json.WriteEndArray();
        }

        json.WriteEndArray();
    }

    private static bool HasTexts(Dictionary<object, object?> map)
    {
        foreach (var (key, _) in map)
        {
            if (key is not string)
            {
                return false;
            }
        }

        return true;
    }
}
