using System.Collections;
using System.Globalization;
using System.Text.Json.Nodes;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>The entries of the processing log, in ksqlDB's JSON.</summary>
internal static class ProcessingEntries
{
    /// <summary>The columns of a stream over the log's topic.</summary>
    public const string Columns = "`LOGGER` STRING, `LEVEL` STRING, `TIME` BIGINT, `MESSAGE` STRUCT<`TYPE` INT, "
        + "deserializationError STRUCT<target STRING, errorMessage STRING, recordB64 STRING, cause ARRAY<STRING>, `topic` STRING>, "
        + "recordProcessingError STRUCT<errorMessage STRING, record STRING, cause ARRAY<STRING>>, "
        + "productionError STRUCT<errorMessage STRING>, "
        + "serializationError STRUCT<target STRING, errorMessage STRING, record STRING, cause ARRAY<STRING>, `topic` STRING>, "
        + "kafkaStreamsThreadError STRUCT<errorMessage STRING, threadName STRING, cause ARRAY<STRING>>>";

    /// <summary>
    /// Size limits that keep an entry small enough for one record. Larger records and rows are omitted, and longer
    /// messages are truncated.
    /// </summary>
    private const int MaxRecordLength = 128 << 10;
    private const int MaxTextLength = 2000;

    private const int DeserializationErrorType = 0;
    private const int ProcessingErrorType = 1;
    private const int ThreadErrorType = 4;

    /// <summary>The name of the JSON member that holds a message's details, indexed by message type.</summary>
    private static readonly string[] DetailMembers =
        [
            "deserializationError",
            "recordProcessingError",
            "productionError",
            "serializationError",
            "kafkaStreamsThreadError",
        ];

    public static byte[] CreateDeserializationError(string query, FailedRecord failed, Exception? cause, bool hasRows)
    {
        var record = failed.Record;
        var target = failed.IsOfKey ? "key" : "value";
        var bytes = failed.IsOfKey ? record.Key : record.Value;
        return SerializeEntry(query, DeserializationErrorType, new JsonObject
        {
            ["target"] = target,
            ["errorMessage"] = $"The {target} of the record of {record.TopicPartition} at offset {record.Offset} cannot be read.",
            ["recordB64"] = hasRows && bytes is { Length: <= MaxRecordLength } ? Convert.ToBase64String(bytes) : null,
            ["cause"] = ListCauses(cause),
            ["topic"] = record.Topic,
        });
    }

    /// <param name="row">The row to include in the entry, or null to omit it.</param>
    public static byte[] CreateProcessingError(string query, string message, Exception? cause, object?[]? row)
    {
        var rowJson = ToJson(row)?.ToJsonString();
        return SerializeEntry(query, ProcessingErrorType, new JsonObject
        {
            ["errorMessage"] = message,
            ["record"] = rowJson is { Length: <= MaxRecordLength } ? rowJson : null,
            ["cause"] = ListCauses(cause),
        });
    }

    /// <param name="node">The address of the node whose part of the query has failed.</param>
    public static byte[] CreateQueryFailure(string query, string node, Exception? error) =>
        SerializeEntry(query, ThreadErrorType, new JsonObject
        {
            ["errorMessage"] = "The query has failed, and starts again.",
            ["threadName"] = node,
            ["cause"] = ListCauses(error),
        });

    private static byte[] SerializeEntry(string query, int type, JsonObject details)
    {
        var message = new JsonObject { ["type"] = type };
        foreach (var (index, member) in DetailMembers.Index())
        {
            message[member] = index == type ? details : null;
        }

        var entry = new JsonObject
        {
            ["level"] = "ERROR",
            ["logger"] = $"processing.{query}",
            ["time"] = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            ["message"] = message,
        };
        return Api.ApiJson.Serialize(writer => entry.WriteTo(writer));
    }

    private static JsonArray ListCauses(Exception? error)
    {
        var causes = new JsonArray();
        for (; error is not null; error = error.InnerException)
        {
            causes.Add((JsonNode)string.Concat(error.Message.EnumerateRunes().Take(MaxTextLength)));
        }

        return causes;
    }

    /// <summary>
    /// Converts a value in its internal representation: a STRUCT becomes an array of fields, a MAP an array of pairs,
    /// and a time a number.
    /// </summary>
    private static JsonNode? ToJson(object? value) => value switch
    {
        null => null,
        bool truth => truth,
        int number => number,
        long number => number,
        double number when double.IsFinite(number) => number,
        decimal number => number,
        string text => text,
        byte[] bytes => Convert.ToBase64String(bytes),
        IDictionary map =>
            new JsonArray([.. map.Keys.Cast<object>().Select(key => new JsonArray(ToJson(key), ToJson(map[key])))]),
        IEnumerable items => new JsonArray([.. items.Cast<object?>().Select(ToJson)]),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture),
    };
}
