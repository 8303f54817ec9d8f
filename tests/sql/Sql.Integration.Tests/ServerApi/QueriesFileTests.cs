using Milena.Client;
using Milena.Model;
using Milena.Schemas;
using Milena.Sql.Server;

namespace Milena.Sql.Integration.Tests.ServerApi;

[Trait("Set", "Full")]
public sealed class QueriesFileTests(BrokerFixture broker) : IClassFixture<BrokerFixture>, IDisposable
{
    private const string Statements = """
        -- Settings and variables are for the statements behind them.
        SET 'auto.offset.reset' = 'earliest';
        DEFINE colour = 'RED';
        CREATE STREAM parts (colour STRING) WITH (KAFKA_TOPIC='file_parts', VALUE_FORMAT='JSON', PARTITIONS=2);
        CREATE TABLE counts WITH (KAFKA_TOPIC='file_counts') AS SELECT colour, COUNT(*) AS n FROM parts WHERE colour = '${colour}' GROUP BY colour;
        """;

    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public async Task Queries_run_on_all_nodes_that_have_the_file_and_go_on_after_a_restart()
    {
        await File.WriteAllTextAsync(_file, Statements);
        await using (var one = await StartAsync())
        await using (var other = await StartAsync())
        {
            await one.RunAsync("INSERT INTO parts VALUES ('RED'); INSERT INTO parts VALUES ('BLUE');");
            await other.WhenRowsAsync("SELECT * FROM counts;", """["RED",1]""");
            Assert.Contains(
                "takes no others",
                (string?)(await one.AssertRejectedAsync("DROP TABLE counts;", 40001))["message"],
                StringComparison.Ordinal);
            Assert.Equal(200, (await one.GetAsync("/healthcheck")).Status);
            await one.WhenCommittedAsync();
        }

        // The server's default for new queries must not change the tasks of a query that has state.
        var settings = new Dictionary<string, string>(SqlInTest.Defaults.Settings)
        {
            ["ksql.query.single.task"] = "true",
        };
        var options = SqlInTest.Defaults with { QueriesFile = _file, Settings = settings };
        await using var next = await SqlInTest.StartAsync(broker, "file_", options);
        await next.RunAsync("INSERT INTO parts VALUES ('RED');");
        await next.WhenRowsAsync("SELECT * FROM counts;", """["RED",2]""");
    }

    [Fact]
    public async Task A_query_stops_after_a_restore_until_its_fork_is_accepted()
    {
        await File.WriteAllTextAsync(_file, Statements.Replace("file_", "restored_", StringComparison.Ordinal));
        var history = new Dictionary<string, string>
        {
            ["milena.log.id"] = Uuid.ToText(Guid.NewGuid()),
            ["milena.forks"] = "2000000000:0,0",
        };
        await broker.Client.Admin.CreateTopicAsync("restored_counts", 2, null, history);
        var options = SqlInTest.Defaults with { QueriesFile = _file };
        await using (var stopped = await SqlInTest.StartAsync(broker, "restored_", options))
        {
            var node = await stopped.NodeAsync();
            var failures = await stopped.WhenAsync(() => Task.FromResult(node.Failures), found => found.Count > 0);
            Assert.Contains(
                "accepted.fork=2000000000.", failures.Values.Single().ErrorMessage, StringComparison.Ordinal);
        }

        var read = SqlOptions.Of(new Dictionary<string, string> { ["ksql.queries.file.accepted.fork"] = "2000000000" });
        await using var sql =
            await SqlInTest.StartAsync(broker, "restored_", options with { AcceptedForkId = read.AcceptedForkId });
        await sql.RunAsync("INSERT INTO parts VALUES ('RED');");
        await sql.WhenRowsAsync("SELECT * FROM counts;", """["RED",1]""");
    }

    [Fact]
    public async Task A_query_stops_when_its_topic_is_created_again()
    {
        await File.WriteAllTextAsync(_file, Statements.Replace("file_", "recreated_", StringComparison.Ordinal));
        var options = SqlInTest.Defaults with { QueriesFile = _file };
        await using var sql = await SqlInTest.StartAsync(broker, "recreated_", options);
        await sql.RunAsync("INSERT INTO parts VALUES ('RED');");
        await sql.WhenRowsAsync("SELECT * FROM counts;", """["RED",1]""");
        await sql.WhenCommittedAsync();

        await broker.Client.Admin.DeleteTopicAsync("recreated_counts");
        await broker.Client.Admin.EnsureTopicsAsync([new NewTopic("recreated_counts", 2)]);

        var node = await sql.NodeAsync();
        await sql.WhenAsync(
            () => Task.FromResult(string.Concat(node.Failures.Values.Select(failure => failure.ErrorMessage))),
            errors => errors.Contains("recreated_counts was created again", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("replaced_", false)]
    [InlineData("refilled_", true)]
    public async Task A_query_stops_if_its_topic_was_created_again_while_the_server_was_down(
        string service, bool hasNewRow)
    {
        await File.WriteAllTextAsync(_file, Statements.Replace("file_", service, StringComparison.Ordinal));
        var options = SqlInTest.Defaults with { QueriesFile = _file };
        await using (var first = await SqlInTest.StartAsync(broker, service, options))
        {
            await first.RunAsync("INSERT INTO parts VALUES ('RED');");
            await first.WhenRowsAsync("SELECT * FROM counts;", """["RED",1]""");
            await first.WhenCommittedAsync();
        }

        await broker.Client.Admin.DeleteTopicAsync($"{service}counts");
        await broker.Client.Admin.EnsureTopicsAsync([new NewTopic($"{service}counts", 2)]);
        if (hasNewRow)
        {
            await using var writer = broker.CreateClient();
            await writer.SendAsync($"{service}counts", "BLUE", "{}");
        }

        await using var sql = await SqlInTest.StartAsync(broker, service, options);
        var node = await sql.NodeAsync();
        await sql.WhenAsync(
            () => Task.FromResult(string.Concat(node.Failures.Values.Select(failure => failure.ErrorMessage))),
            errors => errors.Contains($"{service}counts was created again", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("copied_", true)]
    [InlineData("emptied_", false)]
    public async Task A_query_continues_on_a_copy_whose_topics_all_have_other_ids(string service, bool hasRows)
    {
        await File.WriteAllTextAsync(_file, Statements.Replace("file_", service, StringComparison.Ordinal));
        var admin = broker.Client.Admin;
        var options = SqlInTest.Defaults with { QueriesFile = _file };
        string[] topics = [$"{service}parts", $"{service}counts"];
        foreach (var topic in topics)
        {
            var history = new Dictionary<string, string> { ["milena.log.id"] = Uuid.ToText(Guid.NewGuid()) };
            await admin.CreateTopicAsync(topic, 2, null, history);
        }

        await using (var first = await SqlInTest.StartAsync(broker, service, options))
        {
            await first.RunAsync("INSERT INTO parts VALUES ('RED');");
            await first.WhenRowsAsync("SELECT * FROM counts;", """["RED",1]""");
            await first.WhenCommittedAsync();
        }

        foreach (var topic in topics)
        {
            await admin.AlterConfigAsync(ConfigResource.Topic(topic), "milena.log.id", Uuid.ToText(Guid.NewGuid()));
        }

        if (!hasRows)
        {
            await admin.DeleteTopicAsync($"{service}counts");
            await admin.EnsureTopicsAsync([new NewTopic($"{service}counts", 2)]);
        }

        await using var sql = await SqlInTest.StartAsync(broker, service, options);
        await sql.RunAsync("INSERT INTO parts VALUES ('RED');");
        await sql.WhenRowsAsync("SELECT * FROM counts;", """["RED",2]""");
    }

    [Fact]
    public async Task An_invalid_statement_is_reported_with_its_file_and_line()
    {
        await File.WriteAllTextAsync(
            _file, "SET 'auto.offset.reset' = 'earliest';\n\n-- Not allowed:\nDROP STREAM parts;");
        await using var sql = await StartAsync();
        var response = await sql.GetAsync("/info");
        Assert.Equal(400, response.Status);
        Assert.Contains(
            $"{Path.GetFileName(_file)}, line 4: a file of statements takes CREATE",
            response.Text,
            StringComparison.Ordinal);
        Assert.Contains(
            "there is no such file",
            Assert.Throws<FormatException>(
                () => SqlOptions.Of(new Dictionary<string, string> { ["ksql.queries.file"] = "/none.sql" })).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_statement_waits_for_a_registry_that_does_not_respond()
    {
        await File.WriteAllTextAsync(
            _file,
            "CREATE STREAM numbers (n INT) WITH (KAFKA_TOPIC='file_numbers', VALUE_FORMAT='AVRO', PARTITIONS=1);");
        var failures = 1;
        await using var sql = await SqlInTest.StartAsync(
            broker, "patient_", SqlInTest.Defaults with { QueriesFile = _file }, onLookUp: () =>
            {
                if (Interlocked.Exchange(ref failures, 0) > 0)
                {
                    throw new RegistryException(50001, "The registry's topic cannot be used");
                }
            });
        await sql.RunAsync("DESCRIBE numbers;");
        Assert.Equal(0, failures);
    }

    private Task<SqlInTest> StartAsync() =>
        SqlInTest.StartAsync(broker, "file_", SqlInTest.Defaults with { QueriesFile = _file });
}
