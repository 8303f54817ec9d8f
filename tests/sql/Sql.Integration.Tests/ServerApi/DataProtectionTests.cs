using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;
using Milena.Streams;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Statements and cluster failures must not lose data.</summary>
public sealed class DataProtectionTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public void A_registry_outage_fails_the_query_instead_of_skipping_the_record()
    {
        var options = QueryOptions.Of(new SqlSettings(), NullLoggerFactory.Instance);
        ErrorResponse ResponseTo(Exception error) =>
            options.OnUnreadable(
                new FailedRecord(
                    new ConsumedRecord<byte[], byte[]>(
                        "widgets", 0, 0, DateTimeOffset.UnixEpoch, null, [0, 0, 0, 0, 1], []),
                    error));

        Assert.Equal(
            ErrorResponse.Fail, ResponseTo(new RegistryException(50001, "The registry's topic cannot be used")));
        Assert.Equal(ErrorResponse.Fail, ResponseTo(new RegistryException(50002, "The operation timed out")));
        // These errors are permanent, so the record is skipped.
        Assert.Equal(ErrorResponse.Continue, ResponseTo(new RegistryException(40403, "Schema 1 not found")));
        Assert.Equal(ErrorResponse.Continue, ResponseTo(new FormatException("no JSON")));
    }

    [Fact]
    public void Query_settings_are_capped_and_checked_against_the_deny_list()
    {
        Assert.Equal(
            100,
            QueryOptions.Of(
                new SqlSettings(KeyValuePair.Create("num.stream.threads", "1000000")),
                NullLoggerFactory.Instance).Threads);
        var server = new SqlSettings(
            KeyValuePair.Create(
                "ksql.properties.overrides.denylist", "ksql.service.id,ksql.streams.num.stream.threads"));
        QueryOptions.CheckDenyList(new Dictionary<string, string> { ["auto.offset.reset"] = "earliest" }, server);
        Assert.Throws<SqlException>(
            () => QueryOptions.CheckDenyList(new Dictionary<string, string> { ["num.stream.threads"] = "2" }, server));
    }

    [Fact]
    public async Task A_topic_cannot_be_deleted_while_another_stream_uses_it()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "shared_");
        await sql.RunAsync("""
            CREATE STREAM a (n INT) WITH (KAFKA_TOPIC='shared_topic', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM b (n INT) WITH (KAFKA_TOPIC='shared_topic', VALUE_FORMAT='JSON');
            INSERT INTO b VALUES (1);
            """);
        var error = await sql.AssertRejectedAsync("DROP STREAM a DELETE TOPIC;", 40001);
        Assert.Contains(
            "shared_topic cannot be deleted while it also holds B",
            (string?)error["message"],
            StringComparison.Ordinal);
        Assert.Equal(["[1]"], await sql.QueryAsync("SELECT * FROM b;"));
        await sql.RunAsync("DROP STREAM a; DROP STREAM b DELETE TOPIC;");
    }

    /// <remarks>The join's state was written before the source had the column.</remarks>
    [Fact]
    public async Task Replacing_a_join_after_adding_a_column_is_rejected_and_the_join_keeps_running()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "evolved_");
        await sql.RunAsync("""
            CREATE TABLE people (id INT PRIMARY KEY, name STRING) WITH (KAFKA_TOPIC='evolved_people', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM orders (id INT KEY, item STRING) WITH (KAFKA_TOPIC='evolved_orders', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM returns (id INT KEY, reason STRING) WITH (KAFKA_TOPIC='evolved_orders', VALUE_FORMAT='JSON');
            INSERT INTO people VALUES (1, 'Ann');
            CREATE STREAM named WITH (KAFKA_TOPIC='evolved_named') AS SELECT orders.id AS id, item, name FROM orders JOIN people ON orders.id = people.id;
            ALTER TABLE people ADD COLUMN town STRING;
            """);
        await sql.AssertRejectedAsync(
            "CREATE OR REPLACE STREAM named WITH (KAFKA_TOPIC='evolved_named') AS SELECT orders.id AS id, item, name, town FROM orders JOIN people ON orders.id = people.id;",
            40001);
        // Both streams share a topic, so the join would read both sides with the columns of just one stream.
        await sql.AssertRejectedAsync(
            "CREATE STREAM both AS SELECT orders.id AS id, item, reason FROM orders JOIN returns WITHIN 1 HOUR ON orders.id = returns.id;",
            40001);
        await sql.RunAsync("INSERT INTO orders VALUES (1, 'tea');");
        await sql.WhenRowsAsync("SELECT item, name FROM named;", """["tea","Ann"]""");
    }

    /// <remarks>ksqlDB stores a topic's replication factor in the statement. One broker cannot provide 3.</remarks>
    [Fact]
    public async Task The_server_starts_even_if_a_topic_from_a_ksqlDB_statement_cannot_be_created()
    {
        const string Statement = "CREATE STREAM WIDE (ID INTEGER KEY) WITH (KAFKA_TOPIC='wide', VALUE_FORMAT='JSON', PARTITIONS=1, REPLICAS=3);";
        await broker.Client.SendAsync(
            "_confluent-ksql-wide__command_topic", "key", new JsonObject { ["statement"] = Statement }.ToJsonString());
        await using var sql = await SqlInTest.StartAsync(broker, "wide_");
        await sql.RunAsync("SHOW STREAMS;");
    }
}
