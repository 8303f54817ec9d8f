using System.Data;
using System.Data.Common;
using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>Reads an ADO.NET provider's metadata about itself and its database. A provider may omit any of it.</summary>
internal static class ProviderSchema
{
    public static (char Open, char Close) QuotesOf(DbProviderFactory factory)
    {
        using var builder = Ask(factory.CreateCommandBuilder);
        return builder is { QuotePrefix: [var open], QuoteSuffix: [var close] } ? (open, close) : ('"', '"');
    }

    /// <remarks>The format <c>{0}</c> means that the marker is a part of the name. Such providers take <c>@</c>.</remarks>
    public static char MarkerOf(DbConnection connection)
    {
        if (RowsOf(connection, DbMetaDataCollectionNames.DataSourceInformation) is not [var row])
        {
            return '@';
        }

        var format = TextOf(row, DbMetaDataColumnNames.ParameterMarkerFormat);
        return format is ['?' or ':' or '$', ..] ? format[0] : '@';
    }

    public static IReadOnlySet<string> TypeNamesOf(DbConnection connection)
    {
        var rows = RowsOf(connection, DbMetaDataCollectionNames.DataTypes) ?? [];
        var names = rows.Select(row => TextOf(row, DbMetaDataColumnNames.TypeName)).OfType<string>();
        return names.ToHashSet(StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>The tables of the connection's database. The names of the collection's columns are those of SQL's standard, or of ODBC.</summary>
    public static IReadOnlyList<TableEntry> TablesOf(DbConnection connection, string dialect)
    {
        var rows = RowsOf(connection, "Tables")
            ?? throw new ConnectException($"The provider of {dialect} does not list tables. Its dialect needs {nameof(DatabaseDialect.TablesSql)}.");
        var tables = new List<TableEntry>();
        foreach (var row in rows.Concat(RowsOf(connection, "Views") ?? []))
        {
            var catalog = TextOf(row, "TABLE_CATALOG", "TABLE_CAT");
            var schema = TextOf(row, "TABLE_SCHEMA", "TABLE_SCHEM", "OWNER");
            var name = TextOf(row, "TABLE_NAME", "VIEW_NAME");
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
            var type = TextOf(row, "TABLE_TYPE")?.ToUpperInvariant() switch
            {
                null => isFromTablesCollection ? "TABLE" : "VIEW",
                "BASE TABLE" => "TABLE",
                var reportedType => reportedType,
            };
            var reach = schema is null ? Reach.Default : Reach.Searched;
            tables.Add(new TableEntry(new TableName(null, schema, name), type, reach));
        }

        return [.. tables.DistinctBy(table => table.Name).OrderBy(table => table.Name.ToString(), StringComparer.Ordinal)];
    }

    /// <summary>The columns of a table or subquery, by a query that returns no rows.</summary>
    /// <param name="isTable">Only the columns of a table are known to be keys, or never null.</param>
    public static async Task<IReadOnlyList<Column>> ColumnsOfAsync(
        DbConnection connection, string from, bool isTable, DatabaseDialect dialect, CancellationToken cancellation)
    {
        await using var command = connection.CreateCommand();
        command.CommandText = $"SELECT * FROM {from} WHERE 1 = 0";
        var behavior = isTable ? CommandBehavior.KeyInfo : CommandBehavior.Default;
        await using var reader = await command.ExecuteReaderAsync(behavior, cancellation);
        using var schema = Ask(reader.GetSchemaTable);
        return [.. Enumerable.Range(0, reader.FieldCount).Select(ordinal => DescribeColumn(ordinal, schema?.Rows[ordinal]))];

        Column DescribeColumn(int ordinal, DataRow? row)
        {
            var type = StandardTypes.NameOf(
                reader.GetDataTypeName(ordinal).ToLowerInvariant(), reader.GetFieldType(ordinal),
                TextOf(row, SchemaTableColumn.NumericPrecision), TextOf(row, SchemaTableColumn.NumericScale), dialect);
            if (!isTable)
            {
                return new Column(reader.GetName(ordinal), type, IsNullable: true);
            }

            var isNullable = TextOf(row, SchemaTableColumn.AllowDBNull) != bool.FalseString;
            var isKey = TextOf(row, SchemaTableColumn.IsKey) == bool.TrueString;
            var isAutoIncrement = TextOf(row, SchemaTableOptionalColumn.IsAutoIncrement) == bool.TrueString
                || TextOf(row, "IsIdentity") == bool.TrueString;
            return new Column(reader.GetName(ordinal), type, isNullable, isKey, isAutoIncrement);
        }
    }

    /// <returns>Null if the provider does not have the collection.</returns>
    private static List<DataRow>? RowsOf(DbConnection connection, string collection) =>
        Ask(() => connection.GetSchema(collection))?.Rows.Cast<DataRow>().ToList();

    /// <summary>The value in the first of these columns that the row has; null if it is empty.</summary>
    private static string? TextOf(DataRow? row, params string[] columns)
    {
        if (row is null || columns.FirstOrDefault(row.Table.Columns.Contains) is not { } column)
        {
            return null;
        }

        var text = Convert.ToString(row[column], CultureInfo.InvariantCulture);
        return string.IsNullOrEmpty(text) ? null : text;
    }

    private static T? Ask<T>(Func<T?> query)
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
