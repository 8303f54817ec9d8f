using System.Text.Json;

namespace Milena.Connectors.Salesforce;

/// <summary>Makes the queries for one type of records, and reads their responses.</summary>
internal sealed class RecordReader
{
    private const string Time = "SystemModstamp";
    private const string Created = "CreatedDate";
    private const string Deleted = "IsDeleted";

    private readonly ConfigValues _config;
    private readonly ObjectType _type;
    private readonly IReadOnlyList<ObjectField> _fields;
    private readonly IReadOnlyList<string> _selected;
    private readonly Schema _schema;
    private readonly IReadOnlyDictionary<string, object?> _partition;

    /// <exception cref="ConnectException">The type lacks what is needed.</exception>
    public RecordReader(ConfigValues config, ObjectType type, IReadOnlyDictionary<string, object?> partition)
    {
        _config = config;
        _type = type;
        _partition = partition;
        var named = config.GetList(QueryKeys.Fields).Where(text => text.Length > 0).ToList();
        _fields = named.Count == 0
            ? [.. type.Fields.Where(field => field.IsQueryable)]
            :
            [
                .. named.Prepend("Id").Distinct(StringComparer.OrdinalIgnoreCase)
                    .Select(
                        name => type.Find(name)
                            ?? throw new ConnectException($"{type.Name} has no field '{name}' ({QueryKeys.Fields}), or the user may not see it."))
            ];
        if (type.Find(Time) is null)
        {
            throw new ConnectException($"{type.Name} has no {Time}, by which changes are found.");
        }

        string[] needed = ["Id", Time, Created, Deleted];
        _selected = [.. _fields.Select(field => field.Name).Union(needed.Where(name => type.Find(name) is not null))];
        _schema = type.ToSchema(_fields);
    }

    /// <param name="position">Null for all records.</param>
    /// <param name="until">Later changes are left for the next query.</param>
    public string ToPath(QueryPosition? position, DateTimeOffset until)
    {
        var conditions = new List<string> { $"{Time} < {QueryPosition.Write(until)}" };
        if (position is not null)
        {
            conditions.Add(position.ToCondition());
        }

        if (_config.Find(QueryKeys.Condition) is { Length: > 0 } condition)
        {
            conditions.Add($"({condition})");
        }

        var query = $"SELECT {string.Join(',', _selected)} FROM {_type.Name} WHERE {string.Join(" AND ", conditions)} ORDER BY {Time}, Id";
        return $"{(_config.GetBoolean(QueryKeys.Deleted) ? "queryAll" : "query")}/?q={Uri.EscapeDataString(query)}";
    }

    /// <param name="known">The time up to which records were read before. A record that was created later is new.</param>
    public SourceRecord Read(JsonElement json, DateTimeOffset? known)
    {
        var id = json.GetProperty("Id").GetString()!;
        var time = ObjectType.ReadTime(json.GetProperty(Time).GetString()!);
        var isDeleted = json.TryGetProperty(Deleted, out var deleted) && deleted.ValueKind == JsonValueKind.True;
        var isNew = known is null
            || (json.TryGetProperty(Created, out var created) && created.ValueKind == JsonValueKind.String
                && ObjectType.ReadTime(created.GetString()!) >= known);
        var eventType = isDeleted ? "deleted" : isNew ? "created" : "updated";
        var value = new Struct(_schema) { [ObjectType.ObjectTypeField] = _type.Name, [ObjectType.EventTypeField] = eventType };
        foreach (var field in _fields)
        {
            value[field.Name] = json.TryGetProperty(field.Name, out var member) ? ObjectType.Read(field, member) : null;
        }

        return new SourceRecord(
            _partition, new QueryPosition(time, id).ToOffset(), SalesforceKeys.TopicOf(_config, _type.Name, eventType), _schema, value, Schema.String,
            id, Timestamp: time);
    }
}
