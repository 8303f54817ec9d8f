using System.Net.Http.Json;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Node;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;
using Npgsql;

namespace Milena.MultiNode.Tests.Access;

/// <summary>The user bob begins with all rights on the topics whose names begin with "pay".</summary>
[Trait("Set", "Full")]
public sealed class SqlReadAccessTests : IAsyncLifetime
{
    private readonly InProcessCluster _cluster = new(1) { Modules = NodeModules.All };
    private readonly HttpClient _http = new()
    {
        Timeout = Wait.Timeout,
        DefaultRequestHeaders = { Authorization = new("Basic", Convert.ToBase64String("bob:secret"u8)) },
    };

    private MilenaNode _node = null!;
    private MilenaClient _client = null!;
    private NpgsqlConnection _admin = null!;

    public async Task InitializeAsync()
    {
        _node = await _cluster.StartAsync(1, join: "", more:
        [
            "--sql-listen", "127.0.0.1:0", "--postgres-listen", "127.0.0.1:0", "--rest-listen", "127.0.0.1:0",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "super.users=User:ANONYMOUS;User:admin;Service:sql",
            "--set", "milena.http.authentication=basic",
            "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
        ]);
        _client = _node.CreateClient();
        await _client.Admin.SetScramPasswordAsync("admin", "secret", ScramMechanism.Sha256);
        await _client.Admin.SetScramPasswordAsync("bob", "secret", ScramMechanism.Sha256);
        await _client.Admin.CreateAclsAsync(
            [new(AclResourceType.Topic, "pay", "User:bob", AclOperation.All, Pattern: AclPattern.Prefixed)]);
        await _node.WhenAsync(image => image.Access is { Users.Count: 2, Rules.Count: 1 });
        _admin = await OpenAsync("admin");
        await CreateStreamAsync("pay", "pay");

        // Single rows have consecutive offsets, because no transaction's marker follows them.
        foreach (var value in "abc")
        {
            await RunAsync(_admin, $"INSERT INTO pay VALUES ('{value}')");
        }
    }

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _admin.DisposeAsync();
        await _client.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Theory]
    [InlineData(AclOperation.Read)]
    [InlineData(AclOperation.Describe)]
    public async Task Open_cursors_and_queries_return_no_more_rows_after_access_is_denied(AclOperation denied)
    {
        string[] queries =
        [
            "SELECT * FROM pay",
            "SELECT * FROM topics.pay",
            "SELECT * FROM pay ORDER BY t",
            "SELECT count(*) FROM pay",
            "SELECT (SELECT max(t) FROM pay)",
            "WITH p AS (TABLE pay) SELECT * FROM p",
            "SELECT * FROM pay EMIT CHANGES",
        ];
        await using var bob = await OpenAsync("bob");
        await RunAsync(bob, "SET auto.offset.reset = 'earliest'");
        await RunAsync(bob, "PREPARE prepared AS SELECT * FROM pay");
        var reads = new List<string>();
        foreach (var (index, query) in queries.Index())
        {
            await RunAsync(bob, $"DECLARE fresh{index} CURSOR WITH HOLD FOR {query}");
            await RunAsync(bob, $"DECLARE begun{index} CURSOR WITH HOLD FOR {query}");
            await RunAsync(bob, $"FETCH 1 FROM begun{index}");
            reads.AddRange([$"FETCH 1 FROM fresh{index}", $"FETCH 1 FROM begun{index}", $"MOVE 1 IN begun{index}"]);
        }

        await using var copying = await OpenAsync("bob");
        await using var copy = await copying.BeginTextExportAsync("COPY (SELECT * FROM pay EMIT CHANGES) TO STDOUT");
        using var print = await PostAsync("query", "PRINT pay;");
        using var push = await PostAsync("query", "SELECT * FROM pay EMIT CHANGES;");

        await _client.Admin.CreateAclsAsync(
            [new(AclResourceType.Topic, "pay", "User:bob", denied, Permission: AclPermission.Deny)]);
        await _node.WhenAsync(image => image.Access.Rules.Count == 2);
        await RunAsync(_admin, "INSERT INTO pay VALUES ('afterwards')");

        // SQLSTATE 42501 is "insufficient privilege".
        foreach (var read in reads)
        {
            Assert.Equal(
                (read, "42501"),
                (read, (await Record.ExceptionAsync(() => RunAsync(bob, read)) as PostgresException)?.SqlState));
        }

        await Assert.ThrowsAsync<PostgresException>(() => RunAsync(bob, "EXECUTE prepared"));
        Assert.Equal("42501", (await Assert.ThrowsAsync<PostgresException>(copy.ReadLineAsync)).SqlState);
        foreach (var response in new[] { print, push })
        {
            var text = await response.Content.ReadAsStringAsync(Wait.Token());
            Assert.Contains($"Authorization denied to {denied}", text, StringComparison.Ordinal);
            Assert.DoesNotContain("afterwards", text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Errors_do_not_reveal_names_that_the_user_may_not_see()
    {
        // The name MERGER must stay hidden from bob. In the templates below, # stands for a stream name.
        await CreateStreamAsync("wages", "MERGER-wages");
        await CreateStreamAsync("merger", "MERGER");
        await CreateStreamAsync("payouts", "payouts");
        await RunAsync(_admin, "CREATE STREAM merger_pay AS SELECT * FROM pay");
        await RunAsync(_admin, "INSERT INTO merger WITH (QUERY_ID='MERGER_FEED') SELECT * FROM payouts EMIT CHANGES");
        await RunAsync(_admin, "INSERT INTO merger WITH (QUERY_ID='FEED') SELECT * FROM wages EMIT CHANGES");
        await _client.Admin.CreateAclsAsync([new(AclResourceType.Topic, "merger", "User:bob", AclOperation.Read)]);
        await _node.WhenAsync(image => image.Access.Rules.Count == 2);
        string[] templates =
        [
            "SELECT * FROM #",
            "SELECT * FROM # EMIT CHANGES",
            "SELECT * FROM pay WHERE t IN (SELECT t FROM #)",
            "INSERT INTO # VALUES ('a')",
            "INSERT INTO # SELECT * FROM pay",
            "CREATE STREAM s AS SELECT * FROM #",
            "ALTER STREAM # ADD COLUMN u INT",
            "DROP STREAM #",
            "DESCRIBE #",
            "EXPLAIN SELECT * FROM # EMIT CHANGES",
        ];
        string[] statements =
        [
            .. templates.Select(form => form.Replace("#", "wages", StringComparison.Ordinal)),
            .. templates.Select(form => form.Replace("#", "`merger`", StringComparison.Ordinal)),
            "PRINT 'merger'",
            "DROP STREAM pay",
            "DROP STREAM payouts",
            "TERMINATE FEED",
            "PAUSE FEED",
            "RESUME FEED",
            "EXPLAIN FEED",
        ];
        foreach (var statement in statements)
        {
            using var response =
                await PostAsync(statement.Split(' ')[0] is "SELECT" or "PRINT" ? "query" : "ksql", $"{statement};");
            var text = await response.Content.ReadAsStringAsync(Wait.Token());
            Assert.True(
                (int)response.StatusCode is 400 or 403 && !text.Contains("MERGER", StringComparison.Ordinal),
                $"{statement}: {text}");
        }

        string[] postgresStatements =
        [
            "SELECT * FROM wages",
            "SELECT * FROM wages EMIT CHANGES",
            "INSERT INTO wages VALUES ('a')",
            "CREATE TABLE pay_stolen WITH (kafka_topic = 'pay_stolen') AS SELECT * FROM wages",
            "CREATE TABLE elsewhere AS SELECT * FROM pay",
        ];
        foreach (var statement in postgresStatements)
        {
            var path = statement.StartsWith("SELECT", StringComparison.Ordinal) ? "query" : "ksql";
            using var response = await PostAsync(path, statement, dialect: "postgres");
            var text = await response.Content.ReadAsStringAsync(Wait.Token());
            Assert.Matches("Authorization denied|does not exist", text);
            Assert.DoesNotContain("MERGER", text, StringComparison.Ordinal);
        }

        await RunAsync(_admin, "CREATE STREAM pay_copy WITH (KAFKA_TOPIC='pay_copy') AS SELECT * FROM merger");
        await _client.Admin.DeleteTopicAsync("MERGER");
        await _node.WhenAsync(image => image.FindTopic("MERGER") is null);
        await AssertConcealedAsync("SHOW QUERIES EXTENDED;", "The cause is hidden");
        await AssertConcealedAsync(
            "SHOW QUERIES; DESCRIBE pay_copy; DESCRIBE pay_copy EXTENDED; SHOW STREAMS EXTENDED;", "CSAS_PAY_COPY");
        await RunAsync(_admin, "TERMINATE ALL");
        await AssertConcealedAsync("DESCRIBE pay_copy; DESCRIBE pay;", "CREATE STREAM pay ");

        async Task AssertConcealedAsync(string statement, string expected)
        {
            using var response = await PostAsync("ksql", statement);
            var text = await response.Content.ReadAsStringAsync(Wait.Token());
            Assert.True(
                text.Contains(expected, StringComparison.Ordinal)
                    && !text.Contains("merger", StringComparison.OrdinalIgnoreCase),
                text);
        }
    }

    [Fact]
    public async Task A_REST_consumer_withholds_prefetched_records_while_access_is_denied()
    {
        const string Records = "/instances/a/records?max_bytes=1";
        await _client.Admin.CreateAclsAsync([new(AclResourceType.Group, "readers", "User:bob", AclOperation.Read)]);
        await _node.WhenAsync(image => image.Access.Rules.Count == 2);
        await SendAsync("", """{"name": "a", "auto.offset.reset": "earliest"}""");
        await SendAsync("/instances/a/assignments", """{"partitions": [{"topic": "pay", "partition": 0}]}""");
        await Wait.UntilAsync(
            () => SendAsync(Records), text => text.Contains("\"offset\":0", StringComparison.Ordinal), text => text);

        await _client.Admin.CreateAclsAsync(
            [new(AclResourceType.Topic, "pay", "User:bob", AclOperation.Read, Permission: AclPermission.Deny)]);
        await _node.WhenAsync(image => image.Access.Rules.Count == 3);
        Assert.Contains("\"error_code\":40301", await SendAsync(Records), StringComparison.Ordinal);

        await RunAsync(_admin, "INSERT INTO pay VALUES ('d')");
        await _client.Admin.DeleteAclsAsync([new AclFilter(Permission: AclPermission.Deny)]);
        await _node.WhenAsync(image => image.Access.Rules.Count == 2);
        for (var offset = 1; offset <= 3; offset++)
        {
            var next = await Wait.UntilAsync(
                () => SendAsync(Records), text => text.Contains("\"offset\":", StringComparison.Ordinal), text => text);
            Assert.Contains($"\"offset\":{offset}", next, StringComparison.Ordinal);
        }

        async Task<string> SendAsync(string path, string? body = null)
        {
            var address = new Uri(_node.AddressOf(RestModule.Port)!, $"consumers/readers{path}");
            using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, address);
            request.Content = body is null ? null : new StringContent(body, null, "application/vnd.kafka.v2+json");
            using var response = await _http.SendAsync(request);
            return await response.Content.ReadAsStringAsync();
        }
    }

    [Fact]
    public async Task An_event_stream_of_the_REST_proxy_ends_at_a_denial_and_resumes_without_a_gap()
    {
        var cluster = await _client.Admin.DescribeClusterAsync();
        var address =
            new Uri(_node.AddressOf(RestModule.Port)!, $"v3/clusters/{cluster.Id}/topics/pay/records?from=end&limit=1");
        _http.DefaultRequestHeaders.Accept.Add(new("text/event-stream"));
        using var stream = await _http.GetAsync(address, HttpCompletionOption.ResponseHeadersRead);
        await _client.Admin.CreateAclsAsync(
            [new(AclResourceType.Topic, "pay", "User:bob", AclOperation.Read, Permission: AclPermission.Deny)]);
        await _node.WhenAsync(image => image.Access.Rules.Count == 2);
        await RunAsync(_admin, "INSERT INTO pay VALUES ('d')");
        var events = await stream.Content.ReadAsStringAsync(Wait.Token());
        Assert.Contains("event: failure", events, StringComparison.Ordinal);
        Assert.DoesNotContain("\"offset\":", events, StringComparison.Ordinal);

        await _client.Admin.DeleteAclsAsync([new AclFilter(Permission: AclPermission.Deny)]);
        await _node.WhenAsync(image => image.Access.Rules.Count == 1);
        _http.DefaultRequestHeaders.Add("Last-Event-ID", events.Split("id: ")[^1].Split('\n')[0]);
        Assert.Contains("\"offset\":3", await _http.GetStringAsync(address), StringComparison.Ordinal);
    }

    private static async Task RunAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync();
    }

    private Task CreateStreamAsync(string name, string topic) =>
        RunAsync(
            _admin, $"CREATE STREAM {name} (t STRING) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON', PARTITIONS=1)");

    private async Task<HttpResponseMessage> PostAsync(string path, string ksql, string? dialect = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(_node.AddressOf(SqlModule.Port)!, path));
        var properties = new Dictionary<string, string?> { ["milena.dialect"] = dialect };
        request.Content = JsonContent.Create(new { ksql, properties });
        return await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    private async Task<NpgsqlConnection> OpenAsync(string user)
    {
        var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={_node.AddressOf(PostgresModule.Port)!.Port};Pooling=false;Timeout=180;Command Timeout=180;"
                + $"GSS Encryption Mode=Disable;Username={user};Password=secret");
        await connection.OpenAsync();
        return connection;
    }
}
