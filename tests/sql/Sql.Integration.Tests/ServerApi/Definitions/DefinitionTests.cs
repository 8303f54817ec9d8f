using Milena.Client;
using Milena.Http;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Server;
using Milena.Sql.Server.Mirroring;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Integration.Tests.ServerApi.Definitions;

/// <summary>What tables, plain views and schemas do where PostgreSQL has nothing to compare with.</summary>
public sealed class DefinitionTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task What_would_not_be_enforced_is_refused()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "refused_");
        await using var session = await PostgresSession.OpenAsync(sql.ListenForPostgres());
        await session.RunAsync("""
            CREATE TABLE rules (id int PRIMARY KEY, n numeric CHECK (n > 0)) WITH (partitions = 3)
            INSERT INTO rules VALUES (1, 1.5)
            ALTER TABLE rules ADD COLUMN word text DEFAULT 'old'
            CREATE VIEW rules_view AS SELECT * FROM rules
            """);
        string[] columns =
        [
            "a int UNIQUE", "a int, UNIQUE (a)", "a int REFERENCES rules", "a int, FOREIGN KEY (a) REFERENCES rules",
            "a serial", "a int GENERATED ALWAYS AS IDENTITY", "a int GENERATED ALWAYS AS (1) STORED",
            "a float8 PRIMARY KEY", "a int PRIMARY KEY DEFERRABLE", "a int, EXCLUDE (a WITH =)", "\"ID\" int",
        ];
        string[] statements =
        [
            .. columns.Select(list => $"CREATE TABLE refused ({list})"),
            "CREATE UNIQUE INDEX ON rules (n)", "ALTER TABLE rules ADD CHECK (n > 2)", "ALTER TABLE rules DROP n",
            "ALTER TABLE rules ADD u uuid DEFAULT gen_random_uuid()", "INSERT INTO rules_view VALUES (2, 1)",
        ];
        foreach (var statement in statements)
        {
            Assert.Equal((statement, "!0A000"), (statement, await session.TryAsync(statement)));
        }

        string[] evasions =
        [
            "INSERT INTO rules (id, n) VALUES (2, -1);", "ALTER TABLE rules ADD COLUMN more INT;", "DROP TABLE rules;",
            "CREATE STREAM side (n INT) WITH (KAFKA_TOPIC='RULES', VALUE_FORMAT='JSON');",
            "CREATE TABLE side WITH (KAFKA_TOPIC='RULES') AS SELECT * FROM rules;",
        ];
        foreach (var statement in evasions)
        {
            await sql.AssertRejectedAsync(statement, 40001);
        }

        var streamed = await sql.SendAsync(HttpMethod.Post, "/inserts-stream", "{\"target\":\"rules\"}\n{\"id\":2}\n");
        Assert.Contains("takes no INSERT", streamed.Text, StringComparison.Ordinal);
        Assert.Equal(["[1,1.5,\"old\"]"], await sql.QueryAsync("SELECT * FROM rules;"));
        Assert.Equal("1|1.5|old", await session.RunAsync("SELECT * FROM rules_view EMIT CHANGES LIMIT 1"));
        Assert.Equal(3, (await broker.Client.Admin.DescribeTopicsAsync(["RULES"]))["RULES"].Partitions.Count);

        Assert.Equal(200, (await sql.SendAsync(HttpMethod.Post, "/ksql/terminate", "{}")).Status);
        Assert.Empty((await sql.NodeAsync()).Engine.Catalog.RelationNames);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_topic_that_existed_before_its_relation_outlasts_a_rollback_a_replacement_and_drop_table()
    {
        string[] existing = ["adopted_by_rollback", "adopted_by_table", "adopted_by_view"];
        var compacted = new Dictionary<string, string> { ["cleanup.policy"] = "compact" };
        await Task.WhenAll(existing.Select(topic => broker.Client.Admin.CreateTopicAsync(topic, 1, null, compacted)));
        await using var sql = await SqlInTest.StartAsync(broker, "adopted_");
        await using var session = await PostgresSession.OpenAsync(sql.ListenForPostgres());
        const string Query = "SELECT n, count(*) AS times FROM adopter GROUP BY n";

        await session.RunAsync($"""
            CREATE TABLE adopter (n int)
            BEGIN
            CREATE MATERIALIZED VIEW undone WITH (kafka_topic = 'adopted_by_rollback') AS {Query}
            CREATE MATERIALIZED VIEW fresh WITH (kafka_topic = 'adopted_by_none') AS {Query}
            ROLLBACK
            CREATE TABLE dropped WITH (kafka_topic = 'adopted_by_table', dialect = 'postgres') AS {Query}
            DROP TABLE dropped
            CREATE MATERIALIZED VIEW replaced WITH (kafka_topic = 'adopted_by_view') AS {Query}
            CREATE OR REPLACE MATERIALIZED VIEW replaced AS {Query}
            """);

        var topics = (await broker.Client.Admin.ListTopicsAsync()).Select(topic => topic.Name);
        Assert.Equal(existing, topics.Where(name => name.StartsWith("adopted_by_", StringComparison.Ordinal)).Order());

        // The catalog notes a deletion at once, but a replaced view's topic would go only a minute later.
        Assert.DoesNotContain("adopted_by_view", (await sql.NodeAsync()).Engine.Catalog.MovedTopics.ToList());
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task Renamed_relations_survive_a_restart_a_rebuild_and_a_mirror()
    {
        await using (var first = await SqlInTest.StartAsync(broker, "renamed_"))
        {
            await using var writer = await PostgresSession.OpenAsync(first.ListenForPostgres());
            await writer.RunAsync("""
                CREATE SCHEMA old
                CREATE TABLE herd (n int PRIMARY KEY)
                CREATE VIEW herd_view AS SELECT * FROM herd
                CREATE MATERIALIZED VIEW herd_sum AS SELECT sum(n) FROM herd_view
                ALTER TABLE herd SET SCHEMA old
                ALTER VIEW herd_view RENAME TO former_view
                ALTER MATERIALIZED VIEW herd_sum RENAME TO former_sum
                CREATE TABLE herd (n int PRIMARY KEY)
                CREATE MATERIALIZED VIEW herd_sum AS SELECT sum(n) FROM herd
                INSERT INTO old.herd VALUES (1), (2)
                INSERT INTO herd VALUES (100)
                """);
        }

        await using var sql = await SqlInTest.StartAsync(broker, "renamed_");
        await using var session = await PostgresSession.OpenAsync(sql.ListenForPostgres());
        await sql.RunAsync($"RESUME {(await sql.NodeAsync()).Engine.FindView("FORMER_SUM").Id} REBUILD;");
        Assert.Equal("3|100", await session.RunAsync("""
            REFRESH MATERIALIZED VIEW former_sum
            REFRESH MATERIALIZED VIEW herd_sum
            SELECT * FROM former_sum, herd_sum
            """));

        await session.RunAsync("CREATE OR REPLACE VIEW former_view AS SELECT n FROM old.herd WHERE n > 1");
        await using var standby = await SqlInTest.StartAsync(broker, "standby_");
        await using var reader = await PostgresSession.OpenAsync(standby.ListenForPostgres());
        var mirror = new StatementMirror(
            broker.Client,
            broker.Client,
            standby.Schemas,
            new SqlOptions { ServiceId = "standby_" },
            "renamed_",
            (_, _, _, _) => Task.FromResult<(bool, string?)>((true, null)));
        var topics = (await sql.NodeAsync()).Engine.Sources
            .ToDictionary(source => source.Topic, _ => new MirroredSqlTopic(IsWritable: false));
        var notes = await mirror.CopyAsync(topics, default);
        await (await standby.NodeAsync()).CatchUpAsync(default);

        Assert.Equal([false, false], notes.Select(note => note.NeedsUser));
        Assert.Equal("2|2|100", await reader.RunAsync("SELECT * FROM former_view, former_sum, herd"));
    }

    [Theory]
    [Trait("Set", "Full")]
    [InlineData("replace", "CREATE OR REPLACE MATERIALIZED VIEW total AS SELECT sum(n) * 10 AS n, 1 AS x FROM cells")]
    [InlineData("swap", """
        BEGIN
        CREATE MATERIALIZED VIEW total_tmp AS SELECT sum(n) * 10 AS n FROM cells
        ALTER MATERIALIZED VIEW total RENAME TO total_backup
        ALTER MATERIALIZED VIEW total_tmp RENAME TO total
        COMMIT
        DROP MATERIALIZED VIEW IF EXISTS total_backup CASCADE
        """)]
    public async Task Readers_on_another_node_see_the_old_view_and_then_the_new_one(string way, string script)
    {
        await using var sql = await SqlInTest.StartAsync(broker, $"{way}_");
        await using var other = await SqlInTest.StartAsync(broker, $"{way}_");
        await using var session = await PostgresSession.OpenAsync(sql.ListenForPostgres());
        await using var reader = await PostgresSession.OpenAsync(other.ListenForPostgres());
        await session.RunAsync($"""
            CREATE SCHEMA {way}
            SET search_path = {way}
            CREATE TABLE cells (n int PRIMARY KEY) WITH (partitions = 2)
            INSERT INTO cells SELECT generate_series(1, 100)
            CREATE MATERIALIZED VIEW total AS SELECT sum(n) AS n FROM cells
            CREATE VIEW shown AS SELECT * FROM total
            CREATE MATERIALIZED VIEW doubled AS SELECT n * 2 AS n FROM shown
            REFRESH MATERIALIZED VIEW doubled
            """);
        var query = way == "swap"
            ? "SELECT n FROM swap.total"
            : "SELECT total.n, shown.*, doubled.n FROM replace.total, replace.shown, replace.doubled";
        var results = new HashSet<string> { await reader.RunAsync(query) };

        var replacing = session.RunAsync(script);
        while (!replacing.IsCompleted)
        {
            results.Add(await reader.RunAsync(query));
        }

        await replacing;
        await (await other.NodeAsync()).CatchUpAsync(default);
        results.Add(await reader.RunAsync(query));
        Assert.Equal(way == "swap" ? ["5050", "50500"] : ["5050|5050|10100", "50500|50500|101000"], results);
        Assert.Equal(way == "swap" ? 1 : 2, (await sql.NodeAsync()).Engine.Queries.Count);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_node_drops_what_its_earlier_run_has_staged_and_keeps_the_old_view()
    {
        var options = SqlInTest.Defaults with { NodeName = "node1" };
        await using var first = await SqlInTest.StartAsync(broker, "killed_", options);
        await using var session = await PostgresSession.OpenAsync(first.ListenForPostgres());
        await session.RunAsync("""
            CREATE TABLE grains (n int PRIMARY KEY)
            INSERT INTO grains VALUES (7)
            CREATE MATERIALIZED VIEW heap AS SELECT n FROM grains
            REFRESH MATERIALIZED VIEW heap
            BEGIN
            CREATE OR REPLACE MATERIALIZED VIEW heap AS SELECT -n AS n FROM grains
            """);
        Assert.Equal("-7", await session.RunAsync("SELECT * FROM heap"));

        // To a server with the same name, the open transaction is one that a kill has interrupted.
        await using var second = await SqlInTest.StartAsync(broker, "killed_", options);
        await second.WhenAsync(
            () => broker.Client.Admin.ListTopicsAsync(), topics => topics.All(topic => topic.Name != "HEAP__2"));
        await (await first.NodeAsync()).CatchUpAsync(default);

        Assert.Equal("!40001", await session.TryAsync("COMMIT"));
        Assert.Equal(["[7]"], await second.QueryAsync("SELECT * FROM heap;"));
    }

    [Fact]
    public async Task A_copy_does_not_replace_a_table_that_has_got_more_rows()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "copied_");
        var address = sql.ListenForPostgres();
        await using var session = await PostgresSession.OpenAsync(address);
        await using var writer = await PostgresSession.OpenAsync(address);
        const string Migration = """
            BEGIN
            ALTER TABLE loans RENAME TO old_loans
            CREATE TABLE loans (id bigint PRIMARY KEY)
            INSERT INTO loans SELECT * FROM old_loans
            DROP TABLE old_loans
            """;
        await session.RunAsync($"CREATE TABLE loans (id int PRIMARY KEY)\nINSERT INTO loans VALUES (1)\n{Migration}");
        await writer.RunAsync("INSERT INTO loans VALUES (2)");

        Assert.Equal("!40001", await session.TryAsync("COMMIT"));
        Assert.Equal("3", await session.RunAsync($"{Migration}\nCOMMIT\nSELECT sum(id) FROM loans"));
    }

    [Fact]
    public async Task Rows_are_not_committed_to_a_table_that_was_dropped_meanwhile()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "recreated_");
        var address = sql.ListenForPostgres();
        await using var session = await PostgresSession.OpenAsync(address);
        await using var writer = await PostgresSession.OpenAsync(address);
        await session.RunAsync(
            "CREATE TABLE fines (id INT PRIMARY KEY, n INT) "
                + "WITH (KAFKA_TOPIC='FINES', VALUE_FORMAT='JSON', PARTITIONS=1)");
        await writer.RunAsync("BEGIN\nINSERT INTO fines VALUES (1, -5)");
        await session.RunAsync("""
            DROP TABLE fines DELETE TOPIC
            CREATE TABLE fines (id int PRIMARY KEY, n int CHECK (n > 0))
            """);
        Assert.Equal("!40001", await writer.TryAsync("COMMIT"));

        // The topic of a renamed table outlasts its DROP by a minute.
        await writer.RunAsync("ALTER TABLE fines RENAME TO fees\nBEGIN\nINSERT INTO fees VALUES (1, 5)");
        await session.RunAsync("DROP TABLE fees");
        Assert.Equal("!40001", await writer.TryAsync("COMMIT"));
    }

    [Fact]
    public async Task A_reused_name_inherits_neither_the_state_nor_the_dialect_of_a_ksql_query()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "reused_");
        await using var session = await PostgresSession.OpenAsync(sql.ListenForPostgres());
        const string Totals = "TABLE tip_totals AS SELECT g, sum(n) AS n FROM tips GROUP BY g";
        await session.RunAsync("""
            CREATE STREAM tips (g STRING, n INT) WITH (KAFKA_TOPIC='tips1', VALUE_FORMAT='JSON', PARTITIONS=1)
            CREATE STREAM new_tips (g STRING, n INT) WITH (KAFKA_TOPIC='tips2', VALUE_FORMAT='JSON', PARTITIONS=1)
            INSERT INTO new_tips VALUES ('a', 2000000000), ('a', 2000000000)
            """);
        await sql.RunAsync($"CREATE {Totals};");
        await session.RunAsync("ALTER STREAM tips RENAME TO old_tips\nALTER STREAM new_tips RENAME TO tips");

        await sql.AssertRejectedAsync($"CREATE OR REPLACE {Totals};", 40001);
        Assert.Equal("a|4000000000", await session.RunAsync($"""
            ALTER TABLE tip_totals RENAME TO old_totals
            CREATE {Totals}
            SELECT * FROM tip_totals
            """));
    }

    [Fact]
    public async Task A_plain_view_gives_no_rights_and_only_its_owner_changes_it()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "owners_");
        await using var session = await PostgresSession.OpenAsync(sql.ListenForPostgres());
        await session.RunAsync("""
            CREATE TABLE bob_own (n int)
            CREATE TABLE hidden (n int)
            CREATE VIEW open_view AS SELECT * FROM bob_own
            CREATE VIEW closed_view AS SELECT * FROM open_view UNION SELECT * FROM hidden
            """);
        var node = await sql.NodeAsync();
        var catalog = node.Engine.Catalog;
        var bob = new UserPermissions(new HttpCaller(Principal.User("bob"), "127.0.0.1", new OwnTopics()));
        var edits = new EditPermissions(bob);
        var copy = node.Engine.Parse("CREATE MATERIALIZED VIEW bob_copy AS SELECT * FROM closed_view")[0];

        Assert.Equal(["OPEN_VIEW"], bob.FilterVisible(catalog).PlainViews.Keys);
        await Assert.ThrowsAsync<RejectedException>(
            () => node.SubmitAsync(copy, new Dictionary<string, string>(), bob, default));
        Assert.Throws<RejectedException>(() => edits.Check(Removals.Of(["OPEN_VIEW"], catalog), catalog));
        Assert.Throws<RejectedException>(() => edits.Check(Removals.Of(["HIDDEN"], catalog), catalog));
        Assert.Throws<RejectedException>(() => edits.Check([new RenameRelation("HIDDEN", "HIDDEN", "X")], catalog));
        Assert.Throws<RejectedException>(() => edits.Check([new AddSchema("X")], catalog));
        Assert.Equal(3, edits.Check(Removals.Of(["BOB_OWN"], catalog), catalog).Edits.Count);
    }

    private sealed class OwnTopics : IAuthorizer
    {
        public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
            resource.Name.StartsWith("BOB", StringComparison.Ordinal);

        public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) => false;
    }
}
