using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres.Writes;

/// <summary>Tests that a commit writes all rows or none, or says that it cannot know.</summary>
[Trait("Set", "Full")]
[Collection(WritesInTest.Collection)]
public sealed class AtomicCommitTests(WritesInTest servers)
{
    private const string Columns = "id INT PRIMARY KEY, note STRING";

    [Fact]
    public async Task A_rejected_record_or_a_later_error_leaves_no_row_in_any_topic()
    {
        await servers.Client.Admin.CreateTopicAsync(
            "narrow", partitions: 3, configs: new Dictionary<string, string> { ["max.message.bytes"] = "1000" });
        await servers.CreateAsync("narrow", Columns);
        await servers.CreateAsync("wide", "id INT KEY", "STREAM");
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await session.AssertAsync(
            "54000", "INSERT INTO wide SELECT generate_series(1, 9); INSERT INTO narrow VALUES (1, repeat('x', 2000))");
        await session.AssertAsync("22012", "INSERT INTO wide VALUES (1); SELECT id / 0 FROM wide");
        await session.AssertAsync("3", "INSERT INTO wide VALUES (10), (11); INSERT INTO narrow VALUES (2, 'x')");
        await session.AssertAsync("[10 11 2]", "SELECT id FROM wide UNION ALL SELECT id FROM narrow");
    }

    [Fact]
    public async Task A_commit_without_a_response_has_an_unknown_outcome_and_one_row_needs_no_transaction()
    {
        await servers.CreateAsync("unknown", Columns);
        await using var session = await TestSession.OpenAsync(servers.SecondPort);
        servers.BeforeResponse = request => request is EndTxnRequest
            ? Task.FromException(new ClientException(ErrorCode.UnknownServerError, "The response is lost."))
            : Task.CompletedTask;
        var outcomes = await session.RunAsync("INSERT INTO unknown VALUES (1)")
            + await session.RunAsync("INSERT INTO unknown VALUES (2), (3)");
        servers.BeforeResponse = null;
        Assert.Equal("140003", outcomes);
    }

    [Fact]
    public async Task A_server_that_was_killed_during_a_commit_aborts_it_when_it_starts_again()
    {
        var options = SqlInTest.Defaults with { NodeName = "node7" };
        var written = new TaskCompletionSource();
        var killed = new TaskCompletionSource();
        var transport = new WatchedTransport
        {
            Responded = async (_, request) =>
            {
                if (request is ProduceRequest { TransactionalId: not null })
                {
                    written.TrySetResult();
                    await killed.Task;
                }
            },
        };
        await using (var dying = await SqlInTest.StartAsync(servers.Broker, "killed", options, transport))
        {
            await dying.RunAsync(
                $"CREATE TABLE killed ({Columns}) WITH (KAFKA_TOPIC='killed', VALUE_FORMAT='JSON', PARTITIONS=3);");
            await using var victim = await TestSession.OpenAsync(dying.ListenForPostgres());
            var commit = victim.RunAsync("INSERT INTO killed SELECT generate_series(1, 9)");
            await written.Task.InTime();
            var kill = dying.AbortAsync();
            killed.SetResult();
            await kill;
            Assert.NotEqual("9", await commit);
        }

        var open = Assert.Single(
            await servers.Client.Admin.ListTransactionsAsync(["Ongoing"]),
            transaction => transaction.TransactionalId.Contains("killedcommit_node7_", StringComparison.Ordinal));
        await using var restarted = await SqlInTest.StartAsync(servers.Broker, "killed", options);

        // Fencing leaves the state Empty, and a timeout would leave CompleteAbort.
        await Wait.WhenAsync(
            servers.Broker.NextChange,
            () => servers.Client.Admin.DescribeTransactionsAsync([open.TransactionalId]),
            found => found[open.TransactionalId].State == "Empty");
        await using var session = await TestSession.OpenAsync(restarted.ListenForPostgres());
        await session.AssertAsync("1", "INSERT INTO killed VALUES (1, 'later') ON CONFLICT DO NOTHING");
        await session.AssertAsync("[1|later]", "TABLE killed");
    }

    [Fact]
    public async Task Without_transactional_ids_inserts_go_on_with_a_warning_and_changes_are_refused()
    {
        var denial = new AclRule(
            AclResourceType.TransactionalId, "_confluent-ksql-denied", "User:ANONYMOUS", AclOperation.All)
        {
            Permission = AclPermission.Deny,
            Pattern = AclPattern.Prefixed,
        };
        (await servers.Client.Admin.CreateAclsAsync([denial])).ThrowIfFailed();
        await using var sql = await SqlInTest.StartAsync(servers.Broker, "denied", transport: new WatchedTransport());
        await sql.RunAsync(
            $"CREATE TABLE denied ({Columns}) WITH (KAFKA_TOPIC='denied', VALUE_FORMAT='JSON', PARTITIONS=1);");
        await using var session = await TestSession.OpenAsync(sql.ListenForPostgres());
        await session.AssertAsync("2", "INSERT INTO denied VALUES (1), (2)");
        Assert.Contains("_confluent-ksql-deniedcommit_", Assert.Single(session.Warnings), StringComparison.Ordinal);
        await session.AssertAsync("42501", "DELETE FROM denied WHERE id = 1");
        await session.AssertAsync(
            "2", "BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO denied SELECT id + 2 FROM denied; COMMIT");
        await session.AssertAsync("[1 2 3 4]", "SELECT id FROM denied");

        await servers.Client.Admin.AlterConfigAsync(ConfigResource.Topic("denied"), "max.message.bytes", "1000");
        await session.AssertAsync("40003", "INSERT INTO denied VALUES (5, 'x'), (6, repeat('x', 2000))");
        Assert.Contains("some of its rows may be stored", session.LastError, StringComparison.Ordinal);
        await session.AssertAsync("54000", "INSERT INTO denied VALUES (7, repeat('x', 2000))");
    }

    [Fact]
    public async Task An_inserted_row_and_the_tombstones_of_its_rivals_are_one_commit()
    {
        await servers.CreateAsync("rivals", "id STRING PRIMARY KEY, n INT");
        var other = (Murmur2Hash.PartitionOf("a"u8, 3) + 1) % 3;
        await servers.SendAsync("rivals", "a", """{"n":1}""", other);
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await session.AssertAsync("1", "INSERT INTO rivals VALUES ('a', 2)");

        var records = await servers.ReadAsync("rivals");
        Assert.Equal(other, Assert.Single(records, record => record.Value is null).Partition);
        await session.AssertAsync("[a|2]", "TABLE rivals");

        // Besides the three records, each of the two partitions has a marker.
        var ends = await servers.Client.Admin.ListOffsetsAsync("rivals", OffsetSpec.Latest);
        Assert.Equal(5, ends.Values.Sum(end => end.Offset));
    }

    [Fact]
    public async Task An_insert_replaces_a_rival_that_is_older_than_its_topic_accepts()
    {
        await servers.CreateAsync("aged", "id STRING PRIMARY KEY, n INT");
        var other = (Murmur2Hash.PartitionOf("a"u8, 3) + 1) % 3;
        var yesterday = DateTimeOffset.UtcNow.AddDays(-1);
        await SendOldRowAsync();
        await servers.Client.Admin.AlterConfigsAsync(
            ConfigResource.Topic("aged"), [ConfigChange.Set("message.timestamp.before.max.ms", "3600000")]);

        // Nothing announces when a log has taken its new settings.
        await Wait.UntilAsync(async () => await Record.ExceptionAsync(SendOldRowAsync) is ClientException);
        await using var session = await TestSession.OpenAsync(servers.FirstPort);

        await session.AssertAsync("2", "INSERT INTO aged VALUES ('a', 2), ('b', 3)");

        await session.AssertAsync("[a|2 b|3]", "TABLE aged");
        Assert.Equal(other, Assert.Single(await servers.ReadAsync("aged"), record => record.Value is null).Partition);

        async Task SendOldRowAsync() =>
            await servers.Client.SendAsync("aged", "a", """{"n":1}""", partition: other, timestamp: yesterday);
    }

    [Fact]
    public async Task Definitions_that_fail_after_the_rows_are_committed_ask_for_no_retry()
    {
        await servers.CreateAsync("half", Columns);
        await using var session = await TestSession.OpenAsync(servers.SecondPort);
        await using var faster = await TestSession.OpenAsync(servers.FirstPort);
        await session.AssertAsync("2", "BEGIN; CREATE TABLE contested (n int); INSERT INTO half VALUES (1), (2)");
        servers.BeforeResponse = request => request is EndTxnRequest
            ? faster.RunAsync("CREATE TABLE contested (word text)")
            : Task.CompletedTask;
        var outcome = await session.RunAsync("COMMIT");
        servers.BeforeResponse = null;

        Assert.Equal("40003", outcome);
        Assert.Contains("are committed, but the definitions", session.LastError, StringComparison.Ordinal);
        await session.AssertAsync("[1 2]", "SELECT id FROM half");
    }

    [Fact]
    public async Task Rows_behind_an_open_transaction_of_another_producer_come_with_a_warning()
    {
        await servers.CreateAsync(
            "held", "id STRING PRIMARY KEY, n INT", properties: "VALUE_FORMAT='JSON', PARTITIONS=1");
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await session.AssertAsync("1", "INSERT INTO held VALUES ('a', 1)");
        await using var producer = servers.Client.CreateProducer(
            new ProducerOptions { TransactionalId = "slow", TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var open = await producer.BeginTransactionAsync();
        await producer.SendAsync("held", "a"u8.ToArray(), """{"n":2}"""u8.ToArray());

        await session.AssertAsync("1", "INSERT INTO held VALUES ('b', 1)");
        await session.AssertAsync("[a|1]", "BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE held; COMMIT");
        Assert.Equal(2, session.Warnings.Count);
        await session.AssertAsync("40001", "UPDATE held SET n = n + 10 WHERE id = 'a'");
        await open.AbortAsync();
    }
}
