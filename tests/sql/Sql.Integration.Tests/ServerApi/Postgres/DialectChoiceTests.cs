using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Integration.Tests.ServerApi.Views;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Postgres;
using Milena.Sql.Server.Postgres.Dialects;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres;

/// <summary>Which dialect a continuous query gets on PostgreSQL's port, and what its user is told.</summary>
[Trait("Set", "Full")]
[Collection(PostgresInTest.Collection)]
public sealed class DialectChoiceTests(PostgresInTest server) : IAsyncLifetime
{
    private const string Sums = "SELECT giver, sum(cents) AS total FROM choice_gifts GROUP BY giver";

    private readonly List<string> _notices = [];
    private NpgsqlConnection _connection = null!;

    public async Task InitializeAsync()
    {
        _connection = await server.Source.OpenConnectionAsync();
        _connection.Notice += (_, notice) => _notices.Add(notice.Notice.MessageText);
        if ((await server.Sql.NodeAsync()).Engine.Catalog.Sources.ContainsKey("CHOICE_GIFTS"))
        {
            return;
        }

        await server.CreateStreamAsync("choice_gifts", "giver STRING, cents INT");
        await server.Sql.RunAsync("""
            CREATE TABLE choice_givers (giver STRING PRIMARY KEY, city STRING)
              WITH (KAFKA_TOPIC='choice_givers', VALUE_FORMAT='AVRO', PARTITIONS=1);
            INSERT INTO choice_givers VALUES ('a', 'Oslo');
            CREATE STREAM choice_keyed (id INT KEY, n INT)
              WITH (KAFKA_TOPIC='choice_keyed', FORMAT='AVRO', PARTITIONS=1);
            """);
        await RunAsync("INSERT INTO choice_gifts VALUES ('a', 2000000000), ('a', 2000000000), ('b', NULL), (NULL, 5)");
    }

    public async Task DisposeAsync() => await _connection.DisposeAsync();

    [Fact]
    public async Task A_table_has_the_rows_of_its_query_and_serves_a_lookup()
    {
        await RunAsync($"CREATE TABLE choice_sums AS {Sums}");
        Assert.Contains(_notices, notice => notice.StartsWith("The table is not a copy", StringComparison.Ordinal));
        Assert.Contains(_notices, notice => notice.Contains("PostgreSQL's dialect", StringComparison.Ordinal));
        Assert.Equal(
            ["giver text|total bigint", "NULL|5", "a|4000000000", "b|NULL"], await RunAsync("TABLE choice_sums"));

        // A lookup sees the table as of the record's time, so the record must be later than all gifts.
        await server.CreateStreamAsync("choice_visits", "giver STRING");
        await RunAsync("INSERT INTO choice_visits (giver, rowtime) VALUES ('a', now() + interval '1 minute')");
        await RunAsync("SET auto.offset.reset = 'earliest'");
        var lookup = await RunAsync(
            "SELECT v.giver, total FROM choice_visits v JOIN choice_sums s ON v.giver = s.giver EMIT CHANGES LIMIT 1");
        Assert.Equal("a|4000000000", lookup[1]);
        Assert.Contains("looks up a table", _notices[^1], StringComparison.Ordinal);

        await RunAsync("DROP TABLE choice_sums");
        Assert.DoesNotContain(await server.Sql.Client.Admin.ListTopicsAsync(), topic => topic.Name == "CHOICE_SUMS");
    }

    [Fact]
    public async Task A_copy_of_a_stream_ignores_an_old_topic_and_its_text_keeps_the_dialect()
    {
        const string Query = """SELECT cents, giver FROM "public"."choice_gifts" """;
        await server.Sql.RunAsync(
            "CREATE STREAM choice_copy (n INT) WITH (KAFKA_TOPIC='CHOICE_COPY', VALUE_FORMAT='JSON', PARTITIONS=1);"
                + "INSERT INTO choice_copy VALUES (1); DROP STREAM choice_copy;");
        await RunAsync("SET TIME ZONE 'Europe/Oslo'");

        await RunAsync($"""CREATE TABLE "public"."choice_copy" AS ({Query})""");

        Assert.Equal(await RunAsync(Query), await RunAsync("TABLE choice_copy"));
        var engine = (await server.Sql.NodeAsync()).Engine;
        var stored = Assert.IsType<CreateView>(Assert.Single(engine.Parse(engine.Find("CHOICE_COPY").Text)));
        Assert.Equal(["postgres", "Europe/Oslo"], stored.Properties.Values);
        Assert.Contains("The rows of CHOICE_COPY are in the topic CHOICE_COPY__2, and not in CHOICE_COPY.", _notices);
        await RunAsync("DROP TABLE choice_copy");
    }

    [Theory]
    [InlineData($"CREATE TABLE x AS {Sums}", "PostgreSQL's dialect", "KAFKA JSON")]
    [InlineData("CREATE TABLE x AS SELECT * FROM choice_givers", "PostgreSQL's dialect", "KAFKA AVRO")]
    [InlineData("CREATE TABLE x AS SELECT count(*), giver FROM choice_gifts GROUP BY giver", "stays", "JSON JSON")]
    [InlineData("CREATE OR REPLACE TABLE x AS SELECT count(*) FILTER (WHERE true) FROM orders", "stays", "JSON JSON")]
    [InlineData("CREATE TABLE x AS SELECT id, count(*) FROM choice_keyed GROUP BY id", "not as AVRO", null)]
    [InlineData("CREATE TABLE x AS SELECT giver, 1.5 AS f FROM choice_givers", "Only the VALUE_FORMAT JSON", null)]
    [InlineData("CREATE TABLE x AS SELECT giver, ucase(city) FROM choice_givers", "no function ucase", null)]
    [InlineData("CREATE TABLE x AS SELECT giver, city + '!' FROM choice_givers", "operator does not exist", null)]
    [InlineData("CREATE TABLE x AS SELECT giver, `CITY` FROM choice_givers", "ksqlDB's syntax", null)]
    [InlineData($"CREATE TABLE x AS {Sums} EMIT CHANGES", "ksqlDB's syntax", null)]
    [InlineData($"CREATE TABLE x WITH (VALUE_FORMAT='AVRO') AS {Sums}", "ksqlDB's options", null)]
    [InlineData($"CREATE OR REPLACE TABLE x AS {Sums}", "OR REPLACE", null)]
    [InlineData("CREATE STREAM x AS SELECT * FROM choice_gifts", "CREATE STREAM", null)]
    [InlineData("CREATE STREAM x AS SELECT cents::text FROM choice_gifts", "runs as a view", "JSON JSON")]
    [InlineData("INSERT INTO choice_gifts SELECT * FROM choice_gifts EMIT CHANGES", "INSERT with EMIT", null)]
    public async Task A_definition_keeps_the_dialect_of_ksqlDB_only_if_it_needs_it(
        string statement, string notice, string? postgresFormats)
    {
        await using var session = await OpenSessionAsync("auto");

        var choice = new DefinitionDialect(session).Choose(statement);

        Assert.Contains(notice, choice.Notice, StringComparison.Ordinal);
        var options = choice.Statement is CreateView table ? new ViewProperties(table).Common : null;
        var formats = options is null ? null : $"{options.KeyFormat ?? "JSON"} {options.ValueFormat ?? "JSON"}";
        Assert.Equal(postgresFormats, formats);
    }

    [Theory]
    [InlineData(Sums, "giver text|total bigint", "PostgreSQL's dialect")]
    [InlineData("SELECT * FROM \"choice_gifts\"", "giver text|cents integer", "PostgreSQL's dialect")]
    [InlineData("SELECT sum(cents) AS total FROM choice_gifts", "total integer", "rowdiff")]
    [InlineData("SELECT rowtime FROM choice_gifts", "rowtime bigint", "no system column rowtime")]
    [InlineData("SELECT cents::text FROM choice_gifts", "cents text", "runs as a view")]
    [InlineData("SELECT `GIVER` FROM choice_gifts", "giver text", "ksqlDB's syntax")]
    public async Task A_push_query_keeps_the_dialect_of_ksqlDB_only_if_it_needs_it(
        string query, string columns, string notice)
    {
        Assert.Equal([columns], await RunAsync($"{query} EMIT CHANGES LIMIT 0"));
        Assert.Contains(notice, Assert.Single(_notices), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_push_query_finds_plain_views_and_the_relations_of_its_search_path()
    {
        await RunAsync("""
            CREATE SCHEMA choice;
            CREATE TABLE choice.choice_gifts (cents int PRIMARY KEY, giver text);
            INSERT INTO choice.choice_gifts VALUES (7, 'z');
            CREATE VIEW choice_view AS SELECT cents, upper(giver) AS giver FROM choice.choice_gifts;
            SET milena.dialect = ksql
            """);

        Assert.Equal("7|Z", (await RunAsync("SELECT * FROM choice_view EMIT CHANGES LIMIT 1"))[1]);
        Assert.Equal("7|z", (await RunAsync("SELECT * FROM choice.choice_gifts EMIT CHANGES LIMIT 1"))[1]);
        await RunAsync("SET search_path = choice, public");
        Assert.Equal("7|z", (await RunAsync("SELECT * FROM choice_gifts EMIT CHANGES LIMIT 1"))[1]);
        await RunAsync("DROP SCHEMA choice CASCADE");
    }

    [Fact]
    public async Task A_session_chooses_its_dialect()
    {
        await RunAsync("SET milena.dialect = ksql");
        Assert.Equal(["giver text|total integer"], await RunAsync($"{Sums} EMIT CHANGES LIMIT 0"));
        await using var session = await OpenSessionAsync("ksql");
        Assert.IsType<CreateAs>(
            new DefinitionDialect(session).Choose($"CREATE TABLE x AS {Sums}").Statement);

        await RunAsync("SET milena.dialect = 'Postgres'");
        Assert.Equal(
            ["sum bigint|rowdiff bigint"], await RunAsync("SELECT sum(cents) FROM choice_gifts EMIT CHANGES LIMIT 0"));
        Assert.Equal("0A000", await GetErrorStateAsync("CREATE STREAM x AS SELECT * FROM choice_gifts"));
        Assert.Equal("22023", await GetErrorStateAsync("SET milena.dialect = mysql"));
        Assert.Empty(_notices);
    }

    [Theory]
    [InlineData("CREATE TABLE x AS SELECT nothing FROM choice_gifts", "42703")]
    [InlineData("CREATE TABLE public.x AS SELECT * FROM choice_gifts WHERE", "42601")]
    public async Task A_statement_that_no_dialect_takes_has_the_error_of_PostgreSQL(string statement, string state) =>
        Assert.Equal(state, await GetErrorStateAsync(statement));

    private async Task<ClientSession> OpenSessionAsync(string dialect)
    {
        var node = await server.Sql.NodeAsync();
        var settings = new Dictionary<string, string> { ["milena.dialect"] = dialect };
        return new(node, new(null), 0, "alice", settings, node.Options.Memory);
    }

    private Task<List<string>> RunAsync(string statement) => MaterializedViewTests.RunAsync(_connection, statement);

    private async Task<string> GetErrorStateAsync(string statement) =>
        (await Assert.ThrowsAsync<PostgresException>(() => RunAsync(statement))).SqlState;
}
