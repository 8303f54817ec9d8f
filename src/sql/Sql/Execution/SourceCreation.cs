using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Types;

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
        var topic = properties.Topic ?? throw new SqlException("Missing required property \"KAFKA_TOPIC\" which has no default value.");
        var keyFormat = properties.KeyFormat ?? settings.KeyFormat;
        var valueFormat = properties.ValueFormat ?? settings.ValueFormat
            ?? throw new SqlException(
                "Statement is missing the 'VALUE_FORMAT' property from the WITH clause. "
                    + "Either provide one or set a default via the 'ksql.persistence.default.format.value' config.");
        create = new ColumnInference(host.Schemas).Complete(create, properties, topic, keyFormat, valueFormat);
        // Restore the ids, because records are still written with these schemas.
        properties = new SourceProperties(create.Properties.Concat(ids).ToDictionary(StringComparer.OrdinalIgnoreCase));
        if (create.Columns.Count == 0)
        {
            throw new SqlException("The statement does not define any columns.");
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
            throw new SqlException("Windowed sources require a key column.");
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
                    $"Topic '{topic}' does not exist. If you want to create a new topic for the stream/table please re-run the statement providing "
                        + "the required 'PARTITIONS' configuration in the WITH clause (and optionally 'REPLICAS')."),
                properties.Replicas,
                properties.TopicSettings(source));
        }

        if (!isOld)
        {
            source.RegisterSchemas(onlyFirst: true);
        }

        return new AddSource(source, create.OrReplace);
    }

    /// <exception cref="SqlException">The name is reserved for a pseudocolumn or a window bound.</exception>
    public static void CheckName(string column)
    {
        if (OfEachRecord.Contains(column))
        {
            throw new SqlException($"'{column}' is a reserved column name. You cannot use it as a name for a column.");
        }
    }

    private static void Check(CreateSource create)
    {
        if (create.Columns.GroupBy(column => column.Name).FirstOrDefault(group => group.Count() > 1) is { } twice)
        {
            throw new SqlException($"Duplicate column names: `{twice.Key}`");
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
                    $"Invalid type for {(column.Header is null ? "HEADERS" : $"HEADER('{column.Header}')")} column: expected {type}, "
                        + $"got {column.Type}");
            }
        }

        var keys = create.Columns.Where(column => column.Kind == ColumnKind.Key).ToList();
        if (create.IsTable && keys.Count == 0)
        {
            throw new SqlException("Tables require a PRIMARY KEY. Please define the PRIMARY KEY.");
        }

        if (keys.Find(column => column.Header is null == create.IsTable) is { } wrong)
        {
            throw new SqlException(create.IsTable
                ? $"Column `{wrong.Name}` is a 'KEY' column: please use 'PRIMARY KEY' for tables. Tables have PRIMARY KEYs, which are unique and NON "
                    + "NULL. Streams have KEYs, which have no uniqueness or NON NULL constraints."
                : $"Column `{wrong.Name}` is a 'PRIMARY KEY' column: please use 'KEY' for streams. Tables have PRIMARY KEYs, which are unique and "
                    + "NON NULL. Streams have KEYs, which have no uniqueness or NON NULL constraints.");
        }
    }

    private static List<Column> ColumnsOf(CreateSource create, ColumnKind kind) =>
        [.. create.Columns.Where(column => column.Kind == kind).Select(column => new Column(column.Name, column.Type))];
}
