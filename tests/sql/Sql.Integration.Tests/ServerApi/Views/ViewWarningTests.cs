using System.Net.Http.Json;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Http;
using Milena.Model;
using Milena.Security;
using Milena.Sql.Limits;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Running;
using Milena.Sql.Server.Status;
using Milena.Support;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Views;

/// <summary>The reader of a view that is wrong or out of date gets a warning, wherever its tasks run.</summary>
[Trait("Set", "Full")]
public sealed class ViewWarningTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const string Unreadable = """{"n":"many"}""";
    private const string Dropped = "may be wrong: its query has dropped";

    [Fact]
    public async Task Drops_on_any_node_are_warned_of_across_restarts_until_their_keys_are_replaced()
    {
        await using (var one = await SqlInTest.StartAsync(broker, "healed_"))
        await using (var other = await SqlInTest.StartAsync(broker, "healed_"))
        {
            await CreateTotalAsync(one, "TABLE", "healed", isParallel: true);
            await WhenBothHavePartitionsAsync(one);
            await SendAsync("healed", partition: 0, Unreadable);
            await SendAsync("healed", partition: 1, Unreadable);

            Assert.Contains($"{Dropped} 2 records", await RefreshAsync(one, "total"), StringComparison.Ordinal);
            await WhenWarnedAsync(other, "total", $"{Dropped} 2 records");
        }

        await using var restarted = await SqlInTest.StartAsync(broker, "healed_");
        Assert.Contains($"{Dropped} 2 records", await ReadWarningAsync(restarted, "total"), StringComparison.Ordinal);
        await SendAsync("healed", partition: 0, """{"n":1}""");
        Assert.Contains($"{Dropped} 1 record.", await RefreshAsync(restarted, "total"), StringComparison.Ordinal);
        await SendAsync("healed", partition: 1, value: null);
        Assert.Equal("", await RefreshAsync(restarted, "total"));
        Assert.Equal("", await ReadWarningAsync(restarted, "total"));
    }

    [Fact]
    public async Task Any_number_of_keys_heal_after_a_restart_from_any_partition()
    {
        const int Keys = 3 * TaskDrops.MaxCommittedKeys;
        const string Topic = "many";
        var later = DateTimeOffset.UtcNow.AddMinutes(1);
        await using (var sql = await SqlInTest.StartAsync(broker, "many_"))
        {
            await CreateSourceAsync(sql, "TABLE", Topic);
            await SendKeysAsync(2 * Keys, partition: 1, Unreadable, later);
            await SendKeysAsync(Keys, partition: 1, """{"n":1}""", later);
            await sql.RunAsync(
                "CREATE MATERIALIZED VIEW pairs AS SELECT count(*) AS n FROM numbers a JOIN numbers b USING (id);");
            Assert.Contains($"{Dropped} {Keys} records", await RefreshAsync(sql, "pairs"), StringComparison.Ordinal);
        }

        await using var restarted = await SqlInTest.StartAsync(broker, "many_");
        await SendKeysAsync(2 * Keys, partition: 0, """{"n":1}""", later.AddSeconds(-1));
        Assert.Contains($"{Dropped} {Keys} records", await RefreshAsync(restarted, "pairs"), StringComparison.Ordinal);
        await SendKeysAsync(2 * Keys, partition: 0, """{"n":1}""", later.AddSeconds(1));
        Assert.Equal("", await RefreshAsync(restarted, "pairs"));
        Assert.Equal([$"[{2 * Keys}]"], await restarted.QueryAsync("SELECT n FROM pairs;"));

        Task SendKeysAsync(int count, int partition, string value, DateTimeOffset time) => Task.WhenAll(
            Enumerable.Range(0, count).Select(async key =>
                await broker.Client.SendAsync(Topic, $"key{key}", value, partition: partition, timestamp: time)));
    }

    [Fact]
    public async Task Replacing_an_accepted_record_does_not_hide_a_later_drop()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "accepted_");
        var id = await CreateTotalAsync(sql, "TABLE", "accepted");
        await SendAsync("accepted", partition: 0, Unreadable);
        Assert.Contains(Dropped, await RefreshAsync(sql, "total"), StringComparison.Ordinal);
        await sql.RunAsync($"RESUME {id} KEEP STATE;");
        await SendAsync("accepted", partition: 1, Unreadable);
        await RefreshAsync(sql, "total");

        await SendAsync("accepted", partition: 0, """{"n":1}""");

        Assert.Contains($"{Dropped} 1 record.", await RefreshAsync(sql, "total"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Every_interface_warns_of_a_dropped_record_until_a_user_accepts_it()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "faces_");
        var id = await CreateTotalAsync(sql, "STREAM", "faces");
        await using var psql = await PsqlSession.OpenAsync(sql);
        using var client = new SqlClient(sql.Address.AbsoluteUri);
        await using var running = await client.OpenQueryAsync("SELECT * FROM total EMIT CHANGES;");
        var warnings = new Recorded<string>();
        running.Warned += warnings.Add;
        using var ending = new CancellationTokenSource();
        var following = running.ToListAsync(ending.Token).AsTask();

        await SendAsync("faces", partition: 1, Unreadable);
        await RefreshAsync(sql, "total");

        await warnings.FirstAsync(warning => warning.Contains(Dropped, StringComparison.Ordinal));
        await ending.CancelAsync();
        await ((Task)following).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        foreach (var select in new[] { "SELECT * FROM total;", "SELECT * FROM total EMIT CHANGES LIMIT 1;" })
        {
            using var response = await sql.Http.PostAsJsonAsync("/query-stream", new { sql = select });
            Assert.Contains(Dropped, response.Headers.GetValues("Milena-Warning").Single(), StringComparison.Ordinal);
            Assert.Contains(Dropped, await ReadSocketAsync(sql, select, ""), StringComparison.Ordinal);
        }

        Assert.Contains(
            "\"warning\":",
            await ReadSocketAsync(sql, "SELECT * FROM total EMIT CHANGES LIMIT 1;", "&warnings=true"),
            StringComparison.Ordinal);
        foreach (var statement in new[]
        {
            "SELECT * FROM total",
            "REFRESH MATERIALIZED VIEW total",
            "SELECT * FROM total EMIT CHANGES LIMIT 1",
            "BEGIN; DECLARE c CURSOR FOR SELECT * FROM total; FETCH 1 FROM c; COMMIT",
        })
        {
            Assert.Contains(Dropped, await psql.ReadWarningsAsync(statement), StringComparison.Ordinal);
        }

        Assert.Equal(
            "total running 0 1 topic faces, partition 1, offset 0, field N: its value cannot be read as INTEGER.",
            await psql.ReadTextAsync(
                "SELECT concat_ws(' ', name, state, lag, dropped_records, last_drop) FROM milena_queries"));
        Assert.Equal("total", await psql.ReadTextAsync("SHOW QUERIES"));
        await AssertCauseIsHiddenAsync(sql);

        await sql.RunAsync($"RESUME {id} KEEP STATE;");
        Assert.Equal("", await RefreshAsync(sql, "total"));
    }

    [Fact]
    public async Task A_view_warns_exactly_while_its_query_would_fail()
    {
        string[] queries =
        [
            "SELECT id, 6 / n AS x FROM numbers",
            "SELECT id FROM numbers WHERE 6 / n > 0",
            "SELECT sum(6 / n) AS x FROM numbers",
            "SELECT 6 / min(n) AS x FROM numbers",
            "SELECT a.id FROM numbers a LEFT JOIN numbers b ON a.id = b.id AND a.n / b.n > 0",
        ];
        await using var sql = await SqlInTest.StartAsync(broker, "failing_");
        await CreateSourceAsync(sql, "TABLE", "failing");
        foreach (var (index, query) in queries.Index())
        {
            await sql.RunAsync($"CREATE MATERIALIZED VIEW failing{index} AS {query};");
        }

        foreach (var divisor in new[] { 0, 0, 3 })
        {
            await sql.RunAsync($"INSERT INTO numbers VALUES ('a', {divisor}); INSERT INTO numbers VALUES ('b', 2);");
            foreach (var (index, query) in queries.Index())
            {
                var warning = await RefreshAsync(sql, $"failing{index}");
                var expected = divisor == 0 ? "cannot compute 1 value.*SQLSTATE 22012" : "^$";
                Assert.Matches($"(?#{index}){expected}", warning);
            }
        }
    }

    [Fact]
    public async Task A_view_warns_if_it_or_a_view_that_it_reads_is_paused_or_terminated()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "halted_");
        var id = await CreateTotalAsync(sql, "STREAM", "halted");
        await SendAsync("halted", partition: 0, """{"n":2}""");
        await sql.RunAsync("CREATE MATERIALIZED VIEW doubled AS SELECT 2 * n AS n FROM total;");

        // Without REFRESH, a new view has all its rows or says that it has not.
        var first = await sql.PostAsync("/query", new JsonObject { ["ksql"] = "SELECT * FROM doubled;" });
        Assert.Matches(@"""columns"":\[4\]|may be out of date", first.Text);
        await RefreshAsync(sql, "doubled");

        foreach (var (statement, text) in new[] { ("PAUSE", "is paused"), ("TERMINATE", "was terminated") })
        {
            await sql.RunAsync($"{statement} {id};");
            Assert.Contains($"its query {text}", await ReadWarningAsync(sql, "total"), StringComparison.Ordinal);
            Assert.Contains($"feeds it {text}", await ReadWarningAsync(sql, "doubled"), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_view_warns_while_a_dead_node_has_its_tasks()
    {
        await using var one = await SqlInTest.StartAsync(broker, "killed_");
        await using var other = await SqlInTest.StartAsync(broker, "killed_");
        await one.RunAsync("ALTER SYSTEM 'ksql.streams.session.timeout.ms'='600000';");
        await CreateTotalAsync(one, "STREAM", "killed", isParallel: true);
        await WhenBothHavePartitionsAsync(one);
        await RefreshAsync(one, "total");

        await other.AbortAsync();
        await SendAsync("killed", partition: 0, """{"n":1}""");
        await SendAsync("killed", partition: 1, """{"n":1}""");

        await WhenWarnedAsync(one, "total", "its query is behind its input");
    }

    [SkippableFact]
    public async Task A_view_warns_only_if_its_cuts_do_not_fit_into_its_offsets()
    {
        Skip.IfNot(TestProfile.IsNightly, "it creates thousands of partitions");
        await using var sql = await SqlInTest.StartAsync(broker, "wide_");
        await sql.RunAsync("""
            CREATE TABLE wide (id INT PRIMARY KEY, n INT)
              WITH (KAFKA_TOPIC='wide', VALUE_FORMAT='JSON', PARTITIONS=1000);
            INSERT INTO wide VALUES (1, 2);
            CREATE MATERIALIZED VIEW widely AS SELECT * FROM wide;
            CREATE MATERIALIZED VIEW narrow WITH (partitions = 1) AS SELECT * FROM widely;
            CREATE MATERIALIZED VIEW behind AS SELECT * FROM narrow;
            CREATE MATERIALIZED VIEW rejoined WITH (partitions = 1) AS
              SELECT id FROM behind JOIN wide USING (id);
            """);

        Assert.Equal("", await RefreshAsync(sql, "behind"));
        Assert.Equal(["[1,2]"], await sql.QueryAsync("SELECT * FROM widely;"));
        Assert.Contains("may show half of an update", await RefreshAsync(sql, "rejoined"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_view_warns_if_its_table_has_lost_records_to_retention()
    {
        await broker.Client.Admin.CreateTopicAsync("expired", partitions: 2);
        await SendAsync("expired", partition: 0, """{"n":1}""");
        await broker.Client.Admin.DeleteRecordsAsync(new TopicPartition("expired", 0), before: 1);
        await using var sql = await SqlInTest.StartAsync(broker, "expired_");
        await CreateTotalAsync(sql, "TABLE", "expired");

        await WhenWarnedAsync(sql, "total", "retention has deleted records of the table NUMBERS");
    }

    [SkippableFact]
    public async Task Other_nodes_hear_of_a_failure_at_once()
    {
        Skip.IfNot(TestProfile.IsNightly, "a notice expires, so a stalled machine may miss it");
        await using var one = await SqlInTest.StartAsync(broker, "failed_");
        await using var other = await SqlInTest.StartAsync(broker, "failed_");
        await one.RunAsync("ALTER SYSTEM 'ksql.fail.on.deserialization.error'='true';");
        await CreateTotalAsync(one, "STREAM", "failed", isParallel: true);
        await WhenBothHavePartitionsAsync(one);
        SqlNode[] nodes = [await one.NodeAsync(), await other.NodeAsync()];
        await Wait.UntilAsync(() => nodes.All(node => node.Notices.Recipients.Count > 0));

        await SendAsync("failed", partition: 0, Unreadable);

        await Wait.UntilAsync(() => nodes.Any(node => node.Notices.HasFailedElsewhere(node.Engine.Queries[0])));
        await WhenWarnedAsync(one, "total", "its query has failed");
        await WhenWarnedAsync(other, "total", "its query has failed");
        await using var psql = await PsqlSession.OpenAsync(other);
        Assert.Matches(
            "^failed .*cannot be read",
            await psql.ReadTextAsync("SELECT state || ' ' || last_error FROM milena_queries"));
    }

    /// <returns>The warnings of the statement.</returns>
    internal static async Task<string> RefreshAsync(SqlInTest sql, string view)
    {
        var response = (await sql.RunAsync($"REFRESH MATERIALIZED VIEW {view};"))[0]!;
        return string.Join(' ', response["warnings"]!.AsArray().Select(warning => (string?)warning!["message"]));
    }

    internal static async Task<string> ReadWarningAsync(SqlInTest sql, string view)
    {
        var response = await sql.PostAsync("/query", new JsonObject { ["ksql"] = $"SELECT COUNT(*) FROM {view};" });
        return (string?)response.Json.AsArray()[^1]!["finalMessage"] ?? "";
    }

    /// <summary>Polls, because a node learns of the work of others only when it is asked.</summary>
    internal static Task<string> WhenWarnedAsync(SqlInTest sql, string view, string text) =>
        Wait.UntilAsync(() => ReadWarningAsync(sql, view), warning => warning.Contains(text, StringComparison.Ordinal));

    private static Task<JsonArray> CreateSourceAsync(SqlInTest sql, string kind, string topic) => sql.RunAsync(
        $"CREATE {kind} numbers (id STRING {(kind == "TABLE" ? "PRIMARY KEY" : "KEY")}, n INT) "
            + $"WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON', PARTITIONS=2);");

    /// <returns>The id of the view's query.</returns>
    private static async Task<string> CreateTotalAsync(
        SqlInTest sql, string kind, string topic, bool isParallel = false)
    {
        await CreateSourceAsync(sql, kind, topic);
        var created = await sql.RunAsync(
            $"CREATE MATERIALIZED VIEW total WITH (kafka_topic = '{topic}_total', parallel = {isParallel}) "
                + "AS SELECT sum(n) AS n FROM numbers;");
        return (string)created[0]!["commandStatus"]!["queryId"]!;
    }

    private static Task<JsonObject> WhenBothHavePartitionsAsync(SqlInTest sql) => sql.WhenAsync(
        async () => (await sql.GetAsync("/clusterStatus")).Json["clusterStatus"]!.AsObject(),
        nodes => nodes.Count(node => node.Value!["activeStandbyPerQuery"]!.AsObject().Count == 1) == 2);

    /// <returns>All messages.</returns>
    private static async Task<string> ReadSocketAsync(SqlInTest sql, string select, string parameters)
    {
        using var socket = new ClientWebSocket();
        var request = Uri.EscapeDataString(new JsonObject { ["ksql"] = select }.ToJsonString());
        var cancellation = Wait.Token();
        await socket.ConnectAsync(
            new Uri($"ws://{sql.Address.Authority}/ws/query?request={request}{parameters}"), cancellation);
        var text = new StringBuilder();
        var buffer = new byte[4096];
        while (socket.State == WebSocketState.Open)
        {
            var received = await socket.ReceiveAsync(buffer, cancellation);
            text.Append(Encoding.UTF8.GetString(buffer, 0, received.Count));
        }

        return text.ToString();
    }

    private static async Task AssertCauseIsHiddenAsync(SqlInTest sql)
    {
        var node = await sql.NodeAsync();
        var user = new UserPermissions(new HttpCaller(Principal.User("bob"), "127.0.0.1", new OnlyTotals()));
        var select = (Select)node.Engine.Parse("SELECT * FROM total;")[0];
        using var budget = StatementBudget.Begin(Wait.Token());
        var stream = await node.QueryAsync(select, new Dictionary<string, string>(), user, Wait.Token());
        await stream.Rows.ToListAsync();

        Assert.Contains(Dropped, stream.FinalWarning, StringComparison.Ordinal);
        Assert.DoesNotContain("faces", stream.FinalWarning, StringComparison.Ordinal);
        var summary = Assert.Single(await node.SummarizeQueriesAsync(user, Wait.Token()));
        Assert.Equal(1, summary.Dropped);
        Assert.Null(summary.LastDrop);
    }

    private async Task SendAsync(string topic, int partition, string? value) =>
        await broker.Client.SendAsync<string, string>(topic, $"key{partition}", value, partition: partition);

    private sealed class OnlyTotals : IAuthorizer
    {
        public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
            resource.Name.EndsWith("_total", StringComparison.Ordinal);

        public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) => false;
    }

    private sealed class PsqlSession(NpgsqlConnection connection) : IAsyncDisposable
    {
        public static async Task<PsqlSession> OpenAsync(SqlInTest sql)
        {
            var connection = new NpgsqlConnection(
                $"Host=127.0.0.1;Port={sql.ListenForPostgres()};Username=alice;Timeout=180;Command Timeout=180;"
                    + "GSS Encryption Mode=Disable;Pooling=false");
            await connection.OpenAsync();
            return new PsqlSession(connection);
        }

        public async Task<string> ReadWarningsAsync(string statement)
        {
            var warnings = new StringBuilder();
            connection.Notice += AddWarning;
            await ReadTextAsync(statement);
            connection.Notice -= AddWarning;
            return warnings.ToString();

            void AddWarning(object sender, NpgsqlNoticeEventArgs notice) => warnings.Append(notice.Notice.MessageText);
        }

        public async Task<string?> ReadTextAsync(string statement)
        {
            await using var command = new NpgsqlCommand(statement, connection);
            return await command.ExecuteScalarAsync() as string;
        }

        public ValueTask DisposeAsync() => connection.DisposeAsync();
    }
}
