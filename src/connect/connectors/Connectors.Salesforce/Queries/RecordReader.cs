using System.Text.Json;

namespace Milena.Connectors.Salesforce;

/// <summary>Builds the queries for one Salesforce object type, and converts their results to records.</summary>
internal sealed class RecordReader
{
    private const string ModifiedField = "SystemModstamp";
    private const string CreatedField = "CreatedDate";
    private const string DeletedField = "IsDeleted";

    private readonly ConfigValues _config;
    private readonly ObjectType _type;
    private readonly IReadOnlyList<ObjectField> _fields;
    private readonly IReadOnlyList<string> _selected;
    private readonly Schema _schema;
    private readonly IReadOnlyDictionary<string, object?> _partition;

    /// <exception cref="ConnectException">The object type lacks a configured field or SystemModstamp.</exception>
    public RecordReader(ConfigValues config, ObjectType type, IReadOnlyDictionary<string, object?> partition)
    {
        _config = config;
        _type = type;
        _partition = partition;
        _fields = SelectFields(config, type);
        if (type.Find(ModifiedField) is null)
        {
            throw new ConnectException($"{type.Name} has no {ModifiedField}, by which changes are found.");
        }

        string[] needed = ["Id", ModifiedField, CreatedField, DeletedField];
        _selected = [.. _fields.Select(field => field.Name).Union(needed.Where(name => type.Find(name) is not null))];
        _schema = type.ToSchema(_fields);
    }

    /// <param name="position">Null for all records.</param>
    /// <param name="until">Later changes are left for the next query.</param>
    public string BuildQueryPath(QueryPosition? position, DateTimeOffset until)
    {
        var conditions = new List<string> { $"{ModifiedField} < {QueryPosition.FormatTime(until)}" };
        if (position is not null)
        {
            conditions.Add(position.ToCondition());
        }

        if (_config.Find(QueryKeys.Condition) is { Length: > 0 } condition)
        {
            conditions.Add($"({condition})");
        }

        var query = $"SELECT {string.Join(',', _selected)} FROM {_type.Name} WHERE {string.Join(" AND ", conditions)} ORDER BY {ModifiedField}, Id";
        var resource = _config.GetBoolean(QueryKeys.Deleted) ? "queryAll" : "query";
        return $"{resource}/?q={Uri.EscapeDataString(query)}";
    }

    /// <param name="known">
    /// The time up to which records were read before. A record that was created later is new.
    /// </param>
    public SourceRecord Read(JsonElement json, DateTimeOffset? known)
    {
        var id = json.GetProperty("Id").GetString()!;
        var time = ObjectType.ReadTime(json.GetProperty(ModifiedField).GetString()!);
        var eventType = GetEventType(json, known);
        var value = new Struct(_schema)
        {
            [ObjectType.ObjectTypeField] = _type.Name,
            [ObjectType.EventTypeField] = eventType,
        };
        foreach (var field in _fields)
        {
            value[field.Name] = json.TryGetProperty(field.Name, out var member) ? ObjectType.Read(field, member) : null;
        }

        var offset = new QueryPosition(time, id).ToOffset();
        var topic = SalesforceKeys.GetTopicName(_config, _type.Name, eventType);
        return new SourceRecord(_partition, offset, topic, _schema, value, Schema.String, id, Timestamp: time);
    }

    private static List<ObjectField> SelectFields(ConfigValues config, ObjectType type)
    {
        var names = config.GetList(QueryKeys.Fields).Where(name => name.Length > 0).ToList();
        if (names.Count == 0)
        {
            return [.. type.Fields.Where(field => field.IsQueryable)];
        }

        return [.. names.Prepend("Id").Distinct(StringComparer.OrdinalIgnoreCase).Select(GetField)];

        ObjectField GetField(string name) => type.Find(name)
            ?? throw new ConnectException(
                $"{type.Name} has no field '{name}' ({QueryKeys.Fields}), or the user may not see it.");
    }

    private static string GetEventType(JsonElement json, DateTimeOffset? readUntil)
    {
        var isNew = readUntil is null || IsCreatedSince(json, readUntil.Value);
        if (json.TryGetProperty(DeletedField, out var deleted) && deleted.ValueKind == JsonValueKind.True)
        {
            return "deleted";
        }

        return isNew ? "created" : "updated";
    }

    private static bool IsCreatedSince(JsonElement json, DateTimeOffset time) =>
        json.TryGetProperty(CreatedField, out var created)
        && created.ValueKind == JsonValueKind.String
        && ObjectType.ReadTime(created.GetString()!) >= time;
}
