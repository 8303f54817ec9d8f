using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Catalogs;

internal sealed record CatalogColumn(string Name, SqlType Type)
{
    public bool IsRequired { get; init; }

    public string? Comment { get; init; }
}

/// <summary>A stream, table, topic or system table, as PostgreSQL's clients see it.</summary>
internal sealed record CatalogRelation(long Oid, string Schema, string Name)
{
    public bool IsTable { get; init; }

    public bool IsMaterialized { get; init; }

    public bool IsView => !IsTable && !IsMaterialized;

    /// <summary>Empty for a topic: <see cref="PgCatalog.DescribeAsync"/> guesses its columns.</summary>
    public IReadOnlyList<CatalogColumn> Columns { get; init; } = [];

    /// <summary>The number of leading columns that form the primary key.</summary>
    public int KeyCount { get; init; }

    /// <summary>The underlying topic; null for a system table.</summary>
    public string? Topic { get; init; }

    /// <summary>The declared stream or table; null for a topic or system table.</summary>
    public Source? Source { get; init; }

    /// <summary>Whether INSERT works for a user who may write the topic.</summary>
    public bool TakesInserts => Source is { IsReadOnly: false, IsMaintained: false, Window: null };

    public string? Comment { get; init; }

    public long IndexOid => Oid + 1;

    public long ConstraintOid => Oid + 2;

    /// <summary>The name of the primary key and of its index.</summary>
    public string KeyName => $"{Name}_pkey";

    /// <summary>The comma-separated names of the primary key columns.</summary>
    public string KeyList =>
        string.Join(", ", Columns.Take(KeyCount).Select(column => PgNames.QuoteIfNeeded(column.Name)));

    public string IndexDefinition =>
        $"CREATE UNIQUE INDEX {PgNames.QuoteIfNeeded(KeyName)} ON {Schema}.{PgNames.QuoteIfNeeded(Name)} USING btree ({KeyList})";

    /// <summary>
    /// The view definition: the query of a materialized view, the statement that created a stream, or a descriptive SQL
    /// comment for other views. Null for a table.
    /// </summary>
    public string? Definition
    {
        get
        {
            if (IsTable)
            {
                return null;
            }

            var statement = Source?.View?.Text ?? Source?.Text;
            if (statement is not null)
            {
                return statement;
            }

            return Topic is null ? "-- Built in." : $"-- The records of the topic {Topic}.";
        }
    }

    /// <param name="isAlwaysTable">Whether streams and materialized views are shown as tables without a key.</param>
    public static CatalogRelation FromSource(long oid, string name, Source source, bool isAlwaysTable = false)
    {
        // As in PostgreSQL, a materialized view has no primary key, because its GROUP BY columns may be null.
        var hasKey = source is { IsTable: true, View: null };
        var kind = source switch
        {
            { View: not null } => "Materialized view",
            { IsTable: true } => "Table",
            _ => "Stream",
        };
        List<CatalogColumn> keys =
            [.. source.Keys.Select(column => ToCatalogColumn(column, "From the key of the record"))];
        if (source.Window is not null)
        {
            keys.Add(new CatalogColumn("windowstart", PgTypes.TimestampTz) { Comment = "The start of the window" });
            keys.Add(new CatalogColumn("windowend", PgTypes.TimestampTz) { Comment = "The end of the window" });
        }

        return new CatalogRelation(oid, PgSchemas.Public, name)
        {
            IsTable = hasKey || isAlwaysTable,
            IsMaterialized = source.View is not null && !isAlwaysTable,
            KeyCount = hasKey ? keys.Count : 0,
            Topic = source.Topic,
            Source = source,
            Comment = $"{kind} on the topic {source.Topic} ({source.ValueFormat})",
            Columns =
            [
                .. keys.Select(key => key with { IsRequired = hasKey }),
                .. source.Values.Select(column => ToCatalogColumn(column, comment: null)),
                .. source.Headers.Select(header => ToCatalogColumn(header.Column, DescribeHeader(header.Header))),
            ],
        };
    }

    private static CatalogColumn ToCatalogColumn(Column column, string? comment) =>
        new(PgNames.ToDisplayName(column.Name), column.Type) { Comment = comment };

    private static string DescribeHeader(string? header) =>
        header is null ? "The headers of the record" : $"From the header {header}";
}
