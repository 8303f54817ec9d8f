using Milena.Sql.Formats;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>Prepares CREATE STREAM and CREATE TABLE with columns.</summary>
internal static class SourceCreation
{
    private static readonly SqlType HeadersColumnType =
        new ArrayType(new StructType([("KEY", SqlType.String), ("VALUE", SqlType.Bytes)]));

    private static readonly HashSet<string> SchemaIdProperties = new(StringComparer.OrdinalIgnoreCase)
    {
        "SCHEMA_ID",
        "KEY_SCHEMA_ID",
        "VALUE_SCHEMA_ID",
    };

    private static readonly string[] SystemColumns =
        ["ROWTIME", "ROWPARTITION", "ROWOFFSET", "WINDOWSTART", "WINDOWEND"];

    /// <summary>
    /// Validates the statement and builds its source. Creates the topic and registers schemas if needed.
    /// </summary>
    /// <param name="isReplayed">
    /// Whether the statement is replayed from ksqlDB. Its schemas are then already registered, and an unavailable
    /// registry must not prevent creating the source.
    /// </param>
    /// <param name="replaced">The source that has the name so far; null for none.</param>
    /// <exception cref="SqlException">The statement is invalid.</exception>
    public static AddSource Prepare(
        CreateSource create, SqlSettings settings, IStreamHost host, bool isReplayed, Source? replaced)
    {
        var schemaIds = new Dictionary<string, object?>();
        if (isReplayed && create.Columns.Count > 0)
        {
            // ksqlDB stores the inferred columns in the statement together with the schema ids. Remove the ids, because
            // inference refuses to have both.
            schemaIds = create.Properties.Where(
                property => property.Key.EndsWith("_SCHEMA_ID", StringComparison.OrdinalIgnoreCase)).ToDictionary();
            create = create with
            {
                Properties = create.Properties.Where(property => !SchemaIdProperties.Contains(property.Key))
                    .ToDictionary(StringComparer.OrdinalIgnoreCase)
            };
        }

        var properties = new SourceProperties(create.Properties);
        var topic = properties.Topic ?? throw new SqlException("WITH names no topic. Add KAFKA_TOPIC='…'.");
        var keyFormat = properties.KeyFormat ?? settings.KeyFormat;
        var valueFormat = properties.ValueFormat ?? settings.ValueFormat
            ?? throw new SqlException(
                "WITH does not say how values are written. Add VALUE_FORMAT, such as 'JSON', or set 'ksql.persistence.default.format.value'.");
        create = new ColumnInference(host.Schemas)
            .AddInferredColumns(create, properties, topic, keyFormat, valueFormat);
        // Restore the ids, because records are still written with these schemas.
        properties = new SourceProperties(
            create.Properties.Concat(schemaIds).ToDictionary(StringComparer.OrdinalIgnoreCase));
        if (create.Columns.Count == 0)
        {
            throw new SqlException(
                "The statement has no columns. List them after the name, as in (id INT KEY, name STRING).");
        }

        CheckColumns(create);
        var source = properties.ApplyTo(new Source(
            create.Name,
            create.IsTable,
            topic,
            GetColumns(create, ColumnKind.Key),
            GetColumns(create, ColumnKind.Value))
        {
            KeyFormat = keyFormat,
            ValueFormat = valueFormat,
            WrapsSingleValue = settings.WrapsSingleValues,
            Registry = host.Schemas,
            Window = properties.Window,
            IsReadOnly = create.IsReadOnly,
            Headers = [.. create.Columns.Where(column => column.Kind is ColumnKind.Headers or ColumnKind.Header)
                .Select(column => (new Column(column.Name, column.Type), column.Header))],
            Text = create.Text,
        });
        if (source is { Window: not null, Keys.Count: 0 })
        {
            throw new SqlException(
                "WINDOW_TYPE describes the window in a key, and no column is a key. Mark one as KEY or PRIMARY KEY.");
        }

        if (!isReplayed)
        {
            source.CheckNesting();
        }

        source.Validate();
        // Called only to validate the TIMESTAMP column.
        RowTime.Of(source);
        var encodings = new SourceEncodings(source, replaced, properties, host);
        // A replayed statement must mean the same on every node, whatever its topic holds by now.
        source = isReplayed ? source : encodings.Apply();
        CreateTopicIfMissing(source, properties, host);
        if (!isReplayed)
        {
            source.RegisterSchemas(onlyFirst: true);
            source = PinKeySchemaVersion(source);
        }

        return new AddSource(source, create.OrReplace) { Warning = encodings.Warning };
    }

    public static bool IsSystemColumn(string column) => SystemColumns.Contains(column);

    /// <exception cref="SqlException">The name is reserved for a pseudocolumn or a window bound.</exception>
    public static void CheckName(string column)
    {
        if (IsSystemColumn(column))
        {
            throw new SqlException($"'{column}' is the name of a system column. Give the column another name.");
        }
    }

    private static void CreateTopicIfMissing(Source source, SourceProperties properties, IStreamHost host)
    {
        if (host.PartitionsOf(source.Topic) is not null)
        {
            return;
        }

        if (properties.Partitions is not { } partitions)
        {
            throw new SqlException(
                $"Topic '{source.Topic}' does not exist. Check its name, or add PARTITIONS to WITH to have it created.");
        }

        host.CreateTopic(source.Topic, partitions, properties.Replicas, properties.TopicSettings(source));
    }

    private static Source PinKeySchemaVersion(Source source)
    {
        if (source.Keys.Count == 0 || source.CreateKeyFormat() is not SchemaBasedFormat keyFormat)
        {
            return source;
        }

        return source with { KeySchema = source.KeySchema with { Version = keyFormat.FindForeignVersion() } };
    }

    private static void CheckColumns(CreateSource create)
    {
        if (create.Columns.GroupBy(column => column.Name).FirstOrDefault(group => group.Count() > 1) is { } duplicate)
        {
            throw new SqlException($"Two columns are named `{duplicate.Key}`. Rename one of them.");
        }

        foreach (var column in create.Columns)
        {
            CheckName(column.Name);
        }

        foreach (var column in create.Columns.Where(column => column.Kind is ColumnKind.Headers or ColumnKind.Header))
        {
            var type = column.Kind == ColumnKind.Headers ? HeadersColumnType : SqlType.Bytes;
            if (column.Type != type)
            {
                var constraint = column.Header is null ? "HEADERS" : $"HEADER('{column.Header}')";
                throw new SqlException($"A {constraint} column has the type {type}, and not {column.Type}.");
            }
        }

        var keys = create.Columns.Where(column => column.Kind == ColumnKind.Key).ToList();
        if (create.IsTable && keys.Count == 0)
        {
            throw new SqlException(
                "A table finds its rows by key, and this one has none. Mark a column as PRIMARY KEY.");
        }

        // In a key column, Header is null for KEY, and is set for PRIMARY KEY.
        if (create.IsTable && keys.Find(column => column.Header is null) is { } streamKey)
        {
            throw new SqlException(
                $"A table has one row for each key. Mark `{streamKey.Name}` as PRIMARY KEY in place of KEY.");
        }

        if (!create.IsTable && keys.Find(column => column.Header is not null) is { } primaryKey)
        {
            throw new SqlException(
                $"A stream may have many rows with one key. Mark `{primaryKey.Name}` as KEY in place of PRIMARY KEY.");
        }
    }

    private static List<Column> GetColumns(CreateSource create, ColumnKind kind) =>
        [.. create.Columns.Where(column => column.Kind == kind).Select(column => new Column(column.Name, column.Type))];
}
