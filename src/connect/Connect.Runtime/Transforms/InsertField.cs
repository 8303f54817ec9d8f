using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Adds fields with a record's metadata, or with a constant.</summary>
public abstract class InsertField(bool isKey) : DataTransform(isKey)
{
    private const string Topic = "topic.field";
    private const string Partition = "partition.field";
    private const string Offset = "offset.field";
    private const string Timestamp = "timestamp.field";
    private const string Static = "static.field";
    private const string StaticValue = "static.value";
    private const string Purpose = "field insertion";
    private const string Suffixes = "The field is optional unless its name ends with '!'; a final '?' is dropped too.";

    private readonly List<(string Name, Schema Schema, Func<ConnectRecord, object?> Value)> _insertions = [];

    public override ConfigDefinition Config { get; } =
    [
        new(Topic, ConfigType.String, $"The field that gets the record's topic. {Suffixes}"),
        new(Partition, ConfigType.String, $"The field that gets the record's partition. {Suffixes}"),
        new(Offset, ConfigType.String, $"The field that gets the record's offset, which only a sink knows. {Suffixes}"),
        new(Timestamp, ConfigType.String, $"The field that gets the record's timestamp. {Suffixes}"),
        new(Static, ConfigType.String, $"The field that gets the text of {StaticValue}. {Suffixes}"),
        new(StaticValue, ConfigType.String, $"The text that {Static} gets in every record."),
        ReplaceNullKey,
    ];

    public override void Start(ConfigValues config)
    {
        base.Start(config);
        AddInsertion(Topic, Schema.String, record => record.Topic);
        AddInsertion(Partition, Schema.Int32, record => record.Partition);
        AddInsertion(Offset, Schema.Int64, record => GetOffset(record));
        AddInsertion(Timestamp, LogicalTypes.TimestampSchema, record => record.Timestamp?.UtcDateTime);
        AddInsertion(Static, Schema.String, _ => config.Find(StaticValue));
        if (_insertions.Count == 0)
        {
            throw new ConfigException("No field insertion configured");
        }

        if (config.Find(Static) is not null && config.Find(StaticValue) is null)
        {
            throw new ConfigException(StaticValue, null, $"{Static} names a field, which needs this value");
        }

        void AddInsertion(string setting, Schema schema, Func<ConnectRecord, object?> getValue)
        {
            if (config.Find(setting) is not { Length: > 0 } name)
            {
                return;
            }

            var field = name[^1] is '!' or '?' ? name[..^1] : name;
            if (field.Length == 0)
            {
                throw new ConfigException(setting, name, "It has no name for the field");
            }

            var fieldSchema = name.EndsWith('!') ? schema : schema.Optional();
            _insertions.Add((field, fieldSchema, getValue));
        }
    }

    public override ConnectRecord Apply(ConnectRecord record)
    {
        var schema = GetSchema(record);
        var data = GetData(record);
        if (data is null)
        {
            return record;
        }

        if (schema is null)
        {
            var map = AsMap(data, Purpose).ToDictionary();
            foreach (var (name, _, getValue) in _insertions)
            {
                if (getValue(record) is { } fieldValue)
                {
                    // Write milliseconds, because without a schema a time would be serialized as a plain string.
                    map[name] = fieldValue is DateTime time ? LogicalValues.ToUnixMilliseconds(time) : fieldValue;
                }
            }

            return ReplaceData(record, schema: null, map);
        }

        var input = AsStruct(data, Purpose);
        var result = new Struct(DeriveSchema(schema, CreateOutputSchema));
        for (var i = 0; i < schema.Fields.Count; i++)
        {
            result[schema.Fields[i].Name] = GetFieldValue(input, i);
        }

        foreach (var (name, _, getValue) in _insertions)
        {
            result[name] = getValue(record);
        }

        return ReplaceData(record, result.Schema, result);
    }

    private Schema CreateOutputSchema(Schema input)
    {
        var insertedFields = _insertions.Select(insertion => new Field(insertion.Name, insertion.Schema));
        return input with { Fields = [.. input.Fields, .. insertedFields] };
    }

    private static long GetOffset(ConnectRecord record)
    {
        if (record is not SinkRecord sinkRecord)
        {
            throw new DataException($"The records of a source have no offset yet. Remove {Offset}.");
        }

        return sinkRecord.Origin.Offset;
    }
}

/// <summary>Applies the transform to record keys.</summary>
[Plugin("org.apache.kafka.connect.transforms.InsertField$Key")]
public sealed class InsertFieldKey() : InsertField(isKey: true);

/// <summary>Applies the transform to record values.</summary>
[Plugin("org.apache.kafka.connect.transforms.InsertField$Value")]
public sealed class InsertFieldValue() : InsertField(isKey: false);
