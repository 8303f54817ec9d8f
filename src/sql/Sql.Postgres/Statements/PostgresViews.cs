using System.Collections;
using Milena.Sql.Dialects;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Captured;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Definitions;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres;

/// <inheritdoc/>
internal sealed class PostgresViews : IPostgresViews
{
    private PostgresViews()
    {
    }

    public static PostgresViews Instance { get; } = new();

    /// <summary>
    /// Converts a name in this dialect to the name stored in the catalog. This is the inverse of
    /// <see cref="PgNames.ToDisplayName"/>.
    /// </summary>
    public static string ToStoredName(string name)
    {
        var upper = name.ToUpperInvariant();
        return PgNames.ToDisplayName(upper) == name ? upper : name;
    }

    public Statement ReadStatement(string text) => ViewStatementParser.Read(text);

    public CreateView ReadTableAs(string text)
    {
        var create = ViewStatementParser.ReadTableAs(text);
        var dialect = create.Properties.GetValueOrDefault(CreateView.DialectOption) as string;
        if (dialect is not null && !dialect.Equals("postgres", StringComparison.OrdinalIgnoreCase))
        {
            throw SqlError.Of(
                SqlError.InvalidParameterValue, $"{CreateView.DialectOption} takes 'postgres', and not '{dialect}'.");
        }

        return create;
    }

    public QueryExpression Parse(string query)
    {
        var select = PgParser.ParseSelect(query);
        if (select.Expression is null)
        {
            throw SqlError.Of(SqlError.SyntaxError, "EMIT stands only at the end of the whole query");
        }

        if (select.Relations.Any(relation => relation.Schema == PgSchemas.Topics))
        {
            throw ViewSession.CreateDependencyError("the guessed columns of a topic; declare them with CREATE STREAM");
        }

        return select.Expression;
    }

    public QueryExpression Expand(ViewQuery query, Catalog catalog) => QueryExpansion.Expand(query, catalog);

    public IReadOnlyList<NameBinding> Bind(ViewQuery query, Catalog catalog) => QueryExpansion.Bind(query, catalog);

    public RowFormat CreateTableFormat(Source table) => new TableFormat(table);

    public IDialect CreateDialect(ViewQuery query, Catalog catalog)
    {
        var session = new ViewSession(query);
        return new PgDialect(
            new PgContext(session, new ViewCatalog(new Catalog { Sources = catalog.Sources }, session)));
    }

    public Column RecordColumnOf(Column column) => new(ToStoredName(column.Name), RecordTypeOf(column.Type));

    public object? RecordValueOf(object? value, SqlType type) => (value, type) switch
    {
        (null, _) => null,
        (PreciseTime time, _) when type == SqlType.Time => (int)(time.Micros / 1000),
        (PreciseTime time, _) => time.Micros / 1000,
        (Interval, _) => value.ToString(),
        _ when type == PgTypes.Numeric => Decimals.ToDouble(value),
        (object?[] fields, StructType structType) =>
            fields.Select((field, index) => RecordValueOf(field, structType.Fields[index].Type)).ToArray(),
        (IList items, _) when PgTypes.ItemOf(type) is { } itemType =>
            items.Cast<object?>().Select(element => RecordValueOf(element, itemType)).ToList(),
        _ => value,
    };

    public bool IsPlain(SqlType type) => type switch
    {
        ArrayType array => IsPlain(array.Item),
        // This dialect cannot create maps. They come from records, so they already have record types.
        MapType => true,
        StructType structType => structType.Fields.All(field => IsPlain(field.Type)),
        _ => type != SqlType.Time && type != SqlType.Timestamp && RecordTypeOf(type) == type,
    };

    public RowFormat CreateFormat(IReadOnlyList<Column> columns, bool isKey) => new PgJsonFormat(columns, isKey);

    public AddSource PrepareCapturedTable(CreateSource create, Catalog catalog, IStreamHost host) =>
        CapturedTables.Prepare(create, catalog, host);

    public RowFormat CreateCapturedFormat(Source table, bool isKey) => CapturedTables.CreateFormat(table, isKey);

    /// <summary>Maps a PostgreSQL type to the closest type that the columns of streams and tables support.</summary>
    public static SqlType RecordTypeOf(SqlType type) => type switch
    {
        _ when PgTypes.ItemOf(type) is { } item => new ArrayType(RecordTypeOf(item)),
        StructType structType =>
            new StructType([.. structType.Fields.Select(field => (field.Name, RecordTypeOf(field.Type)))]),
        _ when type == PgTypes.Numeric || type == PgTypes.Real => SqlType.Double,
        _ when type == PgTypes.Smallint => SqlType.Integer,
        _ when type == PgTypes.TimestampTz => SqlType.Timestamp,
        _ when PgTypes.IsOid(type) => SqlType.Bigint,
        DecimalType or MapType => type,
        _ => SqlType.Find(type.ToString()) ?? SqlType.String,
    };
}
