using System.Buffers;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime.Transforms;

/// <summary>
/// Converts records to and from the JSON format of the recorded cases, in which each value carries its type, as in
/// <c>{"$int8": "5"}</c>. <c>RecordTransforms.java</c> uses the same format.
/// </summary>
internal static class RecordedRecord
{
    private static readonly ConnectJsonCodec Codec = new(isDecimalNumber: false, replaceNull: false);

    /// <summary>
    /// Builds a record with the data as its key for a $Key plug-in, or else as its value. The other part is "other".
    /// </summary>
    public static ConnectRecord Read(JsonNode run, JsonNode data)
    {
        var schema = data["schema"] is { } written ? JsonSchemas.Read(written.Deserialize<JsonElement>(), Codec) : null;
        var value = Read(schema, data["value"]);
        var isKey = run["plugin"]!.GetValue<string>().EndsWith("$Key", StringComparison.Ordinal);
        var (keySchema, valueSchema) = isKey ? (schema, Schema.String) : (Schema.String, schema);
        object? key = isKey ? value : "other";
        object? recordValue = isKey ? "other" : value;
        var milliseconds = run.AsObject().TryGetPropertyValue("timestamp", out var time)
            ? time?.GetValue<long>()
            : 1700000000123;
        DateTimeOffset? timestamp = milliseconds is { } known ? DateTimeOffset.FromUnixTimeMilliseconds(known) : null;
        var topic = run["topic"]?.GetValue<string>() ?? "orders";
        ConnectRecord record = run["source"] is null
            ? new SinkRecord(new RecordOrigin(topic, 3, 42), keySchema, key, valueSchema, recordValue, timestamp)
            : new SourceRecord(
                new Dictionary<string, object?>(), new Dictionary<string, object?>(), topic, valueSchema, recordValue,
                keySchema, key, null, timestamp);
        return record with
        {
            Headers = [new("a", Schema.String, "1"), new("b", Schema.Int32, 2), new("a", Schema.String, "3")],
        };
    }

    public static JsonObject Describe(ConnectRecord record) => new()
    {
        ["topic"] = record.Topic,
        ["key"] = Write(record.KeySchema, record.Key),
        ["value"] = Write(record.ValueSchema, record.Value),
        ["headers"] = new JsonArray([.. record.Headers.Select(header =>
        {
            var json = Write(header.Schema, header.Value);
            json["name"] = header.Name;
            return json;
        })]),
    };

    private static object? Read(Schema? schema, JsonNode? json)
    {
        switch (json)
        {
            case null:
                return null;
            case JsonValue value:
                return value.GetValueKind() == JsonValueKind.String ? value.GetValue<string>() : value.GetValue<bool>();
            case JsonArray array:
                return array.Select(node => Read(schema?.ValueSchema, node)).ToList();
        }

        var members = json.AsObject();
        if (members.FirstOrDefault() is { Key: ['$', ..] type, Value: { } content })
        {
            return ReadTyped(schema, type, content.GetValue<string>());
        }

        if (schema?.Type != SchemaType.Struct)
        {
            return members.ToDictionary(
                member => (object)member.Key, member => Read(schema?.ValueSchema, member.Value));
        }

        var fields = new Struct(schema);
        foreach (var (name, value) in members)
        {
            fields[name] = Read(schema.FieldOf(name)!.Schema, value);
        }

        return fields;
    }

    private static object ReadTyped(Schema? schema, string type, string text)
    {
        var culture = CultureInfo.InvariantCulture;
        return type switch
        {
            "$int8" => sbyte.Parse(text, culture),
            "$int16" => short.Parse(text, culture),
            "$int32" => int.Parse(text, culture),
            "$int64" => long.Parse(text, culture),
            "$float32" => float.Parse(text, culture),
            "$float64" => double.Parse(text, culture),
            "$bytes" => Convert.FromBase64String(text),
            "$decimal" => BigDecimal.Parse(text),
            "$date" => ReadTime(schema, long.Parse(text, culture)),
            _ => throw new ArgumentException($"There is no type {type}.", nameof(type)),
        };
    }

    private static object ReadTime(Schema? schema, long milliseconds)
    {
        var time = DateTime.UnixEpoch.AddMilliseconds(milliseconds);
        return schema?.Name switch
        {
            LogicalTypes.Date => DateOnly.FromDateTime(time),
            LogicalTypes.Time => TimeOnly.FromDateTime(time),
            _ => time,
        };
    }

    private static JsonObject Write(Schema? schema, object? value)
    {
        var json = new JsonObject();
        if (schema is not null)
        {
            var buffer = new ArrayBufferWriter<byte>();
            using (var writer = new Utf8JsonWriter(buffer))
            {
                JsonSchemas.Write(writer, schema, Codec);
            }

            json["schema"] = JsonNode.Parse(buffer.WrittenSpan);
        }

        json["value"] = Write(value);
        return json;
    }

    private static JsonNode? Write(object? value) => value switch
    {
        null => null,
        string text => text,
        bool flag => flag,
        sbyte => WriteTyped("$int8", value),
        short => WriteTyped("$int16", value),
        int => WriteTyped("$int32", value),
        long => WriteTyped("$int64", value),
        float number => WriteTyped("$float32", (double)number),
        double => WriteTyped("$float64", value),
        byte[] => WriteTyped("$bytes", value),
        BigDecimal => WriteTyped("$decimal", value),
        DateTime time => WriteTyped("$date", (long)Math.Floor((time - DateTime.UnixEpoch).TotalMilliseconds)),
        DateOnly day => Write(day.ToDateTime(default)),
        TimeOnly time => Write(DateTime.UnixEpoch + time.ToTimeSpan()),
        IReadOnlyDictionary<object, object?> map =>
            new JsonObject(map.Select(pair => KeyValuePair.Create(JavaText.Of(pair.Key), Write(pair.Value)))),
        IReadOnlyList<object?> list => new JsonArray([.. list.Select(Write)]),
        Struct fields =>
            new JsonObject(
                fields.Schema.Fields.Select(
                    field => KeyValuePair.Create(field.Name, Write(fields.WithoutDefault(field.Name))))),
        _ => throw new ArgumentException($"{value.GetType()} is no type of Connect.", nameof(value)),
    };

    private static JsonObject WriteTyped(string type, object value) => new() { [type] = JavaText.Of(value) };
}
