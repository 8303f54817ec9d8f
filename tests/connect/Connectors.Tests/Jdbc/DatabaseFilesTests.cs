using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;
using Milena.Connect.Api;
using Milena.Connect.Api.Databases;
using Milena.Connectors.DuckDb;
using Milena.Connectors.Firebird;
using Milena.Connectors.Jdbc;
using Milena.Connectors.Oracle;

namespace Milena.Connectors.Tests.Jdbc;

public sealed class DatabaseFilesTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-database-files-");
    private readonly JdbcSourceConnector _connector = new()
    {
        Databases =
        [
            new DuckDbDatabaseDialect(),
            new FirebirdDatabaseDialect(),
            new OracleDatabaseDialect(),
            new OdbcDialect(),
        ],
    };

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("jdbc:sqlite:a?mode=ro", "a")]
    [InlineData("Filename=a", "a")]
    [InlineData("jdbc:sqlite::memory:", "")]
    [InlineData("jdbc:sqlite:file:a", "*")]
    [InlineData("jdbc:duckdb:a?threads=1&duckdb.read_only=true&temp_directory=b", "a b")]
    [InlineData("jdbc:duckdb:a?enable_external_access=true", "* a")]
    [InlineData("jdbc:duckdb:a?lock_configuration=false", "* a")]
    [InlineData("jdbc:postgresql://db/shop", "")]
    [InlineData("jdbc:postgresql://db/shop?sslrootcert=a&sslcert=b&sslkey=c", "a b c")]
    [InlineData("Host=db;Passfile=a", "a")]
    [InlineData(
        "Server=db;Port=1;CACertificateFile=a;Ssl-Cert=b;SslKey=c;CertificateFile=d;ServerRSAPublicKeyFile=e",
        "a b c d e")]
    [InlineData("Server=db;Encrypt=strict;ServerCertificate=a", "a")]
    [InlineData("jdbc:oracle:thin:@db:1521/shop?tns_admin=a&wallet_location=b", "a b")]
    [InlineData("jdbc:firebirdsql://db/shop", "")]
    [InlineData("Database=a;ServerType=1", "*", "firebird")]
    [InlineData("Driver=Acme;SslKey=a;Pwd=b", "a", "odbc")]
    [InlineData("Driver=Acme;SslKey=a;Pwd={b;c}", "*", "odbc")]
    public void The_files_in_a_url_are_found(string url, string files, string? dialect = null)
    {
        // "*" represents a null path, which means that the connection could access any file.
        var found = _connector.FindFiles(ConfigOf(url, dialect)).Select(file => Path.GetFileName(file.Path) ?? "*");
        Assert.Equal(files, string.Join(' ', found.Order(StringComparer.Ordinal)));
    }

    [Theory]
    [InlineData("sqlite", "ATTACH '#/a' AS other; CREATE TABLE other.t (a INT)")]
    [InlineData("sqlite", "VACUUM INTO '#/a'")]
    [InlineData("duckdb", "ATTACH '#/a' AS other")]
    [InlineData("duckdb", "COPY (SELECT 1) TO '#/a'")]
    [InlineData("duckdb", "EXPORT DATABASE '#/a'")]
    [InlineData("duckdb", "SET log_query_path = '#/a'")]
    [InlineData("duckdb", "PRAGMA enable_profiling = 'json'; PRAGMA profiling_output = '#/a.json'")]
    public async Task SQL_cannot_write_files_other_than_the_database(string scheme, string sql)
    {
        var other = _folder.CreateSubdirectory("other");
        var database = Database.From(
            ConfigOf($"jdbc:{scheme}:{Path.Combine(_folder.FullName, "shop")}"), _connector.Databases);
        await using var connection = await database.OpenAsync(CancellationToken.None);
        await using var command = connection.CreateCommand();
        command.CommandText = $"{sql.Replace("#", other.FullName, StringComparison.Ordinal)}; SELECT 1";
        var error = await Record.ExceptionAsync(command.ExecuteNonQueryAsync);
        Assert.Empty(other.GetFileSystemInfos());
        Assert.IsAssignableFrom<DbException>(error);
    }

    [Theory]
    [InlineData("query", "SELECT 1")]
    [InlineData("query.masked", "SELECT 1")]
    [InlineData("query.suffix", "LIMIT 1")]
    [InlineData("quote.sql.identifiers", "never")]
    public void Custom_SQL_for_DuckDB_is_reported_as_able_to_access_any_file(string name, string value)
    {
        var config = _connector.Config.Parse(
            new Dictionary<string, string?> { [Database.Url] = "jdbc:duckdb:a", [name] = value });
        Assert.Contains(new ConfigFile(name, Path: null), _connector.FindFiles(config));
    }

    [Theory]
    [InlineData("sqlite", "; ATTACH '#/a' AS other", true)]
    [InlineData("sqlite", ";\nvacuum into '#/a'", true)]
    [InlineData("sqlite", "WHERE 'vacuum' <> '';", false)]
    [InlineData("duckdb", "; SET threads = 1", true)]
    public async Task Configured_SQL_that_can_access_files_is_reported_to_the_worker_but_not_blocked(
        string scheme, string suffix, bool reachesAnyFile)
    {
        var sql = suffix.Replace("#", _folder.FullName, StringComparison.Ordinal);
        var url = $"jdbc:{scheme}:{Path.Combine(_folder.FullName, "shop")}";
        var config = _connector.Config.Parse(
            new Dictionary<string, string?> { [Database.Url] = url, ["query.suffix"] = sql });
        string[] expected = reachesAnyFile ? ["query.suffix", Database.Url] : [];
        Assert.Equal(expected, _connector.FindFiles(config).Where(file => file.Path is null).Select(file => file.Name));

        await using var connection =
            await Database.From(config, _connector.Databases).OpenAsync(CancellationToken.None);
        await using var command = connection.CreateCommand();
        command.CommandText = $"SELECT 1 {sql}";
        Assert.Null(await Record.ExceptionAsync(command.ExecuteNonQueryAsync));
    }

    private ConfigValues ConfigOf(string url, string? dialect = null) =>
        _connector.Config.Parse(
            new Dictionary<string, string?> { [Database.Url] = url, [Database.DialectName] = dialect });

    /// <summary>
    /// A driver that quotes values in braces, which the standard connection string parser does not support.
    /// </summary>
    private sealed class OdbcDialect : DatabaseDialect
    {
        public override string Name => "ODBC";

        public override IReadOnlyList<string> Schemes => ["odbc"];

        public override DbProviderFactory Factory { get; } = new OdbcFactory();
    }

    private sealed class OdbcFactory : DbProviderFactory
    {
        public override DbConnectionStringBuilder CreateConnectionStringBuilder() => new(useOdbcRules: true);

        public override DbConnection CreateConnection() => new UnparsedConnection();
    }

    private sealed class UnparsedConnection : SqliteConnection
    {
        [AllowNull]
        public override string ConnectionString { get; set; } = "";

        public override string DataSource => "";
    }
}
