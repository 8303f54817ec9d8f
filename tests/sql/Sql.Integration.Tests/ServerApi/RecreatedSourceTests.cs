using Milena.Client;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>A source, topic or query inherits nothing from an earlier one with the same name.</summary>
[Trait("Set", "Full")]
public sealed class RecreatedSourceTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task A_new_table_has_no_rows_of_the_dropped_one()
    {
        const string create = "CREATE TABLE prices AS SELECT id, MAX(price) AS price FROM bids GROUP BY id;";
        await using var sql = await SqlInTest.StartAsync(broker, "new-table_");
        await sql.RunAsync(
            "CREATE STREAM bids (id INT KEY, price INT) WITH (KAFKA_TOPIC='bids', VALUE_FORMAT='JSON', PARTITIONS=1);"
                + create
                + "INSERT INTO bids VALUES (1, 100);");
        await sql.WhenRowsAsync("SELECT * FROM prices;", "[1,100]");
        await sql.RunAsync("DROP TABLE prices DELETE TOPIC;" + create + "INSERT INTO bids VALUES (2, 200);");
        await sql.WhenRowsAsync("SELECT * FROM prices;", "[2,200]");
    }

    [Theory]
    [InlineData(12, 1)]
    [InlineData(1, 12)]
    public async Task Rows_go_to_the_partitions_that_the_new_topic_has(int before, int after)
    {
        var name = $"shelves_{after}";
        await using var sql = await SqlInTest.StartAsync(broker, $"{name}_");
        string Fill(int partitions) =>
            $"CREATE STREAM {name} (id INT KEY, n INT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS={partitions});"
                + $"INSERT INTO {name} VALUES (2, {partitions});";
        await sql.RunAsync($"{Fill(before)} DROP STREAM {name} DELETE TOPIC;");
        await sql.RunAsync(Fill(after));

        // With 12 partitions, key 2 hashes to the last one. Offset 1 shows that a client with fresh metadata chooses
        // the same partition as the INSERT did.
        await using var client = broker.CreateClient();
        Assert.Equal(1, (await client.SendAsync(name, 2, "{}")).Offset);
    }

    [Fact]
    public async Task A_statement_in_a_new_command_topic_gets_its_own_result()
    {
        const string Topic = "_confluent-ksql-new-commands__command_topic";
        await using var sql = await SqlInTest.StartAsync(broker, "new-commands_");
        await sql.RunAsync("CREATE TYPE one AS INT;");
        await broker.Client.Admin.DeleteTopicAsync(Topic);
        await broker.Client.Admin.CreateTopicAsync(Topic, partitions: 1);

        var response = await sql.RunAsync("CREATE TYPE two AS INT;");

        Assert.Contains("TWO", (string?)response[0]!["commandId"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_pull_query_reads_partitions_added_after_the_table_was_created()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "grown_");
        await sql.RunAsync(
            "CREATE STREAM sales (id INT KEY, price INT) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON', PARTITIONS=1);");
        await sql.RunAsync(
            "CREATE TABLE grown WITH (KAFKA_TOPIC='grown') AS SELECT id, MAX(price) AS price FROM sales GROUP BY id;");
        Assert.Empty(await sql.QueryAsync("SELECT * FROM grown;"));
        await broker.Client.Admin.CreatePartitionsAsync("grown", 2);
        await using (var client = broker.CreateClient())
        {
            await client.SendAsync("grown", 1, """{"PRICE":100}""", partition: 1);
        }

        await sql.WhenRowsAsync("SELECT * FROM grown;", "[1,100]");
    }

    [Fact]
    public async Task A_query_reads_a_recreated_topic_from_the_beginning()
    {
        await using (var sql = await SqlInTest.StartAsync(broker, "new-topic_"))
        {
            await sql.RunAsync(
                "CREATE STREAM events (id INT KEY, n INT) WITH (KAFKA_TOPIC='events', VALUE_FORMAT='JSON', PARTITIONS=1);");
            await sql.RunAsync(
                "INSERT INTO events VALUES (1, 1); INSERT INTO events VALUES (2, 1); CREATE STREAM copies AS SELECT * FROM events; INSERT INTO events VALUES (3, 1);");
            await sql.WhenRowsAsync("SELECT id FROM copies;", "[3]");
        }

        await broker.Client.Admin.DeleteTopicAsync("events");
        await broker.Client.Admin.CreateTopicAsync("events", partitions: 1);
        await using (var client = broker.CreateClient())
        {
            for (var id = 4; id < 8; id++)
            {
                await client.SendAsync("events", id, """{"N":1}""");
            }
        }

        await using (var sql = await SqlInTest.StartAsync(broker, "new-topic_"))
        {
            await sql.WhenRowsAsync("SELECT id FROM copies;", "[3]", "[4]", "[5]", "[6]", "[7]");
        }
    }

    [Fact]
    public async Task A_query_that_reuses_a_terminated_id_does_not_inherit_its_offsets()
    {
        const string insert = "INSERT INTO chosen WITH (QUERY_ID='choice') SELECT * FROM offers;";
        await using var sql = await SqlInTest.StartAsync(broker, "names_");
        foreach (var name in new[] { "offers", "chosen" })
        {
            await sql.RunAsync(
                $"CREATE STREAM {name} (id INT KEY, n INT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS=1);");
        }

        await sql.RunAsync(insert + "INSERT INTO offers VALUES (1, 1);");
        await sql.WhenRowsAsync("SELECT id FROM chosen;", "[1]");
        await sql.RunAsync(
            "TERMINATE choice; INSERT INTO offers VALUES (2, 1);" + insert + "INSERT INTO offers VALUES (3, 1);");
        await sql.WhenRowsAsync("SELECT id FROM chosen;", "[1]", "[3]");
    }
}
