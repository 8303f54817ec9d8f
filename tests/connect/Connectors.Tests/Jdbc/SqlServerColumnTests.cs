using Microsoft.Data.SqlClient;
using Microsoft.Data.Sqlite;
using Milena.Connect.Api;
using Milena.Connect.Api.Databases;
using Milena.Connectors.Jdbc;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>
/// No SQL Server is available, so these tests run the dialect's query on a SQLite imitation of its system catalog.
/// </summary>
public class SqlServerColumnTests
{
    [Fact]
    public async Task Columns_of_assembly_types_are_read_as_texts_or_bytes()
    {
        await using var connection = await OpenCatalogAsync(codePage: null);
        var dialect = new SqlServerDialect();

        var columns = await dialect.ListColumnsAsync(connection, new TableName(null, "dbo", "shops"), default);

        Assert.Equal(
            columns, await dialect.ListColumnsAsync(connection, new TableName("shop", "dbo", "shops"), default));
        Assert.Empty(await dialect.ListColumnsAsync(connection, new TableName("other", "dbo", "shops"), default));
        Assert.Equal(
            ["id Int32 False", "node String True", "shape String True", "place String True", "own Bytes True"],
            columns.Select(
                column => $"{column.Name} {dialect.Classify(TypeName.Parse(column.Type)).Kind} {column.IsNullable}"));
        await using var query = TableQuery.CreateLookup(connection, dialect, "[shops]", columns, columns[0], 1);
        Assert.StartsWith(
            "SELECT [id], [node].ToString(), [shape].ToString(), [place].ToString(), CAST([own] AS varbinary(max)) FROM [shops]",
            query.CommandText, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("varchar", 1251, "café", true)]
    [InlineData("varchar", 1251, "кафе", false)]
    [InlineData("varchar", 1252, "café €", false)]
    [InlineData("char", 1252, "кафе", true)]
    [InlineData("varchar", 932, "喫茶店", false)]
    [InlineData("varchar", 65001, "é😀", false)]
    [InlineData("nvarchar", 1251, "café", false)]
    [InlineData("varchar", null, "café", false)]
    [InlineData("varchar", null, "кафе", true)]
    public async Task Letters_are_reported_if_the_code_page_of_their_column_lacks_them(
        string type, int? codePage, string text, bool isReported)
    {
        const string Url = "jdbc:sqlserver://127.0.0.1";
        await using var connection = await OpenCatalogAsync(codePage);
        await using var status = new TestSource(Url);
        var dialect = new SqlServerDialect();
        var table = new TableName(null, "dbo", "shops");
        var column = (await dialect.ListColumnsAsync(connection, table, default))[0] with { Type = type };
        var config = new JdbcSinkConnector().Config.Parse(new Dictionary<string, string?> { ["connection.url"] = Url });
        var writer = new ColumnWriter(dialect, table, column, Schema.String, SinkSettings.From(config), status);

        writer.Set(new SqlParameter(), text);

        Assert.Equal(isReported, status.Reported.ContainsKey("column dbo.shops.id"));
    }

    private static async Task<SqliteConnection> OpenCatalogAsync(int? codePage)
    {
        var connection = new SqliteConnection("Data Source=:memory:");
        connection.Open();
        connection.CreateFunction("OBJECT_ID", (string _) => 1);
        connection.CreateFunction("DB_ID", () => 5);
        connection.CreateFunction("DB_ID", (string? name) => name == "shop" ? 5 : 6);
        connection.CreateFunction("COLLATIONPROPERTY", (string? _, string _) => codePage);
        await using var catalog = connection.CreateCommand();
        catalog.CommandText =
            """
            ATTACH ':memory:' AS sys;
            CREATE TABLE sys.indexes (object_id, index_id, is_primary_key);
            CREATE TABLE sys.index_columns (object_id, index_id, column_id);
            CREATE TABLE sys.types (name, system_type_id, user_type_id, is_assembly_type);
            CREATE TABLE sys.columns (object_id, column_id, name, system_type_id, user_type_id, precision, scale, is_nullable, is_identity);
            INSERT INTO sys.types VALUES ('int', 56, 56, 0), ('counter', 56, 257, 0), ('hierarchyid', 240, 128, 1), ('geometry', 240, 129, 1),
              ('geography', 240, 130, 1), ('money_bag', 240, 258, 1);
            INSERT INTO sys.columns VALUES (1, 1, 'id', 56, 257, 10, 0, 0, 1), (1, 2, 'node', 240, 128, 0, 0, 0, 0),
              (1, 3, 'shape', 240, 129, 0, 0, 1, 0), (1, 4, 'place', 240, 130, 0, 0, 1, 0), (1, 5, 'own', 240, 258, 0, 0, 1, 0);
            ALTER TABLE sys.columns ADD collation_name;
            """;
        await catalog.ExecuteNonQueryAsync();
        return connection;
    }
}
