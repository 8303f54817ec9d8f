using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>Replaces Debezium's envelope with the new row. Records without an envelope pass unchanged.</summary>
[Plugin("io.debezium.transforms.ExtractNewRecordState")]
public sealed class ExtractNewRecordState() : DataTransform(isKey: false)
{
    private const string Deletes = "delete.tombstone.handling.mode";
    private const string OldDeletes = "delete.handling.mode";
    private const string OldTombstones = "drop.tombstones";
    private const string Fields = "add.fields";
    private const string FieldPrefix = "add.fields.prefix";
    private const string Headers = "add.headers";
    private const string HeaderPrefix = "add.headers.prefix";
    private const string Route = "route.by.field";
    private const string Deleted = "__deleted";
    private const string Operation = "op";
    private const string Purpose = "extraction of the new row";

    private IReadOnlyList<Addition> _fields = [];
    private IReadOnlyList<Addition> _headers = [];
    private string? _route;
    private DeletedRows _deletes;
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
            Deletes,
            ConfigType.String,
            "What becomes of a deleted row and of the tombstone behind it: nothing (drop), only the tombstone (tombstone), "
            + "the old row with __deleted=true (rewrite), both (rewrite-with-tombstone), "
            + "or a tombstone made of the deleted row (delete-to-tombstone). By default only the tombstone stays.")
        {
            AllowedValues = ["drop", "tombstone", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone"],
        },
        new(OldDeletes, ConfigType.String, "The old way to say what becomes of a deleted row.")
        {
            AllowedValues = ["drop", "rewrite", "none"], Importance = ConfigImportance.Low
        },
        new(OldTombstones, ConfigType.Boolean, "The old way to leave out tombstones.") { Importance = ConfigImportance.Low },
        new(Fields, ConfigType.List, "Fields of the envelope to add to the row: op, source.ts_ms, lsn:POSITION."),
        new(FieldPrefix, ConfigType.String, "Stands before the names of these fields.") { Default = "__", Importance = ConfigImportance.Low },
        new(Headers, ConfigType.List, "Fields of the envelope to add as headers."),
        new(HeaderPrefix, ConfigType.String, "Stands before the names of these headers.") { Default = "__", Importance = ConfigImportance.Low },
        new(Route, ConfigType.String, "The column whose value becomes the topic.") { Importance = ConfigImportance.Low },
        ReplaceNullKey,
    ];

    public override void Start(ConfigValues config)
    {
        base.Start(config);
        (_fields, _headers) = (Read(config, Fields, FieldPrefix), Read(config, Headers, HeaderPrefix));
        _route = config.Find(Route) is { Length: > 0 } route ? route : null;
        var isOld = config.Find(Deletes) is null && (config.Find(OldDeletes) ?? config.Find(OldTombstones)) is not null;
        if (isOld)
        {
            _deletes = config.Find(OldDeletes)?.ToLowerInvariant() switch
            {
                "rewrite" => DeletedRows.Rewrite,
                "none" => DeletedRows.Empty,
                _ => DeletedRows.Drop,
            };
            _dropsTombstones = config.Find(OldTombstones) is null || config.GetBoolean(OldTombstones);
            return;
        }

        (_deletes, _dropsTombstones) = config.Find(Deletes)?.ToLowerInvariant() switch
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
            // A tombstone has no envelope, so only the operation header can be added: its row was deleted.
            return _dropsTombstones
                ? null
                : record with
                {
                    Headers =
                    [
                        .. record.Headers,
                        .. _headers.Where(header => header is { Part: null, Field: Operation })
                        .Select(header => new Header(header.Name, Schema.String, "d"))
                    ]
                };
        }

        if (record.ValueSchema is not { Name: { } name } schema || !name.EndsWith(".Envelope", StringComparison.Ordinal))
        {
            return record;
        }

        var envelope = AsStruct(record.Value, Purpose);
        var after = envelope["after"] as Struct;
        var before = envelope["before"] as Struct;
        if (after is null && (before is null || _deletes == DeletedRows.Drop))
        {
            // Drop the deleted row, or the event of a truncated table, which has no row at all.
            return null;
        }

        var row = after ?? before!;
        var routed = record with
        {
            Headers =
            [
                .. record.Headers,
                .. _headers.Where(header => header.FindSchema(schema) is not null)
                    .Select(header => new Header(header.Name, header.FindSchema(schema), header.Find(envelope)))
            ],
            // Keep the topic if the column is empty: a deleted row often has only its key.
            Topic = _route is not null && row[_route]?.ToString() is { } topic && !string.IsNullOrWhiteSpace(topic) ? topic : record.Topic,
        };
        return after is null && _deletes == DeletedRows.Empty
            ? With(routed, null, null)
            : With(routed, Extend(schema, row.Schema), row, envelope, isDeleted: after is null);
    }

    private static List<Addition> Read(ConfigValues config, string setting, string prefix) =>
    [
        .. config.GetList(setting).Where(text => text.Length > 0).Select(text =>
        {
            var (path, name) = text.Split(':', 2) is [var first, var second] ? (first, second) : (text, text.Replace('.', '_'));
            return path.Split('.', 2) is [var part, var field]
                ? new Addition(part, field, config.GetString(prefix) + name)
                : new Addition(PlaceOf(path), path, config.GetString(prefix) + name);
        }),
    ];

    /// <summary>The struct that holds a field whose name has no prefix; null for the envelope itself.</summary>
    private static string? PlaceOf(string field) => field switch
    {
        Operation or "ts_ms" or "ts_us" or "ts_ns" => null,
        "id" or "total_order" or "data_collection_order" => "transaction",
        _ => "source",
    };

    private Schema Extend(Schema envelope, Schema row) => _fields.Count == 0 && _deletes != DeletedRows.Rewrite ? row : Derive(envelope, _ => row with
    {
        IsOptional = false,
        Fields =
        [
            .. row.Fields,
            .. _fields.Select(field => (field.Name, Schema: field.FindSchema(envelope))).Where(entry => entry.Schema is not null)
                .Select(entry => new Field(entry.Name, entry.Schema!)),
            .. _deletes == DeletedRows.Rewrite ? [new Field(Deleted, Schema.String.Optional())] : Array.Empty<Field>(),
        ],
    });

    private ConnectRecord With(ConnectRecord record, Schema schema, Struct row, Struct envelope, bool isDeleted)
    {
        if (ReferenceEquals(schema, row.Schema))
        {
            return With(record, schema, row);
        }

        var result = new Struct(schema);
        for (var i = 0; i < row.Schema.Fields.Count; i++)
        {
            result[row.Schema.Fields[i].Name] = ValueOf(row, i);
        }

        foreach (var field in _fields.Where(field => schema.IndexOf(field.Name) >= 0))
        {
            result[field.Name] = field.Find(envelope);
        }

        if (_deletes == DeletedRows.Rewrite)
        {
            result[Deleted] = isDeleted ? "true" : "false";
        }

        return With(record, schema, result);
    }

    /// <param name="Part">The struct within the envelope; null for the envelope itself.</param>
    /// <param name="Name">The name of the added field or header.</param>
    private sealed record Addition(string? Part, string Field, string Name)
    {
        /// <returns>Null where envelopes have no such field.</returns>
        public Schema? FindSchema(Schema envelope) => (Part is null ? envelope : envelope.FieldOf(Part)?.Schema)?.FieldOf(Field)?.Schema.Optional();

        public object? Find(Struct envelope) => (Part is null ? envelope : envelope[Part] as Struct)?[Field];
    }
}
