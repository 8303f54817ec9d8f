using Microsoft.Data.SqlClient;
using Microsoft.Data.Sqlite;
using Milena.Connect.Api;
using Milena.Connect.Api.Databases;
using Milena.Connectors.Jdbc;
using Milena.Support;
using MySqlConnector;
using Npgsql;

namespace Milena.Connectors.Tests.Jdbc;

public class ConnectionUrlTests
{
    [Fact]
    public void MySql_urls_name_server_port_database_and_user()
    {
        var connection = new MySqlConnectionStringBuilder(
            Open("jdbc:mysql://asgard:3307/demo?user=thor&password=h%26mmer&useSSL=false&serverTimezone=UTC", out var database));

        Assert.Equal(
            ("asgard", 3307u, "demo", "thor", "h&mmer", MySqlSslMode.None),
            (connection.Server, connection.Port, connection.Database, connection.UserID, connection.Password,
                connection.SslMode));
        Assert.Equal(["serverTimezone"], database.Ignored);
        Assert.Equal("MySQL at asgard:3307/demo", database.Where);
    }

    [Theory]
    [InlineData("jdbc:mysql://asgard/demo")]
    [InlineData("jdbc:mariadb://asgard/demo")]
    [InlineData("jdbc:mysql:replication://asgard,midgard/demo")]
    public void MySql_listens_on_3306_by_default(string url) =>
        Assert.Equal(3306u, new MySqlConnectionStringBuilder(Open(url, out _)).Port);

    [Fact]
    public void A_server_can_never_ask_for_files_of_this_machine() =>
        Assert.False(
            new MySqlConnectionStringBuilder(Open("Server=asgard;Port=3306;AllowLoadLocalInfile=true", out _))
                .AllowLoadLocalInfile);

    [Theory]
    [InlineData(
        "jdbc:postgresql://asgard:5433/demo?currentSchema=shop&ssl=true",
        "asgard",
        5433,
        "demo",
        "shop",
        SslMode.VerifyFull)]
    [InlineData("jdbc:postgresql://[::1]/demo?sslmode=require", "::1", 5432, "demo", null, SslMode.Require)]
    [InlineData("jdbc:postgresql:demo", "localhost", 5432, "demo", null, SslMode.Prefer)]
    public void PostgreSql_urls_are_understood(
        string url, string host, int port, string name, string? schema, SslMode mode)
    {
        var connection = new NpgsqlConnectionStringBuilder(Open(url, out _));
        Assert.Equal(
            (host, port, name, schema, mode),
            (connection.Host, connection.Port, connection.Database, connection.SearchPath, connection.SslMode));
    }

    [Fact]
    public void SqlServer_urls_have_properties_between_semicolons()
    {
        var connection = new SqlConnectionStringBuilder(
            Open(@"jdbc:sqlserver://asgard\odin:1434;databaseName=demo;user=thor;password={a;b}}c};encrypt=true;trustServerCertificate=true", out _));
        Assert.Equal(
            (@"asgard\odin,1434", "demo", "thor", "a;b}c", true),
            (connection.DataSource, connection.InitialCatalog, connection.UserID, connection.Password,
                connection.TrustServerCertificate));
    }

    [Theory]
    [InlineData("jdbc:sqlserver://asgard;databaseName=demo", false)]
    [InlineData("jdbc:sqlserver://asgard;multiSubnetFailover=true", true)]
    [InlineData("Server=asgard;Initial Catalog=demo;Failover Partner=midgard", false)]
    [InlineData("Server=asgard;Initial Catalog=demo;MultiSubnetFailover=true", true)]
    public void SqlServer_connections_do_not_depend_on_the_defaults_of_the_driver(string url, bool triesAllSubnets)
    {
        var connection = new SqlConnectionStringBuilder(Open(url, out _));

        Assert.Equal(triesAllSubnets, connection.MultiSubnetFailover);
        Assert.Equal(SqlVectorTypeSupport.V1, connection.VectorTypeSupport);
    }

    [Fact]
    public void Sqlite_urls_name_a_file() =>
        Assert.Equal(
            "/data/my shop.db",
            new SqliteConnectionStringBuilder(Open("jdbc:sqlite:/data/my shop.db", out _)).DataSource);

    [Theory]
    [InlineData("Host=asgard;Database=demo", "PostgreSQL at asgard:5432/demo")]
    [InlineData("Host=asgard;Database=demo;Multiplexing=false", "PostgreSQL at asgard:5432/demo")]
    [InlineData("Host=asgard;Database=d;Write Coalescing Buffer Threshold Bytes=9", "PostgreSQL at asgard:5432/d")]
    [InlineData("Host=h;Database=d;Multiplexing=false;WriteCoalescingBufferThresholdBytes=9", "PostgreSQL at h:5432/d")]
    [InlineData("Server=asgard;Port=3306;Database=demo;User ID=thor", "MySQL at asgard:3306/demo")]
    [InlineData("Server=asgard;Initial Catalog=demo;Encrypt=true", "SQL Server at asgard/demo")]
    [InlineData("Data Source=demo.db", "SQLite in demo.db")]
    public void Connection_strings_of_NET_work_too(string text, string where)
    {
        Open(text, out var database);
        Assert.Equal(where, database.Where);
    }

    [Fact]
    public void User_and_password_have_settings_of_their_own()
    {
        var database = Database.From(
            Config(
                ("connection.url", "jdbc:postgresql://asgard/demo?user=loki&password=x"),
                ("connection.user", "thor"),
                ("connection.password", "hammer")));
        var connection = new NpgsqlConnectionStringBuilder(database.ConnectionString);
        Assert.Equal(("thor", "hammer"), (connection.Username, connection.Password));
        Assert.DoesNotContain("hammer", database.Where, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("jdbc:oracle:thin:@asgard:1521:orcl", "milena connect install Milena.Connectors.Oracle")]
    [InlineData("jdbc:db2://asgard:50000/demo", "No driver for 'jdbc:db2:'")]
    [InlineData("jdbc:mysql://asgard:port/demo", "'port' in the connection URL is no port")]
    [InlineData("jdbc:mysql:asgard", "jdbc:mysql://host:port/database")]
    [InlineData("asgard", "is no JDBC URL")]
    [InlineData("Host=asgard;Nonsense=1", "neither a JDBC URL nor a connection string for PostgreSQL")]
    public void What_is_wrong_with_a_url_is_said(string url, string expected) =>
        Assert.Contains(
            expected, Assert.Throws<ConfigException>(() => Open(url, out _)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("decimal(10,2) unsigned", "decimal unsigned", 10, 2)]
    [InlineData("timestamp(3) without time zone", "timestamp without time zone", 3, null)]
    [InlineData("enum('a','b(2)')", "enum", null, null)]
    [InlineData("BIGINT", "bigint", null, null)]
    public void Types_have_a_name_and_numbers(string text, string name, int? first, int? second) =>
        Assert.Equal(new TypeName(name, first, second), TypeName.Parse(text));

    [Theory]
    [InlineData("a`b", "`a``b`")]
    [InlineData("Großes Lager", "`Großes Lager`")]
    public void Quotes_within_names_are_doubled(string name, string expected)
    {
        Assert.Equal(expected, new MySqlDialect().Quote(name));
        Assert.Equal(expected, new MySqlDialect { QuotesNames = false }.Quote(name));
    }

    [Fact]
    public void Names_are_split_at_dots_outside_of_quotes()
    {
        Assert.Equal(
            new TableName(null, "Shop", "Orders.2024"), new PostgreSqlDialect().ParseName("\"Shop\".\"Orders.2024\""));
        Assert.Equal(new TableName("demo", null, "sales"), new MySqlDialect().ParseName("demo.sales"));
    }

    [Theory]
    [InlineData("jdbc:mysql://127.0.0.1:PORT/demo")]
    [InlineData("jdbc:postgresql://127.0.0.1:PORT/demo")]
    [InlineData("jdbc:sqlite:/no/such/folder/demo.db")]
    public async Task A_database_that_does_not_respond_may_do_so_later(string url)
    {
        Open(url.Replace(
            "PORT", FreePorts.One().ToString(System.Globalization.CultureInfo.InvariantCulture)), out var database);
        var error = await Record.ExceptionAsync(() => database.OpenAsync(default));
        Assert.True(database.Dialect.IsTransient(error), error.ToString());
    }

    [Fact]
    public async Task SqlServers_driver_says_what_it_needs()
    {
        Assert.True(
            AppContext.TryGetSwitch("System.Globalization.Invariant", out var isInvariant) && isInvariant,
            "The tests run in the mode of the program.");
        Open("jdbc:sqlserver://127.0.0.1:1;databaseName=demo", out var database);
        Assert.Contains(
            "libicu",
            (await Assert.ThrowsAsync<ConnectException>(() => database.OpenAsync(default))).Message,
            StringComparison.Ordinal);
    }

    private static string Open(string url, out Database database)
    {
        database = Database.From(Config(("connection.url", url)));
        return database.ConnectionString;
    }

    private static ConfigValues Config(params (string Name, string Value)[] settings) =>
        new JdbcSourceConnector().Config.Parse(
            settings.ToDictionary(setting => setting.Name, setting => (string?)setting.Value));
}
