using Milena.Schemas;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres;

/// <summary>Tests each way of inserting into a stream whose columns were inferred from a registry subject.</summary>
public sealed class SubjectInsertTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task All_insert_paths_write_with_the_schema_of_the_subject()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "subject_");
        var registered = await sql.Schemas.RegisterAsync("orders-value", new SchemaDefinition(SchemaFormat.Avro, """
            {"type": "record", "name": "Order", "namespace": "shop", "fields": [{"name": "order_id", "type": "long"},
              {"name": "colour", "type": {"type": "enum", "name": "Colour", "symbols": ["RED", "BLUE"]}}]}
            """));
        await using var postgres = NpgsqlDataSource.Create(
            $"Host=127.0.0.1;Port={sql.ListenForPostgres()};Username=alice;Timeout=180;Command Timeout=180;GSS Encryption Mode=Disable");
        Task InsertAsync(string row) =>
            postgres.CreateCommand($"INSERT INTO orders VALUES {row}").ExecuteNonQueryAsync();

        await sql.RunAsync("""
            CREATE STREAM orders WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO', PARTITIONS=1);
            CREATE STREAM plain (order_id BIGINT, colour STRING) WITH (KAFKA_TOPIC='plain', VALUE_FORMAT='JSON', PARTITIONS=1);
            INSERT INTO orders SELECT * FROM plain;
            INSERT INTO orders (order_id, colour) VALUES (1, 'RED');
            INSERT INTO plain VALUES (2, 'BLUE');
            """);
        await sql.SendAsync(
            HttpMethod.Post, "/inserts-stream", "{\"target\":\"orders\"}\n{\"order_id\":3,\"colour\":\"RED\"}\n");
        await InsertAsync("(4, 'BLUE')");
        var refused = await Assert.ThrowsAsync<PostgresException>(() => InsertAsync("(5, 'PINK')"));

        Assert.Contains("colour: PINK is no value", refused.MessageText, StringComparison.Ordinal);
        await sql.WhenRowsAsync(
            "SELECT * FROM orders ORDER BY order_id;",
            """[1,"RED"]""",
            """[2,"BLUE"]""",
            """[3,"RED"]""",
            """[4,"BLUE"]""");
        Assert.Equal(registered.Id, (await sql.Schemas.GetVersionAsync("orders-value")).Id);

        // A stream that lists the schema's fields as its columns writes with that schema too.
        var payment = await sql.Schemas.RegisterAsync("payments-value", new SchemaDefinition(SchemaFormat.Avro, """
            {"type": "record", "name": "Payment", "fields": [{"name": "total", "type": "long"}]}
            """));
        await sql.RunAsync("""
            CREATE STREAM payments (total BIGINT) WITH (KAFKA_TOPIC='payments', VALUE_FORMAT='AVRO', PARTITIONS=1);
            INSERT INTO payments VALUES (5);
            """);
        Assert.Equal(payment.Id, (await sql.Schemas.GetVersionAsync("payments-value")).Id);
    }
}
