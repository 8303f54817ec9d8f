using System.Data;
using System.Data.Common;
using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Reads an ADO.NET provider's metadata about itself and its database. A provider may omit any of it.
/// </summary>
internal static class ProviderSchema
{
    public static (char Open, char Close) GetQuotes(DbProviderFactory factory)
    {
        using var builder = QueryIfSupported(factory.CreateCommandBuilder);
        return builder is { QuotePrefix: [var open], QuoteSuffix: [var close] } ? (open, close) : ('"', '"');
    }

    /// <remarks>
    /// The format <c>{0}</c> means that the marker is part of the parameter name. Such providers use <c>@</c>.
    /// </remarks>
    public static char GetParameterMarker(DbConnection connection)
    {
        if (ReadCollection(connection, DbMetaDataCollectionNames.DataSourceInformation) is not [var row])
        {
            return '@';
        }

        var format = FindText(row, DbMetaDataColumnNames.ParameterMarkerFormat);
        return format is ['?' or ':' or '$', ..] ? format[0] : '@';
    }

    public static IReadOnlySet<string> GetTypeNames(DbConnection connection)
    {
        var rows = ReadCollection(connection, DbMetaDataCollectionNames.DataTypes) ?? [];
        var names = rows.Select(row => FindText(row, DbMetaDataColumnNames.TypeName)).OfType<string>();
        return names.ToHashSet(StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>
    /// Lists the tables of the connection's database. A provider's metadata columns may have either the standard SQL
    /// names or the ODBC names.
    /// </summary>
    public static IReadOnlyList<TableEntry> ListTables(DbConnection connection, string dialect)
    {
        var rows = ReadCollection(connection, "Tables")
            ?? throw new ConnectException(
                $"The provider of {dialect} does not list tables. Its dialect needs {nameof(DatabaseDialect.TablesSql)}.");
        var tables = new List<TableEntry>();
        foreach (var row in rows.Concat(ReadCollection(connection, "Views") ?? []))
        {
            var catalog = FindText(row, "TABLE_CATALOG", "TABLE_CAT");
            var schema = FindText(row, "TABLE_SCHEMA", "TABLE_SCHEM", "OWNER");
            var name = FindText(row, "TABLE_NAME", "VIEW_NAME");
            if (name is null)
            {
                continue;
            }

            var isInThisDatabase = catalog is null || catalog == connection.Database || schema == connection.Database;
            if (!isInThisDatabase)
            {
                continue;
            }

            var isFromTablesCollection = row.Table == rows.FirstOrDefault()?.Table;
            var type = FindText(row, "TABLE_TYPE")?.ToUpperInvariant() switch
            {
                null => isFromTablesCollection ? "TABLE" : "VIEW",
                "BASE TABLE" => "TABLE",
                var reportedType => reportedType,
            };
            var reach = schema is null ? Reach.Default : Reach.Searched;
            tables.Add(new TableEntry(new TableName(null, schema, name), type, reach));
        }

        return
        [
            .. tables.DistinctBy(table => table.Name).OrderBy(table => table.Name.ToString(), StringComparer.Ordinal),
        ];
    }

    /// <summary>Lists the columns of a table or subquery by running a query that returns no rows.</summary>
    /// <param name="isTable">False for a subquery, for which key and nullability information is not available.</param>
    public static async Task<IReadOnlyList<Column>> ListColumnsAsync(
        DbConnection connection, string from, bool isTable, DatabaseDialect dialect, CancellationToken cancellation)
    {
        await using var command = connection.CreateCommand();
        command.CommandText = $"SELECT * FROM {from} WHERE 1 = 0";
        var behavior = isTable ? CommandBehavior.KeyInfo : CommandBehavior.Default;
        await using var reader = await command.ExecuteReaderAsync(behavior, cancellation);
        using var schema = QueryIfSupported(reader.GetSchemaTable);
        return
        [
            .. Enumerable.Range(0, reader.FieldCount).Select(ordinal => DescribeColumn(ordinal, schema?.Rows[ordinal])),
        ];

        Column DescribeColumn(int ordinal, DataRow? row)
        {
            var type = StandardTypes.ResolveTypeName(
                reader.GetDataTypeName(ordinal).ToLowerInvariant(),
                reader.GetFieldType(ordinal),
                FindText(row, SchemaTableColumn.NumericPrecision),
                FindText(row, SchemaTableColumn.NumericScale),
                dialect);
            if (!isTable)
            {
                return new Column(reader.GetName(ordinal), type, IsNullable: true);
            }

            var isNullable = FindText(row, SchemaTableColumn.AllowDBNull) != bool.FalseString;
            var isKey = FindText(row, SchemaTableColumn.IsKey) == bool.TrueString;
            var isAutoIncrement = FindText(row, SchemaTableOptionalColumn.IsAutoIncrement) == bool.TrueString
                || FindText(row, "IsIdentity") == bool.TrueString;
            return new Column(reader.GetName(ordinal), type, isNullable, isKey, isAutoIncrement);
        }
    }

    /// <returns>Null if the provider does not have the collection.</returns>
    private static List<DataRow>? ReadCollection(DbConnection connection, string collection) =>
        QueryIfSupported(() => connection.GetSchema(collection))?.Rows.Cast<DataRow>().ToList();

    /// <summary>The value in the first of these columns that the row has; null if it is empty.</summary>
    private static string? FindText(DataRow? row, params string[] columns)
    {
        if (row is null || columns.FirstOrDefault(row.Table.Columns.Contains) is not { } column)
        {
            return null;
        }

        var text = Convert.ToString(row[column], CultureInfo.InvariantCulture);
        return string.IsNullOrEmpty(text) ? null : text;
    }

    private static T? QueryIfSupported<T>(Func<T?> query)
        where T : class
    {
        try
        {
            return query();
        }
        catch (Exception e) when (e is NotSupportedException or NotImplementedException or ArgumentException)
        {
            return null;
        }
    }
}
