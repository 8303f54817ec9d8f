using System.Text.Json;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.Captured;

/// <summary>Prepares <c>CREATE TABLE name WITH (KAFKA_TOPIC='…', FORMAT='CDC')</c>, and creates its formats.</summary>
internal static class CapturedTables
{
    private const string EnableSync = $"{ChangeEnvelope.SyncSetting}=true";

    /// <summary>Takes the columns and the key from the topic's newest change.</summary>
    /// <exception cref="SqlException">The statement is invalid, or the topic has no such change.</exception>
    public static AddSource Prepare(CreateSource create, Catalog catalog, IStreamHost host)
    {
        var topic = CheckStatement(create);
        var sample = host.SampleTopic(topic);
        var (envelope, key) = ReadSchemas(FindNewestChange(topic, sample, host), topic, host.Schemas);
        var columns = new ExactColumns(
            [.. key.Fields.Select(ToColumn)],
            [.. envelope.Row.Fields.Except(key.Fields).Select(ToColumn)],
            PostgresViews.Instance);
        var keySchema = new SchemaSettings { ConnectSchema = ConnectJsonSchema.Write(key) };
        var warnings = new List<string>();
        if (catalog.Sources.GetValueOrDefault(create.Name) is { IsCaptured: true, Exact: { } earlier } replaced)
        {
            warnings.AddRange(DescribeOutdatedColumns(replaced.Name, earlier, columns));
            columns = AppendNewColumns(earlier, columns);
            keySchema = replaced.KeySchema;
        }

        CheckNames([.. columns.Keys, .. columns.Values]);
        var source = new Source(
            create.Name, IsTable: true, topic, ToRecordColumns(columns.Keys), ToRecordColumns(columns.Values))
        {
            KeyFormat = RowFormat.Captured,
            ValueFormat = RowFormat.Captured,
            KeySchema = keySchema,
            Exact = columns,
            Registry = host.Schemas,
            IsReadOnly = true,
            Text = create.Text,
        };
        source.CheckNesting();
        source.Validate();
        // Before the topic is changed.
        Replacement.Check(catalog, source);
        warnings.AddRange(KeepRows(topic, sample, envelope.IsSynced, host));
        return new AddSource(source, create.OrReplace)
        {
            Warning = warnings.Count == 0 ? null : string.Join('\n', warnings),
        };
    }

    public static RowFormat CreateFormat(Source table, bool isKey)
    {
        var declaredKey = ConnectJsonSchema.TryRead(JsonElement.Parse(table.KeySchema.ConnectSchema!))!;
        var isExact = table.ValueFormat == ExactColumns.Format;
        if (isKey)
        {
            return new CapturedKeyFormat(table.Exact!.Keys, declaredKey, table.Registry, isExact);
        }

        return new CapturedRowFormat(table.Exact!.Values, declaredKey, table.Registry, isExact, isNeeded: _ => true);
    }

    /// <summary>The types for a saved plan: PostgreSQL's name, or null where a column has its record type.</summary>
    public static List<string?> FormatExactTypes(Source table) =>
    [
        .. table.Exact!.Keys.Concat(table.Exact.Values).Select(column => column.Type)
            .Select(type => PostgresViews.RecordTypeOf(type) == type ? null : PgTypes.NameOf(type)),
    ];

    /// <param name="names">The result of <see cref="FormatExactTypes"/>.</param>
    public static Source RestoreExactTypes(Source table, IReadOnlyList<string?> names)
    {
        var columns = table.Keys.Concat(table.Values)
            .Zip(names, (column, name) => name is null ? column : column with { Type = PgTypes.Find(name)! })
            .ToList();
        var exact = new ExactColumns(columns[..table.Keys.Count], columns[table.Keys.Count..], PostgresViews.Instance);
        return table with { Exact = exact };
    }

    /// <returns>The topic.</returns>
    private static string CheckStatement(CreateSource create)
    {
        var hasOtherProperties = create.Properties.Keys.Any(
            name => name.ToUpperInvariant() is not ("KAFKA_TOPIC" or "FORMAT" or "VALUE_FORMAT"));
        var topic = new SourceProperties(create.Properties).Topic;
        if (!create.IsTable || create.Columns.Count > 0 || hasOtherProperties || topic is null)
        {
            throw new SqlException(
                "The format CDC takes columns and key from its topic, and makes a table. Write only "
                    + $"CREATE TABLE {create.Name} WITH (KAFKA_TOPIC='…', FORMAT='CDC').");
        }

        return topic;
    }

    private static StoredRecord FindNewestChange(string topic, TopicSample sample, IStreamHost host)
    {
        if (sample.Failure is { } failure)
        {
            throw new SqlException($"The columns cannot be read from the topic '{topic}': {failure}");
        }

        if (sample.Records.Count == 0)
        {
            var state = host.PartitionsOf(topic) is null ? "does not exist" : "has no rows";
            throw new SqlException(
                $"The topic '{topic}' {state}, so its columns are unknown. Check its name, or wait until the "
                    + "connector has read a row of its table.");
        }

        var keyed = sample.Records.Where(record => record.Key is not null).ToList();
        if (keyed.Count == 0)
        {
            throw new SqlException($"The records of '{topic}' have no keys. Give the database's table a primary key.");
        }

        return keyed[^1];
    }

    /// <returns>The envelope, and a struct of those fields of its rows that form the key.</returns>
    private static (ChangeEnvelope Envelope, DataType Key) ReadSchemas(
        StoredRecord change, string topic, ISchemaRegistry? registry)
    {
        try
        {
            var reader = new TypedRecords(registry);
            var envelope = ChangeEnvelope.Of(ChangeEnvelope.Read(reader, change.Value).Schema);
            var typedKey = reader.TryRead(change.Key);
            var keyNames = typedKey?.Schema.Fields.Select(field => field.Name)
                ?? CapturedKeyFormat.ListPlainFields(change.Key);
            List<DataField> keyFields = [.. keyNames.Select(name => FindKeyField(envelope, name))];
            if (keyFields.Count == 0)
            {
                throw new ChangeException("its key has no fields");
            }

            var name = CapturedKeyFormat.NamePrefix(change.Key.AsSpan(0, typedKey?.PrefixLength ?? 0));
            return (envelope, new DataType(DataKind.Struct) { Name = name, Fields = keyFields });
        }
        catch (Exception e) when (e is FormatException or RegistryException)
        {
            throw new SqlException(
                $"The newest record of '{topic}' does not give the columns: {e.Message.TrimEnd('.')}. "
                    + $"The connector needs {EnableSync}, or JSON with schemas, Avro or JSON Schema, and no "
                    + "transform that unwraps changes.",
                e);
        }
    }

    private static DataField FindKeyField(ChangeEnvelope envelope, string name) =>
        envelope.Row.Fields.FirstOrDefault(field => field.Name == name)
        ?? throw new ChangeException("the connector leaves this column of the key out of the rows", name);

    private static Column ToColumn(DataField field) =>
        new(PostgresViews.ToStoredName(field.Name), CapturedTypes.GetColumnType(field.Type));

    private static List<Column> ToRecordColumns(IReadOnlyList<Column> columns) =>
        [.. columns.Select(column => column with { Type = PostgresViews.RecordTypeOf(column.Type) })];

    /// <summary>A replacement keeps all earlier columns as they are, because views may be reading them.</summary>
    private static ExactColumns AppendNewColumns(ExactColumns earlier, ExactColumns current)
    {
        var earlierNames = earlier.Keys.Concat(earlier.Values).Select(column => column.Name);
        var added = current.Keys.Concat(current.Values).ExceptBy(earlierNames, column => column.Name);
        return earlier with { Values = [.. earlier.Values, .. added] };
    }

    private static IEnumerable<string> DescribeOutdatedColumns(string table, ExactColumns earlier, ExactColumns current)
    {
        var outdated = earlier.Keys.Except(current.Keys).Concat(earlier.Values.Except(current.Values)).ToList();
        if (outdated.Count > 0)
        {
            var names = string.Join(", ", outdated.Select(column => column.Name));
            yield return $"The database has dropped or changed columns that {table} keeps as they were: {names}. "
                + $"To follow that, drop {table} and create it again.";
        }
    }

    private static void CheckNames(List<Column> columns)
    {
        columns.ForEach(column => SourceCreation.CheckName(column.Name));
        if (columns.GroupBy(column => column.Name).FirstOrDefault(group => group.Count() > 1) is { } duplicate)
        {
            throw new SqlException(
                $"Two columns would be named `{duplicate.Key}`. Put one into the connector's column.exclude.list.");
        }
    }

    /// <summary>
    /// Compacts the topic if it is meant as a copy of its table. Any other topic may be a history that readers need,
    /// and may get records without keys, which a compacted topic rejects.
    /// </summary>
    /// <returns>The warnings for the user.</returns>
    private static List<string> KeepRows(string topic, TopicSample sample, bool isSynced, IStreamHost host)
    {
        var warnings = new List<string>();
        if (!isSynced)
        {
            warnings.Add(
                $"The connector of {topic} lacks {EnableSync}. Its records do not show TRUNCATE, or what ALTER TABLE "
                    + "does to existing rows, so this table would keep the old rows without a warning.");
        }

        if (!host.MayExpireRecords(topic))
        {
            return warnings;
        }

        if (sample.HasDeletedStart)
        {
            warnings.Add($"The first records of {topic} are deleted, so rows may be missing until a new snapshot.");
        }

        if (!isSynced || !host.TryCompactTopic(topic))
        {
            warnings.Add(
                $"Rows that do not change vanish with the retention of {topic}. To keep them, run: "
                    + $"milena topic alter {topic} --set cleanup.policy=compact");
        }

        return warnings;
    }
}
