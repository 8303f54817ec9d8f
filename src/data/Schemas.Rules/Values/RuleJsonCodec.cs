using System.Globalization;
using System.Text.Json;

namespace Milena.Schemas.Rules;

/// <summary>Converts between JSON and expression values, without a schema.</summary>
internal static class RuleJsonCodec
{
    /// <summary>A double preserves every digit of a number with up to this many characters.</summary>
    private const int ExactLength = 15;

    public static object? Read(JsonElement json)
    {
        switch (json.ValueKind)
        {
            case JsonValueKind.Object:
                var map = new ValueMap();
                foreach (var member in json.EnumerateObject())
                {
                    map[JsonValues.GetMemberName(member)] = Read(member.Value);
                }

                return map;
            case JsonValueKind.Array:
                return json.EnumerateArray().Select(Read).ToList();
            case JsonValueKind.Number:
                return ReadNumber(json);
            case JsonValueKind.String:
                return JsonValues.GetString(json);
            default:
                return json.ValueKind == JsonValueKind.Null ? null : json.ValueKind == JsonValueKind.True;
        }
    }

    /// <summary>
    /// Writes a value as JSON. Types that JSON lacks follow Protobuf's JSON mapping: bytes in base64, times as strings.
    /// </summary>
    /// <exception cref="FormatException">The value is nested too deeply.</exception>
    public static void Write(Utf8JsonWriter json, object? value)
    {
        if (json.CurrentDepth >= SchemaText.MaxDepth)
        {
            throw new FormatException($"Values are nested more than {SchemaText.MaxDepth} levels deep.");
        }

        RuleBudget.SpendOnShallow(value);
        switch (value)
        {
            case null:
                json.WriteNullValue();
                break;
            case bool flag:
                json.WriteBooleanValue(flag);
                break;
            case long number:
                json.WriteNumberValue(number);
                break;
            case ulong number:
                json.WriteNumberValue(number);
                break;
            case double when ExactTexts.Find(value) is { } exact:
                json.WriteRawValue(exact);
                break;
            case double number:
                JsonValues.WriteDouble(json, number);
                break;
            case string text:
                json.WriteStringValue(text);
                break;
            case byte[] bytes:
                json.WriteBase64StringValue(bytes);
                break;
            case DateTimeOffset time:
                json.WriteStringValue(ExactTexts.Find(value) ?? CelTimes.TextOf(time));
                break;
            case TimeSpan duration:
                json.WriteStringValue(ExactTexts.Find(value) ?? CelTimes.TextOf(duration));
                break;
            case ValueMap map:
                json.WriteStartObject();
                foreach (var (key, member) in map)
                {
                    var name = key switch
                    {
                        true => "true",
                        false => "false",
                        _ => Convert.ToString(key, CultureInfo.InvariantCulture)!,
                    };
                    json.WritePropertyName(name);
                    Write(json, member);
                }

                json.WriteEndObject();
                break;
            case IReadOnlyList<object?> list:
                json.WriteStartArray();
                foreach (var item in list)
                {
                    Write(json, item);
                }

                json.WriteEndArray();
                break;
            default:
                throw new FormatException($"A value of the type {CelType.Of(value).Name} cannot be written.");
        }
    }

    private static object ReadNumber(JsonElement json)
    {
        if (json.TryGetInt64(out var signed))
        {
            return signed;
        }

        if (json.TryGetUInt64(out var unsigned))
        {
            return unsigned;
        }

        var number = json.GetDouble();
        var text = json.GetRawText();
        if (double.IsFinite(number)
            && (text.Length <= ExactLength || text == number.ToString(CultureInfo.InvariantCulture)))
        {
            return number;
        }

        return ExactTexts.Remember(number, text);
    }
}
