using System.Text.Json;

namespace Milena.Connectors.Salesforce;

/// <summary>
/// Converts events to records: their fields as data without a schema, plus the object type and the event type.
/// </summary>
/// <param name="name">The object type of events without a header.</param>
/// <param name="entities">The types whose changes are wanted; empty for all.</param>
internal sealed class EventRecords(
    ConfigValues config,
    string name,
    IReadOnlyDictionary<string, object?> partition,
    IReadOnlyCollection<string> entities)
{
    public const string ReplayName = "replayId";

    public const string Header = "ChangeEventHeader";

    /// <summary>Numbers become doubles, except for integers beyond this, which would lose digits.</summary>
    private const long MaxExactDouble = 1L << 53;

    /// <returns>
    /// One record for each changed Salesforce record, because equal changes of several records come as one event.
    /// </returns>
    /// <param name="before">
    /// The offset after the previous event. Only the last record of this event carries the new offset.
    /// </param>
    public IReadOnlyList<SourceRecord> Read(ChannelEvent channelEvent, IReadOnlyDictionary<string, object?> before)
    {
        var offset = ToOffset(channelEvent.ReplayId);
        if (channelEvent.Data.TryGetProperty("sobject", out var changed))
        {
            var notice = channelEvent.Data.GetProperty("event");
            var noticeType = notice.GetProperty("type").GetString()!;
            var changedId = changed.TryGetProperty("Id", out var idJson) ? idJson.GetString() : null;
            return [CreateRecord(changed, name, noticeType, changedId, FindTime(notice, "createdDate"), offset)];
        }

        var payload = channelEvent.Data.GetProperty("payload");
        if (!payload.TryGetProperty(Header, out var header))
        {
            return [CreateRecord(payload, name, "created", null, FindTime(payload, "CreatedDate"), offset)];
        }

        var entity = header.GetProperty("entityName").GetString()!;
        var change = header.GetProperty("changeType").GetString()!;
        if (entities.Count > 0 && !entities.Contains(entity, StringComparer.OrdinalIgnoreCase))
        {
            return [];
        }

        var ids = header.GetProperty("recordIds")
            .EnumerateArray()
            .Select(id => id.GetString())
            .DefaultIfEmpty()
            .ToList();
        DateTimeOffset? committed = null;
        if (header.TryGetProperty("commitTimestamp", out var timestamp) && timestamp.TryGetInt64(out var milliseconds))
        {
            committed = DateTimeOffset.FromUnixTimeMilliseconds(milliseconds);
        }

        var eventType = change.ToLowerInvariant() switch
        {
            "create" => "created",
            "update" => "updated",
            "delete" => "deleted",
            "undelete" => "undeleted",
            var other => other,
        };
        var records = new List<SourceRecord>(ids.Count);
        for (var i = 0; i < ids.Count; i++)
        {
            var recordOffset = i == ids.Count - 1 ? offset : before;
            records.Add(CreateRecord(payload, entity, eventType, ids[i], committed, recordOffset));
        }

        return records;
    }

    public static IReadOnlyDictionary<string, object?> ToOffset(JsonElement replayId)
    {
        if (replayId.ValueKind == JsonValueKind.Number && replayId.TryGetInt64(out var number))
        {
            return new Dictionary<string, object?> { [ReplayName] = number };
        }

        return new Dictionary<string, object?> { [ReplayName] = replayId.ToString() };
    }

    private static DateTimeOffset? FindTime(JsonElement json, string member)
    {
        if (!json.TryGetProperty(member, out var date) || date.ValueKind != JsonValueKind.String)
        {
            return null;
        }

        var culture = System.Globalization.CultureInfo.InvariantCulture;
        return DateTimeOffset.TryParse(date.GetString(), culture, out var time) ? time : null;
    }

    private SourceRecord CreateRecord(
        JsonElement payload,
        string objectType,
        string eventType,
        string? id,
        DateTimeOffset? time,
        IReadOnlyDictionary<string, object?> offset)
    {
        var value = (Dictionary<object, object?>)ReadJson(payload)!;
        value[ObjectType.ObjectTypeField] = objectType;
        value[ObjectType.EventTypeField] = eventType;
        if (id is not null)
        {
            value["Id"] = id;
        }

        var topic = SalesforceKeys.GetTopicName(config, objectType, eventType);
        var keySchema = id is null ? null : Schema.String;
        return new SourceRecord(partition, offset, topic, null, value, keySchema, id, Timestamp: time);
    }

    private static object? ReadJson(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object =>
            json.EnumerateObject().ToDictionary(member => (object)member.Name, member => ReadJson(member.Value)),
        JsonValueKind.Array => json.EnumerateArray().Select(ReadJson).ToList(),
        JsonValueKind.Number when json.TryGetInt64(out var number) && number is < -MaxExactDouble or > MaxExactDouble =>
            number,
        JsonValueKind.Number => json.GetDouble(),
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        JsonValueKind.String => json.GetString(),
        _ => null,
    };
}
