using System.Text.Json;

namespace Milena.Connectors.Http;

/// <summary>Converts response items to source records, in the format of the configured mapper class.</summary>
/// <param name="shape">The name of the mapper class: one of castorm's connector, or Milena's own.</param>
internal sealed class RecordMapper(string topic, string shape)
{
    private static readonly Dictionary<string, object?> Partition = [];

    private static readonly Schema KeySchema = Schema.OfStruct(
        "com.github.castorm.kafka.connect.http.Key",
        new Field("key", Schema.String.Optional() with { Doc = "HTTP Record Key" })) with
    {
        Doc = "Message Key"
    };

    private static readonly Schema ValueSchema = Schema.OfStruct(
        "com.github.castorm.kafka.connect.http.Value",
        new Field("value", Schema.String with { Doc = "HTTP Record Value" }),
        new Field("key", Schema.String.Optional() with { Doc = "HTTP Record Key" }),
        new Field("timestamp", Schema.Int64.Optional() with { Doc = "HTTP Record Timestamp" })) with
    { Doc = "Message Value" };

    /// <summary>
    /// The source partition of this connector's offsets, the same as in the Java connector that it replaces.
    /// </summary>
    public static IReadOnlyDictionary<string, object?> SourcePartition => Partition;

    /// <exception cref="ConnectException">The JSON has a string that is not valid Unicode.</exception>
    public SourceRecord Map(Item item, IReadOnlyDictionary<string, object?> offset)
    {
        var time = item.Time ?? DateTimeOffset.UtcNow;
        try
        {
            return shape switch
            {
                "JsonSourceRecordMapper" =>
                    new SourceRecord(
                        Partition, offset, topic, null, JsonData.Read(item.Value), Schema.String, item.Key,
                        Timestamp: time),
                "StringKvSourceRecordMapper" =>
                    new SourceRecord(
                        Partition, offset, topic, Schema.String, JsonPointer.ToText(item.Value) ?? "null",
                        Schema.String, item.Key, Timestamp: time),
                _ => CreateRecordWithSchema(item, offset, time),
            };
        }
        catch (InvalidOperationException e)
        {
            throw new ConnectException($"The record {item.Key} has a text that is no Unicode: {e.Message}", e);
        }
    }

    private SourceRecord CreateRecordWithSchema(
        Item item, IReadOnlyDictionary<string, object?> offset, DateTimeOffset time)
    {
        var value = new Struct(ValueSchema)
        {
            ["value"] = JsonPointer.ToText(item.Value) ?? "null",
            ["key"] = item.Key,
            ["timestamp"] = time.ToUnixTimeMilliseconds(),
        };
        var key = new Struct(KeySchema) { ["key"] = item.Key };
        return new SourceRecord(Partition, offset, topic, ValueSchema, value, KeySchema, key, Timestamp: time);
    }
}

/// <summary>Converts JSON to schemaless Connect values.</summary>
internal static class JsonData
{
    public static object? Read(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        JsonValueKind.String => json.GetString(),
        JsonValueKind.Number when json.TryGetInt64(out var number) => number,
        JsonValueKind.Number when json.GetRawText().AsSpan().ContainsAny('.', 'e', 'E') => json.GetDouble(),
        // Integers that are too large for a long stay strings, so that they keep all digits.
        JsonValueKind.Number => json.GetRawText(),
        JsonValueKind.Array => json.EnumerateArray().Select(Read).ToList(),
        JsonValueKind.Object => ReadObject(json),
        _ => null,
    };

    private static Dictionary<object, object?> ReadObject(JsonElement json)
    {
        var map = new Dictionary<object, object?>();
        foreach (var member in json.EnumerateObject())
        {
            map[member.Name] = Read(member.Value);
        }

        return map;
    }
}
