using Milena.Client;
using Milena.Http;
using Milena.Security;
using Milena.Sql.Integration.Tests.ServerApi.Views;
using Milena.Sql.Server.Postgres;
using Milena.Sql.Server.Running;
using Milena.Support;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres;

/// <summary>PostgreSQL's CREATE TABLE … AS in transactions, and with the statements that follow it.</summary>
[Trait("Set", "Full")]
public sealed class TableAsTests(BrokerFixture broker) : IClassFixture<BrokerFixture>, IAsyncLifetime
{
    private const string Remedy = "SET milena.dialect = ksql";

    private readonly List<string> _notices = [];
    private readonly string _prefix = $"t{Guid.NewGuid():N}_";
    private SqlInTest _sql = null!;
    private NpgsqlConnection _connection = null!;

    public async Task InitializeAsync()
    {
        var settings = new Dictionary<string, string>(SqlInTest.Defaults.Settings)
        {
            ["ksql.output.topic.name.prefix"] = _prefix,
        };
        var options = SqlInTest.Defaults with { Settings = settings };
        _sql = await SqlInTest.StartAsync(broker, _prefix, options);
        _connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={_sql.ListenForPostgres()};Username=alice;Pooling=false;Timeout=180;"
                + "Command Timeout=180;GSS Encryption Mode=Disable");
        await _connection.OpenAsync();
        _connection.Notice += (_, notice) => _notices.Add(notice.Notice.MessageText);
        await RunAsync($"""
            CREATE STREAM gifts (k STRING, n INT) WITH (KAFKA_TOPIC='{_prefix}in', VALUE_FORMAT='JSON', PARTITIONS=1)
            INSERT INTO gifts VALUES ('a', 1), ('a', 2), ('', 4), (NULL, 8)
            """);
    }

    public async Task DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _sql.DisposeAsync();
    }

    [Fact]
    public async Task A_transaction_swaps_a_table_as_dbt_does()
    {
        await RunAsync("""
            CREATE SCHEMA s
            CREATE VIEW s.named AS SELECT * FROM gifts WHERE k = 'a'
            SET search_path = s, public
            CREATE TABLE x AS SELECT k, count(*) AS n FROM named GROUP BY k
            CREATE VIEW reader AS SELECT * FROM x
            BEGIN
            CREATE TABLE undone AS SELECT * FROM x
            ROLLBACK
            BEGIN
            /* a model */ CREATE TABLE "db"."s"."x__tmp" AS (SELECT n FROM "db"."s"."named")
            ALTER TABLE "db"."s"."x" RENAME TO "x__backup"
            ALTER TABLE "db"."s"."x__tmp" RENAME TO "x"
            """);
        Assert.Equal("1 2", await RunAsync("TABLE x"));
        Assert.Equal(["[\"a\",2]"], await _sql.QueryAsync("SELECT * FROM `S.X`;"));

        await RunAsync("COMMIT\nDROP TABLE IF EXISTS \"db\".\"s\".\"x__backup\" CASCADE");

        Assert.Equal("1 2", await RunAsync("TABLE s.x"));
        Assert.Equal("named x", await RunAsync("SELECT relname FROM pg_class WHERE relnamespace = 's'::regnamespace"));
        await RunAsync("DROP TABLE x");
        Assert.Contains($"The topic {_prefix}S.X__TMP of S.X is deleted with it.", _notices);
        await RunAsync("DROP SCHEMA s CASCADE");
        Assert.Contains("CASCADE also drops [S.NAMED].", _notices);
    }

    [Fact]
    public async Task A_table_keeps_the_topic_and_keys_that_ksqlDB_gives_it()
    {
        await RunAsync("CREATE TABLE x AS SELECT k, sum(n) AS n FROM gifts GROUP BY k");

        Assert.Equal("NULL|8 a|3 |4", await RunAsync("TABLE x"));
        Assert.Equal("4", await RunAsync("SELECT n FROM x WHERE k = ''"));
        await using var consumer = _sql.Client.CreateConsumer<byte[], byte[]>([$"{_prefix}X"], group: null);
        var keys = await consumer.Select(record => Convert.ToHexString(record.Key!)).Distinct().Take(3)
            .ToListAsync(Wait.Token());
        Assert.Equal(["", "61", "FF"], keys.Order(StringComparer.Ordinal));

        await RunAsync("""
            CREATE TABLE copy AS SELECT * FROM x EMIT CHANGES
            INSERT INTO gifts VALUES (NULL, 16)
            REFRESH MATERIALIZED VIEW x
            INSERT INTO gifts VALUES ('b', 32)
            """);
        var copied = await _sql.WhenHasRowAsync("SELECT * FROM copy;", "[\"b\",32]");
        Assert.Equal(["[\"\",4]", "[\"a\",3]", "[\"b\",32]"], copied.Order(StringComparer.Ordinal));
        await AssertNamesRemedyAsync("CREATE OR REPLACE TABLE x AS SELECT k, sum(n) AS n FROM gifts GROUP BY k");
    }

    [Fact]
    public async Task A_table_is_replaced_with_its_readers_and_then_terminated_and_dropped()
    {
        await RunAsync("""
            CREATE TABLE x AS SELECT k, count(*) AS n FROM gifts GROUP BY k
            CREATE TABLE total AS SELECT sum(n) FROM x
            CREATE OR REPLACE TABLE x AS SELECT k, count(*) AS n FROM gifts WHERE n > 1 GROUP BY k
            """);

        Assert.Equal("NULL|1 a|1 |1", await RunAsync("TABLE x"));
        Assert.Equal("3", await RunAsync("TABLE total"));
        Assert.Contains($"The rows of X move to the topic {_prefix}X__2.", _notices);
        var engine = (await _sql.NodeAsync()).Engine;
        Assert.Equal("KAFKA", engine.Find("X").KeyFormat);
        await AssertNamesRemedyAsync("INSERT INTO x VALUES ('c', 1)");
        await AssertNamesRemedyAsync(
            "CREATE OR REPLACE TABLE x AS SELECT k, count(*) AS n FROM gifts GROUP BY k EMIT CHANGES");
        await AssertNamesRemedyAsync("CREATE STREAM y AS SELECT g.n FROM gifts g JOIN total t ON g.n = t.sum");
        await RunAsync($"""
            DROP TABLE total
            TERMINATE {engine.FindView("X").Id}
            DROP TABLE x DELETE TOPIC
            """);
        Assert.DoesNotContain(await _sql.Client.Admin.ListTopicsAsync(), topic => topic.Name == $"{_prefix}X__2");
    }

    [Fact]
    public async Task A_topic_that_cannot_be_deleted_does_not_keep_its_table()
    {
        await RunAsync($"""
            CREATE TABLE x AS SELECT n FROM gifts
            CREATE SOURCE STREAM reader (n INT) WITH (KAFKA_TOPIC='{_prefix}X', VALUE_FORMAT='JSON')
            DROP TABLE x
            CREATE TABLE y AS SELECT n FROM gifts
            """);
        var node = await _sql.NodeAsync();
        var bob = new UserPermissions(new HttpCaller(Principal.User("bob"), "127.0.0.1", new AllButDelete()));
        await using var session =
            new ClientSession(node, bob, 0, "bob", new Dictionary<string, string>(), node.Options.Memory);
        var output = new Output(Stream.Null, default) { OnReport = (_, message) => _notices.Add(message) };

        await new ViewCommands(session).SubmitAsync(
            ((ViewCommand)StatementReader.Read("DROP TABLE y")).Statement, output, default);

        Assert.Equal(["GIFTS", "READER"], node.Engine.Catalog.Sources.Keys.Order(StringComparer.Ordinal));
        Assert.Contains($"The topic {_prefix}X of X stays.", _notices);
        Assert.Contains($"The topic {_prefix}Y of Y stays.", _notices);
    }

    /// <summary>Runs one statement from each line.</summary>
    /// <returns>The sorted rows of the last one.</returns>
    private async Task<string> RunAsync(string script)
    {
        List<string> result = [];
        foreach (var statement in script.Split('\n'))
        {
            result = await MaterializedViewTests.RunAsync(_connection, statement);
        }

        return string.Join(' ', result.Skip(1));
    }

    private async Task AssertNamesRemedyAsync(string statement)
    {
        var error = await Assert.ThrowsAsync<PostgresException>(() => RunAsync(statement));
        Assert.True(error.MessageText.Contains(Remedy, StringComparison.Ordinal), error.MessageText);
    }

    private sealed class AllButDelete : IAuthorizer
    {
        public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
            operation != Operation.Delete;

        public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) => false;
    }
}
