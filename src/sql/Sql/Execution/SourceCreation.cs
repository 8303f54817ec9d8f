using Milena.Sql.Formats;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>Prepares CREATE STREAM and CREATE TABLE with columns.</summary>
internal static class SourceCreation
{
    private static readonly SqlType AllHeaders = new ArrayType(new StructType([("KEY", SqlType.String), ("VALUE", SqlType.Bytes)]));

    private static readonly HashSet<string> SchemaIds = new(StringComparer.OrdinalIgnoreCase) { "SCHEMA_ID", "KEY_SCHEMA_ID", "VALUE_SCHEMA_ID" };

    private static readonly string[] OfEachRecord = ["ROWTIME", "ROWPARTITION", "ROWOFFSET", "WINDOWSTART", "WINDOWEND"];

    /// <summary>Also creates the topic and registers schemas, where the statement asks for them.</summary>
    /// <param name="isOld">
    /// Whether the statement is replayed from ksqlDB. Its schemas are then already registered, and an unavailable registry must not
    /// prevent creating the source.
    /// </param>
    /// <exception cref="SqlException">The statement makes no sense.</exception>
    public static AddSource Prepare(CreateSource create, SqlSettings settings, IStreamHost host, bool isOld = false)
    {
        var ids = new Dictionary<string, object?>();
        if (isOld && create.Columns.Count > 0)
        {
            // ksqlDB stores the inferred columns in the statement together with the schema ids. Remove the ids, because
            // inference refuses to have both.
            ids = create.Properties.Where(property => property.Key.EndsWith("_SCHEMA_ID", StringComparison.OrdinalIgnoreCase)).ToDictionary();
            create = create with
            {
                Properties = create.Properties.Where(property => !SchemaIds.Contains(property.Key)).ToDictionary(StringComparer.OrdinalIgnoreCase)
            };
        }

        var properties = new SourceProperties(create.Properties);
        var topic = properties.Topic ?? throw new SqlException("WITH names no topic. Add KAFKA_TOPIC='…'.");
        var keyFormat = properties.KeyFormat ?? settings.KeyFormat;
        var valueFormat = properties.ValueFormat ?? settings.ValueFormat
            ?? throw new SqlException(
                "WITH does not say how values are written. Add VALUE_FORMAT, such as 'JSON', or set 'ksql.persistence.default.format.value'.");
        create = new ColumnInference(host.Schemas).Complete(create, properties, topic, keyFormat, valueFormat);
        // Restore the ids, because records are still written with these schemas.
        properties = new SourceProperties(create.Properties.Concat(ids).ToDictionary(StringComparer.OrdinalIgnoreCase));
        if (create.Columns.Count == 0)
        {
            throw new SqlException("The statement has no columns. List them after the name, as in (id INT KEY, name STRING).");
        }

        Check(create);
        var source = properties.ApplyTo(new Source(
            create.Name, create.IsTable, topic, ColumnsOf(create, ColumnKind.Key), ColumnsOf(create, ColumnKind.Value))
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
            throw new SqlException("WINDOW_TYPE describes the window in a key, and no column is a key. Mark one as KEY or PRIMARY KEY.");
        }

        if (!isOld)
        {
            source.CheckNesting();
        }

        source.Validate();
        RowTime.Of(source);
        if (host.PartitionsOf(topic) is null)
        {
            host.CreateTopic(topic, properties.Partitions
                ?? throw new SqlException(
                    $"Topic '{topic}' does not exist. Check its name, or add PARTITIONS to WITH to have it created."),
                properties.Replicas,
                properties.TopicSettings(source));
        }

        if (!isOld)
        {
            source.RegisterSchemas(onlyFirst: true);
            if (source.Keys.Count > 0 && source.CreateKeyFormat() is SchemaBasedFormat keys)
            {
                source = source with { KeySchema = source.KeySchema with { Version = keys.FindForeignVersion() } };
            }
        }

        return new AddSource(source, create.OrReplace);
    }

    /// <exception cref="SqlException">The name is reserved for a pseudocolumn or a window bound.</exception>
    public static void CheckName(string column)
    {
        if (OfEachRecord.Contains(column))
        {
            throw new SqlException($"'{column}' is the name of a system column. Give the column another name.");
        }
    }

    private static void Check(CreateSource create)
    {
        if (create.Columns.GroupBy(column => column.Name).FirstOrDefault(group => group.Count() > 1) is { } twice)
        {
            throw new SqlException($"Two columns are named `{twice.Key}`. Rename one of them.");
        }

        foreach (var column in create.Columns)
        {
            CheckName(column.Name);
        }

        foreach (var column in create.Columns.Where(column => column.Kind is ColumnKind.Headers or ColumnKind.Header))
        {
            var type = column.Kind == ColumnKind.Headers ? AllHeaders : SqlType.Bytes;
            if (column.Type != type)
            {
                throw new SqlException(
                    $"A {(column.Header is null ? "HEADERS" : $"HEADER('{column.Header}')")} column has the type {type}, and not {column.Type}.");
            }
        }

        var keys = create.Columns.Where(column => column.Kind == ColumnKind.Key).ToList();
        if (create.IsTable && keys.Count == 0)
        {
            throw new SqlException("A table finds its rows by key, and this one has none. Mark a column as PRIMARY KEY.");
        }

        if (keys.Find(column => column.Header is null == create.IsTable) is { } wrong)
        {
            throw new SqlException(create.IsTable
                ? $"A table has one row for each key. Mark `{wrong.Name}` as PRIMARY KEY in place of KEY."
                : $"A stream may have many rows with one key. Mark `{wrong.Name}` as KEY in place of PRIMARY KEY.");
        }
    }

    private static List<Column> ColumnsOf(CreateSource create, ColumnKind kind) =>
        [.. create.Columns.Where(column => column.Kind == kind).Select(column => new Column(column.Name, column.Type))];
}
