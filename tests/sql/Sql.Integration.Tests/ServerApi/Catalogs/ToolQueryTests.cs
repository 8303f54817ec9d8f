using System.Data;
using Milena.Sql.Integration.Tests.ServerApi.Postgres;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Catalogs;

/// <summary>
/// Tests the catalog queries of database tools. psql, Npgsql, pgjdbc and SQLAlchemy are run directly. For other tools,
/// tools.sql contains equivalent queries.
/// </summary>
[Trait("Set", "Full")]
[Collection(CatalogInTest.Collection)]
public sealed class ToolQueryTests(CatalogInTest catalog)
{
    // Blank lines separate the cases. Each has a "-- name" line, a query, and expected rows prefixed with "=> ".
    private static readonly Dictionary<string, string[]> Cases =
        File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "ServerApi", "Catalogs", "tools.sql"))
            .Split("\n\n").Skip(1)
            .Select(text => text.Trim().Split('\n'))
            .ToDictionary(lines => lines[0]["-- ".Length..], lines => lines[1..]);

    public static TheoryData<string> Names => [.. Cases.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Catalog_queries_of_tools_return_the_expected_rows(string name)
    {
        var lines = Cases[name].ToLookup(line => line.StartsWith("=> ", StringComparison.Ordinal));
        Assert.Equal(
            lines[true].Select(line => line["=> ".Length..]),
            await catalog.QueryAsync(string.Join('\n', lines[false])));
    }

    [Theory]
    [InlineData("SHOW TOPICS", "0A000", "information_schema.tables")]
    [InlineData("DESCRIBE users", "0A000", "information_schema.columns")]
    [InlineData("SELECT name, median(id) FROM users GROUP BY name", "42883", "function median(integer) does not exist")]
    [InlineData("SELECT city FROM orders GROUP BY id", "42803", "GROUP BY")]
    [InlineData("SELECT b.name FROM users a, users b GROUP BY a.id", "42803", "GROUP BY")]
    [InlineData(
        "SELECT name FROM (SELECT * FROM users UNION ALL SELECT * FROM users) u GROUP BY id", "42803", "GROUP BY")]
    [InlineData("SELECT name FROM users GROUP BY ROLLUP (id)", "42803", "GROUP BY")]
    [InlineData("SELECT id FROM orders WHERE city = \"RED\"", "42703", "single quotes: 'RED'")]
    [InlineData("SELECT id FROM orders WHERE city IN ('a', \"it's\")", "42703", "single quotes: 'it''s'")]
    [InlineData("INSERT INTO users VALUES (2, \"bob\")", "42703", "single quotes: 'bob'")]
    [InlineData("SELECT id FROM orders WHERE 'Oslo' = \"City\"", "42703", "perhaps you meant city")]
    [InlineData("SET LOCAL search_path = pg_catalog; SELECT * FROM users", "42P01", "perhaps you meant topics.users")]
    public async Task An_error_says_what_to_change(string statement, string state, string advice)
    {
        await using var connection = await catalog.Server.Source.OpenConnectionAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        await using var command = new Npgsql.NpgsqlCommand(statement, connection);
        var error = await Assert.ThrowsAsync<Npgsql.PostgresException>(() => command.ExecuteNonQueryAsync());
        Assert.Equal(state, error.SqlState);
        Assert.Contains(advice, error.MessageText, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Psql_lists_and_describes_streams_tables_and_topics()
    {
        var output = await PostgresInTest.PsqlAsync(catalog.Server.Port, """
            \d
            \d users
            \dv topics.users
            \d topics.users
            """);
        Assert.Equal(
            """
            List of relations
            Schema|Name|Type|Owner
            public|orders|view|milena
            public|users|table|milena
            (2 rows)
            Table "public.users"
            Column|Type|Collation|Nullable|Default
            id|integer||not null|
            name|text|||
            nickName|text|||
            Indexes:
                "users_pkey" PRIMARY KEY, btree (id)
            List of relations
            Schema|Name|Type|Owner
            topics|users|view|milena
            (1 row)
            View "topics.users"
            Column|Type|Collation|Nullable|Default
            name|text|||
            nickName|text|||
            _key|bytea|||
            _value|text|||
            _headers|json||not null|
            _partition|integer||not null|
            _offset|bigint||not null|
            _timestamp|timestamp with time zone||not null|
            """,
            output);
    }

    [Theory]
    [InlineData("Tables", "table_name", "users")]
    [InlineData("Views", "table_name", "orders")]
    [InlineData("Columns", "column_name", "nickName")]
    [InlineData("Schemata", "schema_name", "topics")]
    [InlineData("Databases", "encoding", "UTF8")]
    [InlineData("Users", "user_name", "alice")]
    [InlineData("Indexes", "index_name", "users_pkey")]
    [InlineData("IndexColumns", "column_name", "id")]
    [InlineData("PrimaryKey", "constraint_name", "users_pkey")]
    [InlineData("ConstraintColumns", "column_name", "id")]
    public async Task Npgsql_reads_the_schema(string collection, string column, string value)
    {
        await using var connection = await catalog.Server.Source.OpenConnectionAsync();
        Assert.Contains(
            value, (await connection.GetSchemaAsync(collection)).Rows.Cast<DataRow>().Select(row => row[column]));
    }

    [SkippableFact]
    public async Task Pgjdbc_reads_its_DatabaseMetaData()
    {
        const string Driver = "/usr/share/java/postgresql.jar";
        Skip.IfNot(TestProfile.IsNightly, "it starts a JVM");
        Skip.IfNot(File.Exists(Driver), "the package libpostgresql-jdbc-java is not installed");
        const string Program = """
            import java.sql.*;
            public class Client {
              static void show(ResultSet rows, String... columns) throws Exception {
                var line = new java.util.StringJoiner(" ", "[", "]");
                while (rows.next()) for (var column : columns) line.add(rows.getString(column));
                System.out.println(line);
              }
              public static void main(String[] port) throws Exception {
                try (var db = DriverManager.getConnection("jdbc:postgresql://127.0.0.1:" + port[0] + "/milena", "alice", "")) {
                  var meta = db.getMetaData();
                  show(meta.getSchemas(), "TABLE_SCHEM");
                  show(meta.getTables(null, "public", "%", new String[] {"TABLE", "VIEW"}), "TABLE_NAME", "TABLE_TYPE");
                  show(meta.getColumns(null, "public", "orders", "%"), "TYPE_NAME");
                  show(meta.getColumns(null, "public", "orders", "amount"), "COLUMN_SIZE", "DECIMAL_DIGITS");
                  show(meta.getPrimaryKeys(null, "public", "users"), "COLUMN_NAME", "KEY_SEQ");
                  show(meta.getBestRowIdentifier(null, "public", "users", 0, true), "COLUMN_NAME");
                  show(meta.getIndexInfo(null, "public", "users", false, true), "INDEX_NAME", "COLUMN_NAME", "ASC_OR_DESC");
                  show(meta.getImportedKeys(null, "public", "users"), "FK_NAME");
                  show(meta.getFunctions(null, "public", "%"), "FUNCTION_NAME");
                  show(meta.getProcedures(null, "public", "%"), "PROCEDURE_NAME");
                  show(meta.getUDTs(null, "public", "%", null), "TYPE_NAME");
                  System.out.println(meta.getTypeInfo().next() + " " + meta.getSQLKeywords().contains("analyse") + " " + db.getSchema());
                }
              }
            }
            """;
        var folder = Directory.CreateTempSubdirectory("milena-pgjdbc-");
        try
        {
            var file = Path.Combine(folder.FullName, "Client.java");
            await File.WriteAllTextAsync(file, Program);
            Assert.Equal(
                """
                [information_schema pg_catalog public topics]
                [users TABLE orders VIEW]
                [int4 text numeric timestamp _text jsonb]
                [9 2]
                [id 1]
                [id]
                [users_pkey id A]
                []
                []
                []
                []
                true true public
                """,
                await PostgresInTest.RunAsync("", ["java", .. QuickJava.Options, "-cp", Driver, file, catalog.Port]));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [SkippableFact]
    public async Task SQLAlchemy_reflects_a_table_and_reads_it()
    {
        Skip.IfNot(TestProfile.IsNightly, "it needs the packages python3-sqlalchemy and python3-psycopg2");
        Skip.IfNot(
            Directory.Exists("/usr/lib/python3/dist-packages/sqlalchemy")
                && Directory.Exists("/usr/lib/python3/dist-packages/psycopg2"),
            "the packages python3-sqlalchemy and python3-psycopg2 are not installed");
        const string Program = """
            import sys, sqlalchemy
            engine = sqlalchemy.create_engine(f"postgresql+psycopg2://alice@127.0.0.1:{sys.argv[1]}/milena")
            found = sqlalchemy.inspect(engine)
            users = sqlalchemy.Table("users", sqlalchemy.MetaData(), autoload_with=engine)
            with engine.connect() as db:
                print(found.get_table_names(), found.get_view_names(), users.primary_key.columns.keys(), db.execute(users.select()).fetchall())
            """;
        Assert.Equal(
            "['users'] ['orders'] ['id'] [(1, 'Ann', 'annie')]",
            await PostgresInTest.RunAsync(Program, "/usr/bin/python3", "-", catalog.Port));
    }
}
