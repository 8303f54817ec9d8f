using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Replaces Debezium's envelope with the new row. Records without an envelope pass unchanged.</summary>
[Plugin("io.debezium.transforms.ExtractNewRecordState")]
public sealed class ExtractNewRecordState() : DataTransform(isKey: false)
{
    private const string DeleteModeSetting = "delete.tombstone.handling.mode";
    private const string LegacyDeleteModeSetting = "delete.handling.mode";
    private const string LegacyDropTombstonesSetting = "drop.tombstones";
    private const string Fields = "add.fields";
    private const string FieldPrefix = "add.fields.prefix";
    private const string Headers = "add.headers";
    private const string HeaderPrefix = "add.headers.prefix";
    private const string Route = "route.by.field";
    private const string DeletedField = "__deleted";
    private const string Operation = "op";
    private const string Purpose = "extraction of the new row";

    private IReadOnlyList<Addition> _addedFields = [];
    private IReadOnlyList<Addition> _addedHeaders = [];
    private string? _routingField;
    private DeletedRows _deleteMode;
    private bool _dropsTombstones;

    private enum DeletedRows
    {
        Drop,
        Rewrite,
        Empty,
    }

    public override ConfigDefinition Config { get; } =
    [
        new(
            DeleteModeSetting,
            ConfigType.String,
            "What becomes of a deleted row and of the tombstone behind it: nothing (drop), only the tombstone (tombstone), "
            + "the old row with __deleted=true (rewrite), both (rewrite-with-tombstone), "
            + "or a tombstone made of the deleted row (delete-to-tombstone). By default only the tombstone stays.")
        {
            AllowedValues = ["drop", "tombstone", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone"],
        },
        new(LegacyDeleteModeSetting, ConfigType.String, "The old way to say what becomes of a deleted row.")
        {
            AllowedValues = ["drop", "rewrite", "none"], Importance = ConfigImportance.Low
        },
        new(LegacyDropTombstonesSetting, ConfigType.Boolean, "The old way to leave out tombstones.")
        {
            Importance = ConfigImportance.Low,
        },
        new(Fields, ConfigType.List, "Fields of the envelope to add to the row: op, source.ts_ms, lsn:POSITION."),
        new(FieldPrefix, ConfigType.String, "Stands before the names of these fields.")
        {
            Default = "__",
            Importance = ConfigImportance.Low,
        },
        new(Headers, ConfigType.List, "Fields of the envelope to add as headers."),
        new(HeaderPrefix, ConfigType.String, "Stands before the names of these headers.")
        {
            Default = "__",
            Importance = ConfigImportance.Low,
        },
        new(Route, ConfigType.String, "The column whose value becomes the topic.")
        {
            Importance = ConfigImportance.Low,
        },
        ReplaceNullKey,
    ];

    public override void Start(ConfigValues config)
    {
        base.Start(config);
        _addedFields = ReadAdditions(config, Fields, FieldPrefix);
        _addedHeaders = ReadAdditions(config, Headers, HeaderPrefix);
        _routingField = config.Find(Route) is { Length: > 0 } route ? route : null;
        var hasOldSettings = config.Find(LegacyDeleteModeSetting) is not null
            || config.Find(LegacyDropTombstonesSetting) is not null;
        if (hasOldSettings && config.Find(DeleteModeSetting) is null)
        {
            _deleteMode = config.Find(LegacyDeleteModeSetting)?.ToLowerInvariant() switch
            {
                "rewrite" => DeletedRows.Rewrite,
                "none" => DeletedRows.Empty,
                _ => DeletedRows.Drop,
            };
            _dropsTombstones = config.Find(LegacyDropTombstonesSetting) is null
                || config.GetBoolean(LegacyDropTombstonesSetting);
            return;
        }

        (_deleteMode, _dropsTombstones) = config.Find(DeleteModeSetting)?.ToLowerInvariant() switch
        {
            "drop" => (DeletedRows.Drop, true),
            "rewrite" => (DeletedRows.Rewrite, true),
            "rewrite-with-tombstone" => (DeletedRows.Rewrite, false),
            "delete-to-tombstone" => (DeletedRows.Empty, true),
            _ => (DeletedRows.Drop, false),
        };
    }

    public override ConnectRecord? Apply(ConnectRecord record)
    {
        if (record.IsTombstone)
        {
            return _dropsTombstones ? null : AddTombstoneHeaders(record);
        }

        if (record.ValueSchema is not { Name: { } name } schema
            || !name.EndsWith(".Envelope", StringComparison.Ordinal))
        {
            return record;
        }

        var envelope = AsStruct(record.Value, Purpose);
        var after = envelope["after"] as Struct;
        var before = envelope["before"] as Struct;
        var isDeleted = after is null;
        var row = after ?? before;
        var isDroppedDelete = isDeleted && _deleteMode == DeletedRows.Drop;
        if (row is null || isDroppedDelete)
        {
            // Drop the deleted row, or the event of a truncated table, which has no row at all.
            return null;
        }

        var addedHeaders = _addedHeaders
            .Where(header => header.FindSchema(schema) is not null)
            .Select(header => new Header(header.Name, header.FindSchema(schema), header.FindValue(envelope)));
        var routed = record with { Headers = [.. record.Headers, .. addedHeaders], Topic = ChooseTopic(record, row) };
        if (isDeleted && _deleteMode == DeletedRows.Empty)
        {
            return ReplaceData(routed, schema: null, data: null);
        }

        if (_addedFields.Count == 0 && _deleteMode != DeletedRows.Rewrite)
        {
            return ReplaceData(routed, row.Schema, row);
        }

        var extendedSchema = DeriveSchema(schema, envelopeSchema => ExtendRowSchema(envelopeSchema, row.Schema));
        return ReplaceData(routed, extendedSchema, ExtendRow(extendedSchema, row, envelope, isDeleted));
    }

    /// <summary>Adds only the operation header, with "d" for delete, because a tombstone has no envelope.</summary>
    private ConnectRecord AddTombstoneHeaders(ConnectRecord tombstone)
    {
        var operationHeaders = _addedHeaders
            .Where(header => header is { Part: null, Field: Operation })
            .Select(header => new Header(header.Name, Schema.String, "d"));
        return tombstone with { Headers = [.. tombstone.Headers, .. operationHeaders] };
    }

    private string ChooseTopic(ConnectRecord record, Struct row)
    {
        if (_routingField is null)
        {
            return record.Topic;
        }

        // Keep the topic if the column is empty: a deleted row often has only its key.
        var topic = row[_routingField]?.ToString();
        return string.IsNullOrWhiteSpace(topic) ? record.Topic : topic;
    }

    private static List<Addition> ReadAdditions(ConfigValues config, string setting, string prefixSetting)
    {
        var entries = config.GetList(setting).Where(text => text.Length > 0);
        return [.. entries.Select(text => ParseAddition(text, config.GetString(prefixSetting)))];
    }

    /// <param name="text">Has the form <c>[part.]field[:name]</c>.</param>
    private static Addition ParseAddition(string text, string prefix)
    {
        var pathAndName = text.Split(':', 2);
        var path = pathAndName[0];
        var name = pathAndName.Length == 2 ? pathAndName[1] : path.Replace('.', '_');
        if (path.Split('.', 2) is [var part, var field])
        {
            return new Addition(part, field, prefix + name);
        }

        return new Addition(FindDefaultPart(path), path, prefix + name);
    }

    /// <summary>The struct that holds a field whose name has no prefix; null for the envelope itself.</summary>
    private static string? FindDefaultPart(string field) => field switch
    {
        Operation or "ts_ms" or "ts_us" or "ts_ns" => null,
        "id" or "total_order" or "data_collection_order" => "transaction",
        _ => "source",
    };

    private Schema ExtendRowSchema(Schema envelope, Schema row)
    {
        List<Field> fields = [.. row.Fields];
        foreach (var addition in _addedFields)
        {
            if (addition.FindSchema(envelope) is { } schema)
            {
                fields.Add(new Field(addition.Name, schema));
            }
        }

        if (_deleteMode == DeletedRows.Rewrite)
        {
            fields.Add(new Field(DeletedField, Schema.String.Optional()));
        }

        return row with { IsOptional = false, Fields = [.. fields] };
    }

    private Struct ExtendRow(Schema schema, Struct row, Struct envelope, bool isDeleted)
    {
        if (ReferenceEquals(schema, row.Schema))
        {
            return row;
        }

        var result = new Struct(schema);
        for (var i = 0; i < row.Schema.Fields.Count; i++)
        {
            result[row.Schema.Fields[i].Name] = GetFieldValue(row, i);
        }

        foreach (var field in _addedFields.Where(field => schema.IndexOf(field.Name) >= 0))
        {
            result[field.Name] = field.FindValue(envelope);
        }

        if (_deleteMode == DeletedRows.Rewrite)
        {
            result[DeletedField] = isDeleted ? "true" : "false";
        }

        return result;
    }

    /// <param name="Part">The struct within the envelope; null for the envelope itself.</param>
    /// <param name="Name">The name of the added field or header.</param>
    private sealed record Addition(string? Part, string Field, string Name)
    {
        /// <returns>Null where envelopes have no such field.</returns>
        public Schema? FindSchema(Schema envelope)
        {
            var parent = Part is null ? envelope : envelope.FieldOf(Part)?.Schema;
            return parent?.FieldOf(Field)?.Schema.Optional();
        }

        public object? FindValue(Struct envelope)
        {
            var parent = Part is null ? envelope : envelope[Part] as Struct;
            return parent?[Field];
        }
    }
}
