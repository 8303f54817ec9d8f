using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Platform;
using Milena.Sql.Tests.Extensions;
using Milena.Support;
using Npgsql;

namespace Milena.Sql.Integration.Tests.Isolation;

/// <summary>Tests the services' thread isolation and memory budget, on a node in a separate process.</summary>
[Trait("Set", "Full")]
public sealed class NodeIsolationTests(NodeIsolationTests.SmallNode node) : IClassFixture<NodeIsolationTests.SmallNode>
{
    private const string ServiceThread = "milena.service";
    private const int BudgetBytes = 16 << 20;

    [Fact]
    public async Task Every_kind_of_query_runs_on_service_threads()
    {
        await node.RunSqlAsync("/ksql", """
            CREATE STREAM texts (t VARCHAR) WITH (KAFKA_TOPIC='texts', VALUE_FORMAT='JSON', PARTITIONS=2);
            CREATE STREAM copies AS SELECT THREAD_OF(t) AS t FROM texts;
            INSERT INTO texts VALUES (THREAD_OF('insert'));
            """);
        var expected = $"insert {ServiceThread} {ServiceThread} {ServiceThread}";

        Assert.Contains(
            expected,
            await node.RunSqlAsync("/query", "SELECT THREAD_OF(t) FROM copies EMIT CHANGES LIMIT 1;"),
            StringComparison.Ordinal);
        Assert.Contains(
            expected, await node.RunSqlAsync("/query", "SELECT THREAD_OF(t) FROM copies;"), StringComparison.Ordinal);
        Assert.Equal(expected, await node.ScalarAsync("SELECT max(thread_of(t)) FROM copies"));
    }

    [SkippableFact]
    public async Task Service_threads_have_a_lower_priority_that_the_thread_pool_does_not_inherit()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Only Linux has /proc.");
        Assert.Equal(500, await node.ScalarAsync("SELECT flood_pool(500)"));

        var defaultNiceness = ReadThread($"/proc/{node.Process.ProcessId}").Niceness;
        var threads = Directory.GetDirectories($"/proc/{node.Process.ProcessId}/task").Select(ReadThread)
            .ToLookup(thread => thread.Name, thread => thread.Niceness);
        Assert.Contains(Math.Min(defaultNiceness + 5, 19), threads[ServiceThread]);
        Assert.Equal([defaultNiceness], threads[".NET TP Worker"].Distinct());
        Assert.Equal(
            [defaultNiceness],
            threads[".NET Timer"].Concat(threads[".NET Sockets"]).Concat(threads[".NET TP Gate"]).Distinct());
    }

    [Theory]
    [InlineData("sql", "/ksql", "ksql", 3_000_000)]
    [InlineData("connect", "/connectors", "name", 3_000_000)]
    [InlineData("registry", "/subjects/large/versions", "schema", 3_000_000)]
    [InlineData("registry", "/subjects/large/versions", "schema", 600_000)]
    [InlineData("rest", "/topics/large", "records", 3_000_000)]
    public async Task A_request_that_exceeds_the_memory_budget_is_rejected_with_the_setting_name(
        string service, string path, string field, int bytes)
    {
        var type = service == "rest" ? "application/vnd.kafka.json.v2+json" : "application/json";

        var (status, text) = await node.PostAsync(
            service, path, $$"""{"{{field}}":"{{new string('x', bytes)}}"}""", type);

        Assert.Contains(ServiceMemory.Setting, text, StringComparison.Ordinal);
        Assert.Equal(413, status);
    }

    [Fact]
    public async Task A_streamed_body_may_exceed_the_budget_but_a_record_in_it_may_not()
    {
        await node.RunSqlAsync(
            "/ksql",
            "CREATE STREAM streamed (t VARCHAR) WITH (KAFKA_TOPIC='streamed', VALUE_FORMAT='JSON', PARTITIONS=1);");
        var texts = Enumerable.Repeat(100_000, 40).Append(3_000_000).Select(length => new string('x', length)).ToList();
        await using var client = MilenaClient.Connect(node.Process.Address);
        var path = $"/v3/clusters/{(await client.Admin.DescribeClusterAsync()).Id}/topics/streamed/records";
        var records = texts.Select(text => $$$"""{"value":{"type":"STRING","data":"{{{text}}}"}}""");
        var rows = texts.Select(text => $$"""{"t":"{{text}}"}""").Prepend("""{"target":"streamed"}""");

        var (_, produced) = await node.PostAsync("rest", path, string.Concat(records));
        var (_, inserted) = await node.PostAsync("sql", "/inserts-stream", string.Join('\n', rows));

        Assert.Equal((40, 1), (produced.AsSpan().Count("\"offset\""), produced.AsSpan().Count(ServiceMemory.Setting)));
        Assert.Equal((40, 1), (inserted.AsSpan().Count("\"ok\""), inserted.AsSpan().Count(ServiceMemory.Setting)));
    }

    [Fact]
    public async Task Connectors_copy_more_than_the_budget_holds_and_release_their_memory()
    {
        var input = Path.Combine(node.Folder, "in.txt");
        var output = Path.Combine(node.Folder, "out.txt");
        await File.WriteAllLinesAsync(input, Enumerable.Range(0, 4000).Select(number => $"{number,5000}"));
        foreach (var (type, topicKey, file) in new[]
        {
            ("FileStreamSource", "topic", input),
            ("FileStreamSink", "topics", output),
        })
        {
            var config = new JsonObject { ["connector.class"] = type, [topicKey] = "lines", ["file"] = file };
            var created = await node.PostAsync(
                "connect", "/connectors", new JsonObject { ["name"] = type, ["config"] = config }.ToJsonString());
            Assert.True(created.Status == 201, created.Text);
        }

        await Wait.UntilAsync(
            () => File.Exists(output) && File.ReadLines(output).Distinct().Count(line => line.Length == 5000) == 4000);

        Assert.Equal(BudgetBytes, await node.ReadMetricAsync("milena_services_memory_limit_bytes"));
        await Wait.UntilAsync(
            () => node.ReadMetricAsync("milena_services_memory_reserved_bytes"), bytes => bytes < BudgetBytes / 8);
    }

    private static (string Name, int Niceness) ReadThread(string folder)
    {
        try
        {
            // The format is "pid (name) state ...". The nice value is the 17th field after the name.
            var parts = File.ReadAllText(Path.Combine(folder, "stat")).Split('(', ')');
            return (parts[1], int.Parse(parts[^1].Split(' ')[17], CultureInfo.InvariantCulture));
        }
        catch (IOException)
        {
            return ("ended", 0);
        }
    }

    public sealed class SmallNode : IDisposable
    {
        private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
        private readonly Dictionary<string, string> _addresses = new[]
        {
            "sql",
            "postgres",
            "connect",
            "registry",
            "rest",
            "metrics",
        }
            .ToDictionary(service => service, _ => $"127.0.0.1:{FreePorts.One()}");

        public SmallNode()
        {
            FunctionBuild.Compile(Folder, "Thread.Functions", """
                using System.Linq;
                using System.Threading;
                using System.Threading.Tasks;
                using Milena.Sql.Api;
                public static class Functions
                {
                    [SqlFunction("THREAD_OF", "Appends the thread's name.")]
                    public static string ThreadOf(string text) => text + " " + Thread.CurrentThread.Name;

                    [SqlFunction("FLOOD_POOL", "Makes the thread pool want more workers.")]
                    public static int FloodPool(int tasks)
                    {
                        ThreadPool.GetMinThreads(out var min, out var ports);
                        ThreadPool.SetMinThreads(min + 12, ports);
                        var done = Task.WhenAll(Enumerable.Range(0, tasks).Select(_ => Task.Run(() => 1))).Result.Sum();
                        ThreadPool.SetMinThreads(min, ports);
                        return done;
                    }
                }
                """);
            Process.Start(
            [
                .. _addresses.SelectMany(address => new[] { $"--{address.Key}-listen", address.Value }),
                .. NodeProcess.SmallCoordinators,
                "--set", $"ksql.extension.dir={Folder}", "--set", $"{ServiceMemory.Setting}={BudgetBytes}",
            ]);
        }

        public NodeProcess Process { get; } = new();

        public string Folder { get; } = Directory.CreateTempSubdirectory("milena-isolation-").FullName;

        public async Task<(int Status, string Text)> PostAsync(
            string service, string path, string body, string type = "application/json")
        {
            using var response = await _http.PostAsync(
                $"http://{_addresses[service]}{path}", new StringContent(body, Encoding.UTF8, type));
            return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
        }

        public async Task<string> RunSqlAsync(string path, string statements)
        {
            var body = new JsonObject
            {
                ["ksql"] = statements,
                ["streamsProperties"] = new JsonObject { ["auto.offset.reset"] = "earliest" },
            };
            var (status, text) = await PostAsync("sql", path, body.ToJsonString());
            Assert.True(status == 200, text);
            return text;
        }

        public async Task<object?> ScalarAsync(string query)
        {
            await using var connection = new NpgsqlConnection(
                $"Host={_addresses["postgres"]};Username=postgres;Timeout=180;Command Timeout=180;Pooling=false;GSS Encryption Mode=Disable");
            await connection.OpenAsync();
            await using var command = new NpgsqlCommand(query, connection);
            return await command.ExecuteScalarAsync();
        }

        public async Task<double> ReadMetricAsync(string name)
        {
            var lines = (await _http.GetStringAsync($"http://{_addresses["metrics"]}/metrics")).Split('\n');
            return double.Parse(
                lines.Single(line => line.StartsWith(name, StringComparison.Ordinal)).Split(' ')[^1],
                CultureInfo.InvariantCulture);
        }

        public void Dispose()
        {
            _http.Dispose();
            Process.Dispose();
            Directory.Delete(Folder, recursive: true);
        }
    }
}
