using Milena.Schemas;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Views;

namespace Milena.Sql.Execution;

/// <summary>A stream or table that statements can name.</summary>
internal sealed record Source(
    string Name, bool IsTable, string Topic, IReadOnlyList<Column> Keys, IReadOnlyList<Column> Values)
{
    public string KeyFormat { get; init; } = "KAFKA";

    public string ValueFormat { get; init; } = "JSON";

    public string KeyDelimiter { get; init; } = ",";

    public string ValueDelimiter { get; init; } = ",";

    /// <summary>Whether a single value column is wrapped in an object.</summary>
    public bool WrapsSingleValue { get; init; } = true;

    /// <summary>The windows of its keys; null where they have none.</summary>
    public WindowClause? Window { get; init; }

    /// <summary>Columns that come from the headers of records, with the header's name or null for all.</summary>
    public IReadOnlyList<(Column Column, string? Header)> Headers { get; init; } = [];

    /// <summary>The column that has the time of a record; null for the record's own.</summary>
    public string? TimeColumn { get; init; }

    /// <summary>The pattern of that column, in Java's date-time syntax; null for milliseconds.</summary>
    public string? TimeFormat { get; init; }

    /// <summary>Made by <c>CREATE SOURCE</c>: nothing writes to it, and dropping it leaves the topic alone.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>The schema registry, for formats that have schemas; null if there is none.</summary>
    public ISchemaRegistry? Registry { get; init; }

    public SchemaSettings KeySchema { get; init; } = new();

    public SchemaSettings ValueSchema { get; init; } = new();

    /// <summary>
    /// Makes rows of whole records in place of the formats; null for a source that a statement has declared. Each
    /// reader calls it once, with whether each value column is needed. The columns <c>_partition</c>, <c>_offset</c>
    /// and <c>_timestamp</c> must be those of the record.
    /// </summary>
    public Func<IReadOnlyList<bool>, Func<PullQueries.StoredRecord, object?[]>>? Decoder { get; init; }

    /// <summary>Null unless <c>CREATE MATERIALIZED VIEW</c> made it.</summary>
    public ViewDefinition? View { get; init; }

    /// <summary>Whether a query of the view planner made it. Only that query writes to its topic.</summary>
    public bool IsMaintained { get; init; }

    /// <summary>Null unless PostgreSQL's dialect reads it with other types or values than those of records.</summary>
    public ExactColumns? Exact { get; init; }

    /// <summary>What messages call it.</summary>
    public string Kind => this switch
    {
        { View: not null } => "materialized view",
        { IsTable: true } => "table",
        _ => "stream",
    };

    /// <summary>The statement that made it.</summary>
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

    /// <param name="what">The statement that would change the source, such as INSERT.</param>
    /// <exception cref="SqlException">Only its own query may change it.</exception>
    public void CheckNotMaintained(string what)
    {
        if (IsMaintained)
        {
            throw SqlError.Of(
                SqlError.WrongObjectType,
                $"The {Kind} {Name} holds exactly the results of its query, and takes no {what}. Change its sources, or create it again.");
        }
    }

    public RowFormat CreateKeyFormat()
    {
        Formats.KeyFormat.Check(Keys);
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
    /// <exception cref="SqlException">The registry refuses one.</exception>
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

    /// <summary>Its columns as <c>DESCRIBE</c> and clients know them.</summary>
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
