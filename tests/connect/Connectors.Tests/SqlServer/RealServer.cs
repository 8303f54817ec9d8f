using Microsoft.Data.SqlClient;
using Milena.Connectors.Jdbc;
using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests.SqlServer;

/// <summary>A new database on the SQL Server that <c>with-a-real-server.sh</c> was given. Disposing drops it.</summary>
internal sealed class RealServer : IDisposable
{
    private static readonly string? Url = Environment.GetEnvironmentVariable("MILENA_SQLSERVER_URL");

    public RealServer()
    {
        Skip.IfNot(IsGiven, "MILENA_SQLSERVER_URL names no server; see with-a-real-server.sh");
        new TestDatabase("sqlserver", Url!).Run($"CREATE DATABASE {Name}");
        Database = new TestDatabase("sqlserver", $"{Url!.TrimEnd(';')};databaseName={Name}");
    }

    public static bool IsGiven => Url is { Length: > 0 };

    public string Name { get; } = $"milena_test_{Guid.NewGuid():N}";

    public TestDatabase Database { get; }

    /// <summary>Returns the settings that point the CDC source at this database.</summary>
    public (string Name, string Value)[] Settings()
    {
        var config = new JdbcSourceConnector().Config.Parse(
            new Dictionary<string, string?> { ["connection.url"] = Database.Url });
        var connection = new SqlConnectionStringBuilder(Connectors.Jdbc.Database.From(config).ConnectionString);
        var address = connection.DataSource.Split(',');
        return
        [
            ("database.hostname", address[0]),
            ("database.port", address.ElementAtOrDefault(1) ?? "1433"),
            ("database.user", connection.UserID),
            ("database.password", connection.Password),
            ("database.names", Name),
            ("driver.encrypt", $"{connection.Encrypt}".ToLowerInvariant()),
            ("driver.trustServerCertificate", connection.TrustServerCertificate ? "true" : "false"),
        ];
    }

    public void Dispose() =>
        new TestDatabase("sqlserver", Url!)
            .Run($"ALTER DATABASE {Name} SET SINGLE_USER WITH ROLLBACK IMMEDIATE", $"DROP DATABASE {Name}");
}
