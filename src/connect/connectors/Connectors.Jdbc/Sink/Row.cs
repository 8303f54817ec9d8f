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
internal sealed record Row(
    SinkRecord Record, TableName Table, RowShape Shape, IReadOnlyList<object?> Values, bool IsDelete);

/// <summary>Turns records into rows.</summary>
internal sealed class RowFactory(SinkSettings settings, Dialect dialect, IPluginContext context)
{
    /// <summary>
    /// Bounds the cache of plans. Schemas change rarely, but schemaless records add a plan for each new set of fields.
    /// </summary>
    private const int MaxCachedPlans = 1000;

    private static readonly string[] KafkaColumns = ["__connect_topic", "__connect_partition", "__connect_offset"];

    private readonly Dictionary<(Schema? Key, Schema? Value), Plan> _plans = [];
    private readonly Dictionary<string, TableName> _tables = [];
    private readonly HashSet<string> _defaultedFields = [];

    /// <exception cref="DataException">The record does not fit the settings.</exception>
    public Row CreateRow(SinkRecord record)
    {
        var isDelete = record.Value is null;
        if (isDelete && !settings.Deletes)
        {
            throw new DataException(
                $"A record without a value has no row. {SinkSettings.DeleteEnabledKey}=true deletes the row of its key.");
        }

        var key = JsonText.ConvertMapToStruct(record.Key);
        var value = JsonText.ConvertMapToStruct(record.Value);
        if (settings.Keys == KeyMode.RecordKey && key is null)
        {
            throw new DataException($"The record has no key, and {SinkSettings.KeyModeKey}=record_key needs one.");
        }

        var keySchema = (key as Struct)?.Schema ?? record.KeySchema ?? JsonText.InferSchema(key);
        var valueSchema = isDelete ? null : (value as Struct)?.Schema ?? Schema.String;
        if (!isDelete && value is not (Struct or string))
        {
            throw new DataException(
                $"A row is made of fields or of a text, and the record's value is {record.ValueSchema?.ToString() ?? value!.GetType().Name}.");
        }

        var plan = GetOrCreatePlan(keySchema, valueSchema);
        var values = plan.Read.Select(read => ToColumnValue(read(record, key, value)));
        return new Row(record, GetTableName(record.Topic), plan.Shape, [.. values], isDelete);
    }

    private Plan GetOrCreatePlan(Schema? keySchema, Schema? valueSchema)
    {
        if (!_plans.TryGetValue((keySchema, valueSchema), out var plan))
        {
            if (_plans.Count >= MaxCachedPlans)
            {
                _plans.Clear();
            }

            plan = CreatePlan(keySchema, valueSchema);
            _plans[(keySchema, valueSchema)] = plan;
        }

        return plan;
    }

    private TableName GetTableName(string topic)
    {
        if (!_tables.TryGetValue(topic, out var table))
        {
            table = dialect.ParseName(settings.TableFormat.Replace("${topic}", topic, StringComparison.Ordinal));
            _tables[topic] = table;
        }

        return table;
    }

    private Plan CreatePlan(Schema? key, Schema? value)
    {
        var keys = new List<SinkColumn>();
        var readers = new List<Reading>();
        switch (settings.Keys)
        {
            case KeyMode.Kafka:
                var names = settings.KeyFields.Count == 3 ? settings.KeyFields : KafkaColumns;
                AddKeyColumn(names[0], Schema.String, (record, _, _) => record.Origin.Topic);
                AddKeyColumn(names[1], Schema.Int32, (record, _, _) => record.Origin.Partition);
                AddKeyColumn(names[2], Schema.Int64, (record, _, _) => record.Origin.Offset);
                break;
            case KeyMode.RecordKey when key!.Type == SchemaType.Struct:
                AddKeyFields(key, (_, recordKey, _) => recordKey);
                break;
            case KeyMode.RecordKey when settings.KeyFields.Count == 1:
                AddKeyColumn(settings.KeyFields[0], key, (_, recordKey, _) => recordKey);
                break;
            case KeyMode.RecordKey:
                throw new DataException(
                    $"The record's key is a single value: name its column in {SinkSettings.KeyFieldsKey}.");
            case KeyMode.RecordValue when value?.Type == SchemaType.Struct:
                AddKeyFields(value, (_, _, recordValue) => recordValue);
                break;
            case KeyMode.RecordValue:
                throw new DataException(
                    $"The record's value has no fields, and {SinkSettings.KeyModeKey}=record_value needs them.");
        }

        var nonKeyColumns = new List<SinkColumn>();
        if (value is { Type: SchemaType.Struct })
        {
            foreach (var (index, field) in value.Fields.Index())
            {
                var isKey = keys.Exists(column => column.Name == field.Name);
                var isIncluded = settings.Fields.Count == 0 || settings.Fields.Contains(field.Name);
                if (isIncluded && !isKey)
                {
                    nonKeyColumns.Add(new SinkColumn(field.Name, ToColumnSchema(field.Schema)));
                    readers.Add((_, _, recordValue) => ReadField((Struct)recordValue!, field.Name, index));
                }
            }
        }
        else if (value is not null)
        {
            nonKeyColumns.Add(new SinkColumn(settings.TextColumn, Schema.String.Optional()));
            readers.Add((_, _, recordValue) => recordValue);
        }

        if (keys.Count + nonKeyColumns.Count <= 0)
        {
            throw new DataException("The record has no field to write.");
        }

        return new Plan(new RowShape(keys, nonKeyColumns), readers);

        void AddKeyColumn(string name, Schema schema, Reading reading)
        {
            keys.Add(new SinkColumn(name, ToColumnSchema(schema)));
            readers.Add(reading);
        }

        void AddKeyFields(Schema schema, Reading source)
        {
            var fieldNames = settings.KeyFields.Count > 0
                ? settings.KeyFields
                : schema.Fields.Select(field => field.Name);
            foreach (var name in fieldNames)
            {
                var index = schema.IndexOf(name);
                if (index < 0)
                {
                    var part = settings.Keys == KeyMode.RecordKey ? "key" : "value";
                    throw new DataException(
                        $"{SinkSettings.KeyFieldsKey} names '{name}', and the record's {part} has no such field.");
                }

                AddKeyColumn(
                    name,
                    schema.Fields[index].Schema,
                    (record, key, value) => ReadField((Struct)source(record, key, value)!, name, index));
            }
        }
    }

    private object? ReadField(Struct source, string name, int index)
    {
        var value = settings.UsesDefaults ? source[index] : source.WithoutDefault(name);
        var schema = source.Schema.Fields[index].Schema;
        var mayReplaceNull = settings.UsesDefaults && schema is { IsOptional: true, Default: not null };
        if (mayReplaceNull && source.WithoutDefault(name) is null && _defaultedFields.Add(name))
        {
            context.ReportDataLoss(
                $"field {name}",
                $"The default of the field '{name}' replaces null. {SinkSettings.DefaultsKey}=false keeps null.");
        }

        return ToColumnValue(value, schema);
    }

    /// <summary>
    /// Structs, arrays and maps are written as JSON strings, except for Debezium's variable-scale decimal struct.
    /// </summary>
    private static Schema ToColumnSchema(Schema schema)
    {
        var isNested = schema.Type is SchemaType.Struct or SchemaType.Array or SchemaType.Map;
        if (isNested && schema.Name != DebeziumTypes.VariableDecimal)
        {
            return Schema.String with { IsOptional = schema.IsOptional };
        }

        return schema;
    }

    private static object? ToColumnValue(object? value, Schema? schema = null) => value switch
    {
        Struct { Schema.Name: DebeziumTypes.VariableDecimal } => value,
        Struct or IReadOnlyDictionary<object, object?> or IReadOnlyList<object?> => JsonText.Serialize(value, schema),
        _ => value,
    };

    /// <summary>Extracts one column's value from a record.</summary>
    private delegate object? Reading(SinkRecord record, object? key, object? value);

    /// <summary>The columns for one pair of key and value schemas, and the function that reads each column.</summary>
    private sealed record Plan(RowShape Shape, IReadOnlyList<Reading> Read);
}
