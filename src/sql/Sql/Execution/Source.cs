using Milena.Schemas;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Views;

namespace Milena.Sql.Execution;

/// <summary>A stream or table that statements can name.</summary>
internal sealed record Source(
    string Name, bool IsTable, string Topic, IReadOnlyList<Column> Keys, IReadOnlyList<Column> Values)
{
    /// <summary>Ends an error about what a table of <see cref="IsPostgresTable"/> cannot do.</summary>
    public const string KsqlTableAdvice =
        "To get ksqlDB's kind of table, drop it, and create it again after SET milena.dialect = ksql.";

    public string KeyFormat { get; init; } = "KAFKA";

    public string ValueFormat { get; init; } = "JSON";

    public string KeyDelimiter { get; init; } = ",";

    public string ValueDelimiter { get; init; } = ",";

    /// <summary>Whether a single value column is wrapped in an object.</summary>
    public bool WrapsSingleValue { get; init; } = true;

    /// <summary>The window definition of the source's keys; null if the keys are not windowed.</summary>
    public WindowClause? Window { get; init; }

    /// <summary>Columns that are read from record headers. A null header name selects all headers.</summary>
    public IReadOnlyList<(Column Column, string? Header)> Headers { get; init; } = [];

    /// <summary>The column that supplies the row time; null to use the Kafka record's timestamp.</summary>
    public string? TimeColumn { get; init; }

    /// <summary>The pattern of <see cref="TimeColumn"/>, in Java's date-time syntax; null for milliseconds.</summary>
    public string? TimeFormat { get; init; }

    /// <summary>
    /// True for <c>CREATE SOURCE</c>: statements cannot write to the source, and DROP keeps its topic.
    /// </summary>
    public bool IsReadOnly { get; init; }

    /// <summary>Whether an INSERT in PostgreSQL's dialect fails for an existing key, or replaces its row.</summary>
    public bool RejectsDuplicateKeys { get; init; }

    /// <summary>The schema registry, for formats that have schemas; null if there is none.</summary>
    public ISchemaRegistry? Registry { get; init; }

    public SchemaSettings KeySchema { get; init; } = new();

    public SchemaSettings ValueSchema { get; init; } = new();

    /// <summary>
    /// A factory for a function that decodes a whole record into a row, replacing the key and value formats. Null for a
    /// source declared by a statement. Each reader calls the factory once, with one flag per value column that says
    /// whether the column is needed. The decoder must take the columns <c>_partition</c>, <c>_offset</c> and
    /// <c>_timestamp</c> from the record's metadata.
    /// </summary>
    public Func<IReadOnlyList<bool>, Func<PullQueries.StoredRecord, object?[]>>? Decoder { get; init; }

    /// <summary>The definition from <c>CREATE MATERIALIZED VIEW</c>; null for other sources.</summary>
    public ViewDefinition? View { get; init; }

    /// <summary>
    /// Whether the source is the sink of a view planner query. Only that query may write to the topic.
    /// </summary>
    public bool IsMaintained { get; init; }

    /// <summary>
    /// Whether PostgreSQL's <c>CREATE TABLE … AS</c> made the source. It is a stream if its rows are only added.
    /// </summary>
    public bool IsPostgresTable { get; init; }

    /// <summary>
    /// The columns as PostgreSQL's dialect reads them; null if their types and values match those of the record
    /// columns.
    /// </summary>
    public ExactColumns? Exact { get; init; }

    /// <summary>
    /// The defaults and constraints of a table of PostgreSQL's CREATE TABLE; null for other sources. Such a table
    /// always has <see cref="Exact"/> columns.
    /// </summary>
    public TableDefinition? Definition { get; init; }

    /// <summary>Whether the view planner's query writes to a topic that existed before its statement.</summary>
    public bool HasAdoptedTopic { get; init; }

    /// <summary>Whether DROP on PostgreSQL's port also deletes the topic.</summary>
    /// <remarks>A materialized view takes even an adopted topic along, or it could not be created again.</remarks>
    public bool IsDroppedWithTopic
    {
        get => View is not null || (!HasAdoptedTopic && (field || IsPostgresTable));
        init;
    }

    /// <summary>Whether a user has renamed it, so that queries may still read it by its earlier name.</summary>
    public bool IsRenamed { get; init; }

    /// <summary>Whether no other stream, table or query may write to the topic.</summary>
    public bool HasExclusiveTopic => IsMaintained || Definition is not null;

    /// <summary>The columns of <c>SELECT *</c> and of an INSERT without a list of columns.</summary>
    public IReadOnlyList<Column> DeclaredColumns
    {
        get
        {
            List<Column> columns = [.. Keys, .. Values];
            if (Definition is null)
            {
                return columns;
            }

            var columnsByName = columns.ToDictionary(column => column.Name);
            return [.. Definition.Columns.Select(declared => columnsByName[declared.Name])];
        }
    }

    /// <summary>Whether the key is generated, or is not declared first.</summary>
    public bool HasOwnColumnOrder => Definition is { } definition
        && !Keys.Select(key => key.Name)
            .SequenceEqual(definition.Columns.Take(Keys.Count).Select(column => column.Name));

    /// <summary>Whether the source reads the changes of a CDC source. It then has <see cref="Exact"/>.</summary>
    public bool IsCaptured => KeyFormat == RowFormat.Captured && Exact is not null;

    /// <summary>Whether its keys are written by <see cref="NullableKafkaFormat"/>.</summary>
    public bool HasNullableKafkaKey => IsPostgresTable && KeyFormat == "KAFKA";

    /// <summary>The kind of source, as named in messages.</summary>
    public string Kind => this switch
    {
        { View: not null } => "materialized view",
        { IsTable: true } => "table",
        _ => "stream",
    };

    /// <summary>The statement that created the source.</summary>
    public string Text { get; init; } = "";

    /// <summary>The source as PostgreSQL's dialect reads it.</summary>
    public Source WithExactTypes()
    {
        if (Exact is null)
        {
            return this;
        }

        return this with { Keys = Exact.Keys, Values = Exact.Values, ValueFormat = ExactColumns.Format };
    }

    /// <param name="statementName">The statement that would change the source, such as INSERT.</param>
    /// <exception cref="SqlException">The source is maintained by a query, and nothing else may change it.</exception>
    public void CheckNotMaintained(string statementName)
    {
        if (IsMaintained)
        {
            var advice = IsPostgresTable
                ? $"For a copy, create a table with a list of columns, and use INSERT … SELECT. {KsqlTableAdvice}"
                : "Change its sources, or create it again.";
            throw SqlError.Of(
                SqlError.WrongObjectType,
                $"The {Kind} {Name} holds exactly the results of its query, and takes no {statementName}. {advice}");
        }
    }

    /// <param name="statementName">The statement in ksqlDB's dialect that would change the source.</param>
    /// <exception cref="SqlException">The statement would not enforce the table's constraints.</exception>
    public void CheckHasNoConstraints(string statementName)
    {
        if (Definition is not null)
        {
            throw SqlError.Of(
                SqlError.WrongObjectType,
                $"The table {Name} has PostgreSQL's types and constraints, and takes no {statementName} in ksqlDB's "
                    + $"dialect. Use {Parsing.UnsupportedSql.PostgresClients}.");
        }
    }

    public RowFormat CreateKeyFormat()
    {
        Formats.KeyFormat.Check(Keys);
        if (IsCaptured)
        {
            return Exact!.Dialect.CreateCapturedFormat(this, isKey: true);
        }

        if (Definition is not null && KeyFormat == "KAFKA")
        {
            return new KafkaFormat([.. Keys.Select(Exact!.Dialect.RecordColumnOf)]);
        }

        if (HasNullableKafkaKey)
        {
            return new NullableKafkaFormat(Keys);
        }

        if (Exact is not null && Keys.Count > 0)
        {
            if (ValueFormat == ExactColumns.Format)
            {
                return Exact.Dialect.CreateFormat(Keys, isKey: true);
            }

            return new JsonFormat(Keys, isWrapped: false, isKey: true);
        }

        var settings = KeySchema;
        if (settings.Name is null && KeyFormat == "AVRO")
        {
            settings = settings with { Name = KsqlAvroSchemaWriter.GetKeyRecordName(Name) };
        }

        var location = new SchemaLocation(Registry, Topic, IsKey: true, settings);
        return RowFormat.Create(KeyFormat, Keys, isWrapped: false, KeyDelimiter, location);
    }

    public RowFormat CreateValueFormat()
    {
        if (IsCaptured)
        {
            return Exact!.Dialect.CreateCapturedFormat(this, isKey: false);
        }

        if (Definition is not null)
        {
            return Exact!.Dialect.CreateTableFormat(this);
        }

        if (Exact is not null && ValueFormat == ExactColumns.Format)
        {
            return Exact.Dialect.CreateFormat(Values, isKey: false);
        }

        var location = new SchemaLocation(Registry, Topic, IsKey: false, ValueSchema);
        return RowFormat.Create(ValueFormat, Values, WrapsSingleValue, ValueDelimiter, location);
    }

    /// <summary>Creates the key and value formats, which check that they can write the columns.</summary>
    /// <exception cref="SqlException">A format cannot write the columns.</exception>
    public void Validate()
    {
        CreateKeyFormat();
        CreateValueFormat();
    }

    /// <summary>Checks the nesting depth of the columns. Not checked for replayed statements.</summary>
    /// <exception cref="SqlException">A column is nested too deeply.</exception>
    public void CheckNesting()
    {
        foreach (var column in Keys.Concat(Values))
        {
            Nesting.CheckDepth(column.Name, column.Type);
        }
    }

    /// <summary>
    /// Registers the schemas that this source writes with, so that other programs find them before the first record.
    /// </summary>
    /// <param name="onlyFirst">Whether to skip a subject that already has a schema.</param>
    /// <exception cref="SqlException">The registry rejects a schema.</exception>
    public void RegisterSchemas(bool onlyFirst)
    {
        if (Keys.Count > 0)
        {
            (CreateKeyFormat() as SchemaBasedFormat)?.Register(onlyFirst);
        }

        if (Values.Count > 0)
        {
            (CreateValueFormat() as SchemaBasedFormat)?.Register(onlyFirst);
        }
    }

    /// <summary>The column list in the text form that <c>DESCRIBE</c> and clients use.</summary>
    public string Schema
    {
        get
        {
            var keys = Keys.Select(column => $"`{column.Name}` {column.Type} KEY");
            var values = Values.Select(column => $"`{column.Name}` {column.Type}");
            var headers = Headers.Select(header => FormatHeaderColumn(header.Column, header.Header));
            return string.Join(", ", keys.Concat(values).Concat(headers));
        }
    }

    private static string FormatHeaderColumn(Column column, string? header)
    {
        var constraint = header is null ? "HEADERS" : $"HEADER('{header}')";
        return $"`{column.Name}` {column.Type} {constraint}";
    }
}
