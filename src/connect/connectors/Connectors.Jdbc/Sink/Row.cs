namespace Milena.Connectors.Jdbc;

/// <summary>A column with the name and the schema of a record's field.</summary>
internal sealed record SinkColumn(string Name, Schema Schema);

/// <summary>The key columns and other columns that records with the same schemas fill.</summary>
internal sealed record RowShape(IReadOnlyList<SinkColumn> Keys, IReadOnlyList<SinkColumn> Others)
{
    public IEnumerable<SinkColumn> All => Keys.Concat(Others);
}

/// <summary>A record, converted to a row of a table.</summary>
/// <param name="Values">First the values of the keys, then those of the other columns.</param>
internal sealed record Row(SinkRecord Record, TableName Table, RowShape Shape, IReadOnlyList<object?> Values, bool IsDelete);

/// <summary>Turns records into rows.</summary>
internal sealed class RowFactory(SinkSettings settings, Dialect dialect)
{
    /// <summary>Bounds the cache of plans. Schemas change rarely, but schemaless records add a plan for each new set of fields.</summary>
    private const int MaxShapes = 1000;

    private static readonly string[] KafkaColumns = ["__connect_topic", "__connect_partition", "__connect_offset"];

    private readonly Dictionary<(Schema? Key, Schema? Value), Plan> _plans = [];
    private readonly Dictionary<string, TableName> _tables = [];

    /// <exception cref="DataException">The record does not fit the settings.</exception>
    public Row Make(SinkRecord record)
    {
        var isDelete = record.Value is null;
        if (isDelete && !settings.Deletes)
        {
            throw new DataException($"A record without a value has no row. {SinkSettings.DeletesKey}=true deletes the row of its key.");
        }

        var key = JsonText.WithFields(record.Key);
        var value = JsonText.WithFields(record.Value);
        if (settings.Keys == KeyMode.RecordKey && key is null)
        {
            throw new DataException($"The record has no key, and {SinkSettings.KeyModeKey}=record_key needs one.");
        }

        var keySchema = (key as Struct)?.Schema ?? record.KeySchema ?? JsonText.SchemaOf(key);
        var valueSchema = isDelete ? null : (value as Struct)?.Schema ?? Schema.String;
        if (!isDelete && value is not (Struct or string))
        {
            throw new DataException(
                $"A row is made of fields or of a text, and the record's value is {record.ValueSchema?.ToString() ?? value!.GetType().Name}.");
        }

        if (!_plans.TryGetValue((keySchema, valueSchema), out var plan))
        {
            if (_plans.Count >= MaxShapes)
            {
                _plans.Clear();
            }

            plan = _plans[(keySchema, valueSchema)] = Prepare(keySchema, valueSchema);
        }

        return new Row(record, TableOf(record.Topic), plan.Shape, [.. plan.Read.Select(read => ToColumn(read(record, key, value)))], isDelete);
    }

    private TableName TableOf(string topic)
    {
        if (!_tables.TryGetValue(topic, out var table))
        {
            table = _tables[topic] = dialect.ParseName(settings.TableFormat.Replace("${topic}", topic, StringComparison.Ordinal));
        }

        return table;
    }

    private Plan Prepare(Schema? key, Schema? value)
    {
        var keys = new List<SinkColumn>();
        var read = new List<Reading>();
        switch (settings.Keys)
        {
            case KeyMode.Kafka:
                var names = settings.KeyFields.Count == 3 ? settings.KeyFields : KafkaColumns;
                Add(names[0], Schema.String, (record, _, _) => record.Origin.Topic);
                Add(names[1], Schema.Int32, (record, _, _) => record.Origin.Partition);
                Add(names[2], Schema.Int64, (record, _, _) => record.Origin.Offset);
                break;
            case KeyMode.RecordKey when key!.Type == SchemaType.Struct:
                AddFields(key, (_, from, _) => from);
                break;
            case KeyMode.RecordKey:
                Add(
                    settings.KeyFields is [var name]
                        ? name
                        : throw new DataException($"The record's key is a single value: name its column in {SinkSettings.KeyFieldsKey}."),
                    key,
                    (_, from, _) => from);
                break;
            case KeyMode.RecordValue when value?.Type == SchemaType.Struct:
                AddFields(value, (_, _, from) => from);
                break;
            case KeyMode.RecordValue:
                throw new DataException($"The record's value has no fields, and {SinkSettings.KeyModeKey}=record_value needs them.");
        }

        var others = new List<SinkColumn>();
        if (value is { Type: SchemaType.Struct })
        {
            foreach (var (field, index) in value.Fields.Select((field, index) => (field, index)))
            {
                if (keys.All(column => column.Name != field.Name) && (settings.Fields.Count == 0 || settings.Fields.Contains(field.Name)))
                {
                    others.Add(new SinkColumn(field.Name, ColumnSchema(field.Schema)));
                    read.Add((_, _, from) => FieldOf((Struct)from!, field.Name, index));
                }
            }
        }
        else if (value is not null)
        {
            others.Add(new SinkColumn(settings.TextColumn, Schema.String.Optional()));
            read.Add((_, _, from) => from);
        }

        if (keys.Count + others.Count <= 0)
        {
            throw new DataException("The record has no field to write.");
        }

        return new Plan(new RowShape(keys, others), read);

        void Add(string name, Schema schema, Reading reading)
        {
            keys.Add(new SinkColumn(name, ColumnSchema(schema)));
            read.Add(reading);
        }

        void AddFields(Schema schema, Reading source)
        {
            foreach (var name in settings.KeyFields.Count > 0 ? settings.KeyFields : [.. schema.Fields.Select(field => field.Name)])
            {
                var index = schema.IndexOf(name);
                Add(
                    name,
                    index < 0
                        ? throw new DataException(
                            $"{SinkSettings.KeyFieldsKey} names '{name}', "
                            + $"and the record's {(settings.Keys == KeyMode.RecordKey ? "key" : "value")} has no such field.")
                        : schema.Fields[index].Schema,
                    (record, key, value) => FieldOf((Struct)source(record, key, value)!, name, index));
            }
        }
    }

    private object? FieldOf(Struct from, string name, int index) =>
        ToColumn(settings.UsesDefaults ? from[index] : from.WithoutDefault(name), from.Schema.Fields[index].Schema);

    /// <summary>Structs, arrays and maps are written as JSON strings, except for the struct that is a decimal.</summary>
    private static Schema ColumnSchema(Schema schema) =>
        schema is { Type: SchemaType.Struct or SchemaType.Array or SchemaType.Map, Name: not DebeziumTypes.VariableDecimal }
            ? Schema.String with { IsOptional = schema.IsOptional }
            : schema;

    private static object? ToColumn(object? value, Schema? schema = null) => value switch
    {
        Struct { Schema.Name: DebeziumTypes.VariableDecimal } => value,
        Struct or IReadOnlyDictionary<object, object?> or IReadOnlyList<object?> => JsonText.Of(value, schema),
        _ => value,
    };

    private delegate object? Reading(SinkRecord record, object? key, object? value);

    private sealed record Plan(RowShape Shape, IReadOnlyList<Reading> Read);
}
