using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres;

[Trait("Set", "Full")]
public sealed class TrinoTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [SkippableFact]
    public async Task Trino_reads_a_stream_with_its_PostgreSQL_connector_and_the_topic_with_its_Kafka_connector()
    {
        Skip.IfNot(TrinoServer.IsInstalled, ServerProcess.Missing("Trino"));
        await using var sql = await SqlInTest.StartAsync(broker, "trino");
        await sql.RunAsync(
            "CREATE STREAM orders (id INT KEY, city STRING, amount DECIMAL(9, 2), ordered_at TIMESTAMP) "
                + "WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=2);"
                + "INSERT INTO orders VALUES (1, 'Oslo', 10.50, '2026-05-01T12:30:15.250');"
                + "INSERT INTO orders VALUES (2, 'Lima', 7.00, '2026-05-02'); INSERT INTO orders (id, city) VALUES (3, 'Oslo');");
        using var trino = new TrinoServer();
        trino.AddCatalog(
            "postgresql",
            $"connection-url=jdbc:postgresql://127.0.0.1:{sql.ListenForPostgres()}/milena\nconnection-user=trino");
        trino.AddCatalog("kafka", $"kafka.nodes={broker.BootstrapServers}\nkafka.table-names=orders");
        trino.Start();

        Assert.Equal(["""["orders"]"""], await trino.QueryAsync("SHOW TABLES FROM postgresql.public"));
        Assert.Equal(
            [
                """[1,"Oslo","10.50","2026-05-01 12:30:15.250"]""",
                """[2,"Lima","7.00","2026-05-02 00:00:00.000"]""",
                """[3,"Oslo",null,null]""",
            ],
            await trino.QueryAsync("SELECT * FROM postgresql.public.orders ORDER BY id"));
        // Trino pushes conditions and aggregates down to the server.
        Assert.Equal(
            ["""["Lima",1,"7.00"]""", """["Oslo",2,"10.50"]"""],
            await trino.QueryAsync(
                "SELECT city, count(*), sum(amount) FROM postgresql.public.orders WHERE id > 0 GROUP BY city ORDER BY city"));
        Assert.Equal(
            ["""["Lima"]""", """["Oslo"]""", """["Oslo"]"""],
            await trino.QueryAsync(
                "SELECT json_extract_scalar(_message, '$.CITY') FROM kafka.default.orders ORDER BY 1"));
    }
}
