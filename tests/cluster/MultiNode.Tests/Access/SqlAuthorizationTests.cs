using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Node;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Access;

/// <summary>A SQL user has the same topic permissions as it has as a Kafka client.</summary>
public sealed class SqlAuthorizationTests
{
    [Fact]
    public async Task SQL_statements_are_limited_by_the_users_topic_permissions()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(1, join: "", more:
        [
            "--sql-listen", "127.0.0.1:0",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "super.users=User:ANONYMOUS;Service:sql",
            "--set", "milena.http.authentication=basic",
            "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
        ]);
        await using var client = node.CreateClient();
        await client.Admin.CreateTopicAsync("orders", partitions: 1);
        await Task.WhenAll(new[] { "alice", "bob" }.Select(user => client.Admin.SetScramPasswordAsync(user, "secret")));
        await client.Admin.CreateAclsAsync(
        [
            new AclRule(AclResourceType.Topic, "orders", "User:alice", AclOperation.Read),
            new AclRule(AclResourceType.Topic, "orders", "User:alice", AclOperation.Write),
            new AclRule(AclResourceType.Topic, "LARGE", "User:alice", AclOperation.Create),
            new AclRule(AclResourceType.Topic, "LARGE", "User:alice", AclOperation.Write),
            new AclRule(AclResourceType.Topic, "LARGE", "User:bob", AclOperation.Read),
            // Describe on the cluster must not grant access to any topic.
            new AclRule(AclResourceType.Cluster, "kafka-cluster", "User:bob", AclOperation.Describe),
        ]);
        using var http = new HttpClient { Timeout = Wait.Timeout };

        await AssertAllowedAsync(
            "alice",
            "ksql",
            "CREATE STREAM orders (id INT, pieces INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO');");
        var created =
            await AssertAllowedAsync("alice", "ksql", "CREATE STREAM large AS SELECT * FROM orders WHERE pieces > 10;");

        foreach (var query
            in new[]
            {
                "SELECT * FROM orders;",
                "SELECT * FROM orders EMIT CHANGES;",
                "SELECT * FROM large WHERE id IN (SELECT id FROM orders);",
            })
        {
            Assert.Equal(
                "403 40301 Authorization denied to Read on the topic of ORDERS",
                await GetErrorAsync("bob", "query", query));
        }

        var id = (string)JsonNode.Parse(created)![0]!["commandStatus"]!["queryId"]!;
        Assert.Equal(
            "403 40301 Authorization denied to Delete on topic(s): [LARGE]",
            await GetErrorAsync("alice", "ksql", $"RESUME {id} REBUILD;"));
        foreach (var change in new[] { $"TERMINATE {id};", $"PAUSE {id};", $"RESUME {id};", "DROP STREAM large;" })
        {
            Assert.Equal(
                "403 40301 Authorization denied to Write on topic(s): [LARGE]",
                await GetErrorAsync("bob", "ksql", change));
        }

        Assert.Equal(
            "403 40301 Authorization denied to Read on topic(s): [orders]",
            await GetErrorAsync("bob", "query", "PRINT orders;"));
        Assert.Equal(
            "403 40301 Authorization denied to Write on the topic of ORDERS",
            await GetErrorAsync("bob", "ksql", "INSERT INTO orders VALUES (1, 1);"));
        Assert.Equal(
            "403 40301 Authorization denied to Read on topic(s): [LARGE]",
            await GetErrorAsync("alice", "query", "SELECT * FROM large;"));
        Assert.Equal("400 40001", (await GetErrorAsync("bob", "ksql", "DESCRIBE orders;"))[..9]);
        Assert.Equal(["LARGE"], await ListNamesAsync("bob", "SHOW STREAMS;", "streams"));
        Assert.Equal(["LARGE"], await ListNamesAsync("bob", "SHOW TOPICS;", "topics"));
        Assert.Equal(["LARGE", "ORDERS"], await ListNamesAsync("alice", "SHOW STREAMS;", "streams"));

        // The persistent query runs with the service's permissions. Bob needs permission only on its output topic.
        await AssertAllowedAsync(
            "alice", "ksql", "INSERT INTO orders VALUES (1, 5); INSERT INTO orders VALUES (2, 50);");
        Assert.Contains(
            "[2,50]",
            await AssertAllowedAsync("bob", "query", "SELECT * FROM large EMIT CHANGES LIMIT 1;"),
            StringComparison.Ordinal);

        // A running push query fails once its user loses the Read permission.
        using var reading =
            new HttpRequestMessage(HttpMethod.Post, new Uri(node.AddressOf(SqlModule.Port)!, "query-stream"));
        reading.Headers.Authorization = new AuthenticationHeaderValue(
            "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes("bob:secret")));
        reading.Content = new StringContent(
            """{"sql":"SELECT * FROM large EMIT CHANGES;"}""", Encoding.UTF8, "application/json");
        using var rows = await http.SendAsync(reading, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await rows.Content.ReadAsStreamAsync());
        Assert.Contains("queryId", await lines.ReadLineAsync(), StringComparison.Ordinal);
        await client.Admin.DeleteAclsAsync([new AclFilter(AclResourceType.Topic, "LARGE", Principal: "User:bob")]);
        Assert.Equal(
            "403 40301 Authorization denied to Read on the topic of LARGE",
            await GetErrorAsync("bob", "query", "SELECT * FROM large;"));
        await AssertAllowedAsync("alice", "ksql", "INSERT INTO orders VALUES (3, 500);");
        Assert.Contains(
            "Authorization denied to Read on topic(s): [LARGE]",
            await lines.ReadLineAsync().InTime(),
            StringComparison.Ordinal);

        async Task<(int Status, string Text)> QueryAsync(string user, string path, string sql)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(node.AddressOf(SqlModule.Port)!, path));
            request.Headers.Authorization = new AuthenticationHeaderValue(
                "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:secret")));
            request.Content = new StringContent(
                JsonSerializer.Serialize(
                    new
                    {
                        ksql = sql,
                        streamsProperties = new Dictionary<string, string> { ["auto.offset.reset"] = "earliest" },
                    }),
                Encoding.UTF8,
                "application/json");
            using var response = await http.SendAsync(request);
            return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
        }

        async Task<string> AssertAllowedAsync(string user, string path, string sql)
        {
            var (status, text) = await QueryAsync(user, path, sql);
            Assert.True(status == 200, $"{user} asks {sql} and hears {status} {text}");
            return text;
        }

        async Task<string> GetErrorAsync(string user, string path, string sql)
        {
            var (status, text) = await QueryAsync(user, path, sql);
            var error = JsonNode.Parse(text)!;
            return $"{status} {error["error_code"]} {error["message"]}";
        }

        async Task<IEnumerable<string>> ListNamesAsync(string user, string sql, string list) =>
            JsonNode.Parse(await AssertAllowedAsync(user, "ksql", sql))![0]![list]!.AsArray()
                .Select(item => (string)item!["name"]!);
    }
}
