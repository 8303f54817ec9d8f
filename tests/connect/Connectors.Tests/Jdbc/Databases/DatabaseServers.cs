using Milena.Support;

namespace Milena.Connectors.Tests.Jdbc;

[CollectionDefinition(Name)]
public sealed class DatabaseServers : ICollectionFixture<DatabaseServers>, IDisposable
{
    public const string Name = "databases";

    private const string OracleTables = "SELECT TABLE_NAME FROM USER_TABLES";

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-databases-").FullName;
    private readonly Lazy<MySqlServer> _mariaDb = new(() => new MySqlServer("mariadb"));
    private readonly Lazy<MySqlServer> _mySql = new(() => new MySqlServer("mysql"));
    private readonly Lazy<PostgreSqlServer> _postgreSql =
        new(() => new PostgreSqlServer(
            ServerProcess.FindInstalled("postgresql") is { } installed ? Path.Combine(installed, "bin") : null));
    private readonly Lazy<FirebirdServer> _firebird = new(() => new FirebirdServer());
    private TestDatabase? _oracle;
    private int _count;

    internal FirebirdServer Firebird => _firebird.Value;

    /// <summary>Creates an empty database of the given kind, starting its server on first use.</summary>
    public TestDatabase Create(string kind)
    {
        var name = $"demo{Interlocked.Increment(ref _count)}";
        switch (kind)
        {
            case "mariadb":
                RequirePackage(File.Exists("/usr/sbin/mariadbd"), "mariadb-server");
                return _mariaDb.Value.Create(name);
            case "mysql":
                return _mySql.Value.Create(name);
            case "postgresql":
                return new TestDatabase(
                    kind, $"jdbc:postgresql://{CreateInPostgreSql(name)}&connectTimeout={Wait.Timeout.TotalSeconds}");
            case "bare":
                return new TestDatabase(
                    kind, $"jdbc:bare://{CreateInPostgreSql(name)}&Timeout={Wait.Timeout.TotalSeconds}");
            case "duckdb":
                var file = new TestDatabase(kind, $"jdbc:duckdb:{Path.Combine(_folder, name)}.duckdb");
                file.Run("CREATE SEQUENCE numbers");
                return file;
            case "firebird":
                Skip.IfNot(TestProfile.IsNightly, "it starts one more server; PROFILE=nightly has it");
                RequirePackage(File.Exists(FirebirdServer.Program), "firebird3.0-server");
                return Firebird.Create(name);
            case "oracle":
                return ResetOracleSchema();
            default:
                return new TestDatabase(kind, $"jdbc:sqlite:{Path.Combine(_folder, name)}.db");
        }
    }

    /// <inheritdoc cref="PostgreSqlServer.Stop"/>
    public void StopPostgreSql(string mode = "immediate") => _postgreSql.Value.Stop(mode);

    public void ResumePostgreSql() => _postgreSql.Value.Start();

    public void Dispose()
    {
        foreach (var server in new[] { _mariaDb, _mySql }.Where(server => server.IsValueCreated))
        {
            server.Value.Dispose();
        }

        if (_postgreSql.IsValueCreated)
        {
            _postgreSql.Value.Dispose();
        }

        if (_firebird.IsValueCreated)
        {
            Firebird.Dispose();
        }

        if (_oracle is not null)
        {
            DropTables(_oracle);
        }

        Directory.Delete(_folder, recursive: true);
    }

    private static void DropTables(TestDatabase oracle) =>
        oracle.Run([.. oracle.Query(OracleTables).Select(table => $"DROP TABLE \"{table}\" PURGE")]);

    /// <returns>The new database's URL without its scheme.</returns>
    private string CreateInPostgreSql(string name)
    {
        RequirePackage(PostgreSqlServer.IsInstalled, "postgresql");
        var server = $"127.0.0.1:{_postgreSql.Value.Port}";
        new TestDatabase(
            "postgresql",
            $"jdbc:postgresql://{server}/postgres?user=postgres&connectTimeout={Wait.Timeout.TotalSeconds}")
            .Run($"CREATE DATABASE {name}");
        return $"{server}/{name}?user=postgres";
    }

    /// <summary>
    /// Drops all tables in the Oracle schema that the tests share. The schema must be empty on first use, so that only
    /// tables created by the tests are ever dropped.
    /// </summary>
    private TestDatabase ResetOracleSchema()
    {
        var url = Environment.GetEnvironmentVariable("MILENA_ORACLE_URL");
        Skip.If(string.IsNullOrEmpty(url), "MILENA_ORACLE_URL names no server");
        if (_oracle is null)
        {
            var oracle = new TestDatabase("oracle", url);
            Assert.True(oracle.Query(OracleTables).Count == 0, "The schema of MILENA_ORACLE_URL must have no tables.");
            _oracle = oracle;
        }

        DropTables(_oracle);
        return _oracle;
    }

    private static void RequirePackage(bool isInstalled, string package)
    {
        Assert.True(
            isInstalled || Environment.GetEnvironmentVariable("CI") is null, $"The package {package} is missing.");
        Skip.IfNot(isInstalled, $"the package {package} is missing");
    }
}
