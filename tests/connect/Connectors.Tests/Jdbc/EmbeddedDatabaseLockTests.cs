using DuckDB.NET.Data;
using Milena.Connectors.Jdbc;

namespace Milena.Connectors.Tests.Jdbc;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class EmbeddedDatabaseLockTests(DatabaseServers servers)
{
    [Fact]
    public async Task Another_driver_version_waits_until_the_file_is_closed()
    {
        var settings = new Dictionary<string, string?> { ["connection.url"] = servers.Create("duckdb").Url };
        var database = Database.From(SourceConfig.Definition().Parse(settings), TestDatabase.Installed);
        await using var upgraded = new UpgradedConnection();
        await using (await database.OpenAsync(default))
        await using (await database.OpenAsync(default))
        {
            var error = await Assert.ThrowsAsync<IOException>(
                () => EmbeddedDatabaseLock.OpenConnectionAsync(database, upgraded, default));
            Assert.True(database.Dialect.IsTransient(error));
        }

        await EmbeddedDatabaseLock.OpenConnectionAsync(database, upgraded, default);

        await Assert.ThrowsAsync<IOException>(() => database.OpenAsync(default));
    }

    /// <summary>Each version of a package is loaded separately, and so has its own connection type.</summary>
    private sealed class UpgradedConnection : DuckDBConnection;
}
