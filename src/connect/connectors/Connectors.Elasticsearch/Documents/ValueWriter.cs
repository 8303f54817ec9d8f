using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connectors.Elasticsearch;

/// <summary>Writes values as the search engines read them.</summary>
/// <param name="compactsMaps">
/// Whether maps with a schema and string keys become objects. Other maps become lists of objects with a key and a value.
/// </param>
internal sealed class ValueWriter(bool compactsMaps)
{
    private const string Key = "key";
    private const string Value = "value";

    /// <returns>The members of a document; null if the value cannot be a document.</returns>
    public static IReadOnlyList<(string Name, Schema? Schema, object? Value)>? MembersOf(Schema? schema, object? value) => value switch
    {
        Struct fields => [.. fields.Schema.Fields.Select((field, index) => (field.Name, (Schema?)field.Schema, fields[index]))],
        IReadOnlyDictionary<object, object?> map when map.Keys.All(key => key is string) =>
            [.. map.Select(one => ((string)one.Key, schema?.ValueSchema, one.Value))],
        _ => null,
    };

    /// <summary>Milliseconds since 1970: the engines read them as dates.</summary>
    public static long MsOf(DateTime time) => new DateTimeOffset(DateTime.SpecifyKind(time, DateTimeKind.Utc)).ToUnixTimeMilliseconds();

    /// <exception cref="DataException">There is no JSON for the value.</exception>
    public void Write(Utf8JsonWriter json, Schema? schema, object? value)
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
            case sbyte or short or int or long:
                json.WriteNumberValue(Convert.ToInt64(value, System.Globalization.CultureInfo.InvariantCulture));
                break;
            // Write a decimal point even for whole values: the engines choose between integer and floating-point types by the first document.
            case float number when float.IsFinite(number):
                json.WriteRawValue(JavaText.Of(number), skipInputValidation: true);
                break;
            case double number when double.IsFinite(number):
                json.WriteRawValue(JavaText.Of(number), skipInputValidation: true);
                break;
            case float or double:
                throw new DataException($"{JavaText.Of(value)} is no number in JSON.");
            case BigDecimal number:
                json.WriteRawValue(number.ToString());
                break;
            case DateTime time:
                json.WriteNumberValue(MsOf(time));
                break;
            case DateOnly date:
                json.WriteNumberValue(MsOf(date.ToDateTime(TimeOnly.MinValue)));
                break;
            case TimeOnly time:
                json.WriteNumberValue((long)time.ToTimeSpan().TotalMilliseconds);
                break;
            case byte[] bytes:
                json.WriteBase64StringValue(bytes);
                break;
            case IReadOnlyDictionary<object, object?> map when !IsObject(schema, map):
                WritePairs(json, schema, map);
                break;
            case Struct or IReadOnlyDictionary<object, object?>:
                json.WriteStartObject();
                foreach (var (name, of, member) in MembersOf(schema, value)!)
                {
                    json.WritePropertyName(name);
                    Write(json, of, member);
                }

                json.WriteEndObject();
                break;
            case IReadOnlyList<object?> list:
                json.WriteStartArray();
                foreach (var item in list)
                {
                    Write(json, schema?.ValueSchema, item);
                }

                json.WriteEndArray();
                break;
            default:
                throw new DataException($"There is no JSON for a {value.GetType().Name}.");
        }
    }

    private bool IsObject(Schema? schema, IReadOnlyDictionary<object, object?> map) =>
        schema is null ? map.Keys.All(key => key is string) : compactsMaps && schema.KeySchema?.Type == SchemaType.String;

    private void WritePairs(Utf8JsonWriter json, Schema? schema, IReadOnlyDictionary<object, object?> map)
    {
        json.WriteStartArray();
        foreach (var (key, value) in map)
        {
            json.WriteStartObject();
            json.WritePropertyName(Key);
            Write(json, schema?.KeySchema, key);
            json.WritePropertyName(Value);
            Write(json, schema?.ValueSchema, value);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
