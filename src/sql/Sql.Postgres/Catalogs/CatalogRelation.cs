using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Catalogs;

internal sealed record CatalogColumn(string Name, SqlType Type)
{
    public bool IsRequired { get; init; }

    public string? Comment { get; init; }

    /// <summary>The number in <c>varchar(10)</c> or <c>timestamp(3)</c>.</summary>
    public int? Size { get; init; }

    /// <summary>The text of an expression.</summary>
    public string? Default { get; init; }
}

/// <summary>A stream, table, view, topic or system table, as PostgreSQL's clients see it.</summary>
internal sealed record CatalogRelation(long Oid, string Schema, string Name)
{
    public bool IsTable { get; init; }

    public bool IsMaterialized { get; init; }

    public bool IsView => !IsTable && !IsMaterialized;

    /// <summary>Empty for a topic: <see cref="PgCatalog.DescribeAsync"/> guesses its columns.</summary>
    public IReadOnlyList<CatalogColumn> Columns { get; init; } = [];

    /// <summary>The indexes of the columns that form the primary key.</summary>
    public IReadOnlyList<int> KeyIndexes { get; init; } = [];

    public int KeyCount => KeyIndexes.Count;

    public IEnumerable<CatalogColumn> KeyColumns => KeyIndexes.Select(index => Columns[index]);

    public IReadOnlyList<CheckConstraint> Checks => Source?.Definition?.Checks ?? [];

    /// <summary>Null for other relations.</summary>
    public PlainView? PlainView { get; init; }

    /// <summary>The name in the catalog; null for a topic or system table.</summary>
    public string? StoredName => Source?.Name ?? PlainView?.Name;

    /// <summary>The underlying topic; null for a plain view or system table.</summary>
    public string? Topic { get; init; }

    /// <summary>The declared stream or table; null for other relations.</summary>
    public Source? Source { get; init; }

    /// <summary>Whether INSERT works for a user who may write the topic.</summary>
    public bool TakesInserts => Source is { IsReadOnly: false, IsMaintained: false, Window: null };

    public string? Comment { get; init; }

    public long IndexOid => Oid + 1;

    public long ConstraintOid => Oid + 2;

    public long RuleOid => Oid + 3;

    /// <summary>The name of the primary key and of its index.</summary>
    public string KeyName => Source?.Definition?.KeyName ?? $"{Name}_pkey";

    /// <summary>The comma-separated names of the primary key columns.</summary>
    public string KeyList => string.Join(", ", KeyColumns.Select(column => PgNames.QuoteIfNeeded(column.Name)));

    public string IndexDefinition =>
        $"CREATE UNIQUE INDEX {PgNames.QuoteIfNeeded(KeyName)} ON {PgNames.QuoteIfNeeded(Schema)}."
        + $"{PgNames.QuoteIfNeeded(Name)} USING btree ({KeyList})";

    /// <summary>
    /// The view definition: the query of a view, the statement that created a stream, or a descriptive SQL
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

            var statement = PlainView?.Query.Text ?? Source?.View?.Text ?? Source?.Text;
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

        var relation = new CatalogRelation(oid, PgSchemas.Public, name)
        {
            IsTable = hasKey || isAlwaysTable,
            IsMaterialized = source.View is not null && !isAlwaysTable,
            KeyIndexes = hasKey ? [.. Enumerable.Range(0, keys.Count)] : [],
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
        return source.Definition is null ? relation : WithDeclaredColumns(relation, source);
    }

    /// <inheritdoc cref="FromSource" path="/param[@name='isAlwaysTable']"/>
    public static CatalogRelation FromPlainView(long oid, string name, PlainView view, bool isAlwaysTable) =>
        new(oid, PgSchemas.Public, name)
        {
            IsTable = isAlwaysTable,
            PlainView = view,
            Columns = [.. view.Columns.Select(column => new CatalogColumn(column.Name, column.Type))],
        };

    private static CatalogRelation WithDeclaredColumns(CatalogRelation relation, Source table)
    {
        var columns = table.DeclaredColumns.ToList();
        return relation with
        {
            // A generated key is not among the declared columns.
            KeyIndexes = [.. table.Keys.Select(key => columns.IndexOf(key)).Where(index => index >= 0)],
            Columns = [.. columns.Zip(table.Definition!.Columns, Describe)],
        };

        static CatalogColumn Describe(Column column, DeclaredColumn declared) =>
            ToCatalogColumn(column, comment: null) with
            {
                IsRequired = declared.IsRequired,
                Size = declared.Modifier,
                Default = declared.Default,
            };
    }

    private static CatalogColumn ToCatalogColumn(Column column, string? comment) =>
        new(PgNames.ToDisplayName(column.Name), column.Type) { Comment = comment };

    private static string DescribeHeader(string? header) =>
        header is null ? "The headers of the record" : $"From the header {header}";
}
