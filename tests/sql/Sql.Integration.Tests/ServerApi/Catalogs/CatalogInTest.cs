using System.Globalization;
using Milena.Sql.Integration.Tests.ServerApi.Postgres;

namespace Milena.Sql.Integration.Tests.ServerApi.Catalogs;

/// <summary>
/// A server whose schema <c>public</c> has only the stream <c>orders</c> and the table <c>users</c>. Tests may add
/// topics.
/// </summary>
public sealed class CatalogInTest : IAsyncLifetime
{
    public const string Collection = "The catalogue";

    public PostgresInTest Server { get; } = new();

    public string Port => Server.Port.ToString(CultureInfo.InvariantCulture);

    public async Task InitializeAsync()
    {
        await Server.InitializeAsync();
        await Server.Sql.RunAsync("""
            ALTER STREAM orders ADD COLUMN tags ARRAY<STRING>, ADD COLUMN address STRUCT<street STRING>;
            CREATE TABLE users (id INT PRIMARY KEY, name STRING, `nickName` STRING) WITH (KAFKA_TOPIC='users', VALUE_FORMAT='JSON', PARTITIONS=1);
            INSERT INTO users VALUES (1, 'Ann', 'annie');
            """);
    }

    /// <returns>The rows as psql shows them without alignment.</returns>
    public async Task<List<string>> QueryAsync(string query)
    {
        await using var command = Server.Source.CreateCommand(query);
        command.AllResultTypesAreUnknown = true;
        await using var reader = await command.ExecuteReaderAsync();
        var rows = new List<string>();
        while (await reader.ReadAsync())
        {
            rows.Add(string.Join('|', Enumerable.Range(0, reader.FieldCount).Select(reader.GetValue)));
        }

        return rows;
    }

    public Task DisposeAsync() => Server.DisposeAsync();
}

[CollectionDefinition(CatalogInTest.Collection)]
public sealed class CatalogClients : ICollectionFixture<CatalogInTest>, ICollectionFixture<RealPostgres>;
