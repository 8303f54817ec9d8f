using System.Text.Json;

namespace Milena.Connectors.Salesforce;

/// <summary>Converts events to records: their fields as data without a schema, plus the object type and the event type.</summary>
/// <param name="name">The object type of events without a header.</param>
/// <param name="entities">The types whose changes are wanted; empty for all.</param>
internal sealed class EventRecords(
    ConfigValues config, string name, IReadOnlyDictionary<string, object?> partition, IReadOnlyCollection<string> entities)
{
    public const string ReplayName = "replayId";

    public const string Header = "ChangeEventHeader";

    /// <returns>One record for each changed Salesforce record, because equal changes of several records come as one event.</returns>
    /// <param name="before">The offset after the previous event. Only the last record of this event carries the new offset.</param>
    public IReadOnlyList<SourceRecord> Read(ChannelEvent channelEvent, IReadOnlyDictionary<string, object?> before)
    {
        var offset = OffsetOf(channelEvent.ReplayId);
        if (channelEvent.Data.TryGetProperty("sobject", out var changed))
        {
            var notice = channelEvent.Data.GetProperty("event");
            return
            [
                Make(
                    changed, name, notice.GetProperty("type").GetString()!, changed.TryGetProperty("Id", out var known) ? known.GetString() : null,
                    TimeOf(notice, "createdDate"), offset)
            ];
        }

        var payload = channelEvent.Data.GetProperty("payload");
        if (!payload.TryGetProperty(Header, out var header))
        {
            return [Make(payload, name, "created", null, TimeOf(payload, "CreatedDate"), offset)];
        }

        var entity = header.GetProperty("entityName").GetString()!;
        var change = header.GetProperty("changeType").GetString()!;
        if (entities.Count > 0 && !entities.Contains(entity, StringComparer.OrdinalIgnoreCase))
        {
            return [];
        }

        var ids = header.GetProperty("recordIds").EnumerateArray().Select(id => id.GetString()).DefaultIfEmpty().ToList();
        var committed = header.TryGetProperty("commitTimestamp", out var at) && at.TryGetInt64(out var milliseconds)
            ? DateTimeOffset.FromUnixTimeMilliseconds(milliseconds)
            : (DateTimeOffset?)null;
        var eventType = change.ToLowerInvariant() switch
        {
            "create" => "created",
            "update" => "updated",
            "delete" => "deleted",
            "undelete" => "undeleted",
            var other => other,
        };
        return [.. ids.Select((id, index) => Make(payload, entity, eventType, id, committed, index == ids.Count - 1 ? offset : before))];
    }

    public static IReadOnlyDictionary<string, object?> OffsetOf(JsonElement replayId) =>
        new Dictionary<string, object?>
        {
            [ReplayName] = replayId.ValueKind == JsonValueKind.Number && replayId.TryGetInt64(out var number) ? number : replayId.ToString()
        };

    private static DateTimeOffset? TimeOf(JsonElement json, string member) =>
        json.TryGetProperty(member, out var date) && date.ValueKind == JsonValueKind.String
                && DateTimeOffset.TryParse(date.GetString(), System.Globalization.CultureInfo.InvariantCulture, out var time)
            ? time
            : null;

    private SourceRecord Make(
        JsonElement payload, string objectType, string eventType, string? id, DateTimeOffset? time, IReadOnlyDictionary<string, object?> offset)
    {
        var value = (Dictionary<object, object?>)ReadJson(payload)!;
        (value[ObjectType.ObjectTypeField], value[ObjectType.EventTypeField]) = (objectType, eventType);
        if (id is not null)
        {
            value["Id"] = id;
        }

        return new SourceRecord(
            partition, offset, SalesforceKeys.TopicOf(config, objectType, eventType), null, value, id is null ? null : Schema.String, id,
            Timestamp: time);
    }

    private static object? ReadJson(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => json.EnumerateObject().ToDictionary(member => (object)member.Name, member => ReadJson(member.Value)),
        JsonValueKind.Array => json.EnumerateArray().Select(ReadJson).ToList(),
        JsonValueKind.Number => json.TryGetInt64(out var number) ? number : json.GetDouble(),
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        JsonValueKind.String => json.GetString(),
        _ => null,
    };
}
