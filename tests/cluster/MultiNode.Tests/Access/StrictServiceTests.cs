using System.Net.Http.Json;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Host;
using Milena.Model;
using Milena.Node;
using Milena.Operations.Diagnostics;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Access;

/// <summary>
/// Tests connectors and queries under the strict rules. The user bob may alter the cluster, and use the topics
/// whose names begin with "bob". The user eve may describe everything, and read "bob-readable".
/// </summary>
[Trait("Set", "Full")]
public sealed class StrictServiceTests(StrictServiceTests.Node node) : IClassFixture<StrictServiceTests.Node>
{
    private const string Denied = "User:bob, who is denied the operation";

    [Theory]
    [InlineData("Read on Topic:pay", "connector.class=FileStreamSink topics=pay")]
    [InlineData(
        "Write on Topic:pay", "connector.class=FileStreamSink topics=bob errors.deadletterqueue.topic.name=pay")]
    [InlineData("Read on Group:pay", "connector.class=FileStreamSink topics=bob consumer.override.group.id=pay")]
    [InlineData("Read on Topic:pay", "connector.class=FileStreamSource topic=bob offsets.storage.topic=pay")]
    [InlineData(
        "Write on Topic:pay",
        "connector.class=FileStreamSource topic=bob-later topic.creation.default.partitions=1 "
            + "topic.creation.default.replication.factor=1 topic.creation.default.milena.schedule.target=pay")]
    public async Task Settings_that_name_a_forbidden_resource_are_refused(string denial, string settings) =>
        Assert.Matches($"40301.*{Denied} {denial}", await node.ApplyAsync("bob", "refused", settings));

    [Fact]
    public async Task A_connector_from_SQL_has_the_permissions_of_its_user() => Assert.Contains(
        $"{Denied} Read on Topic:pay",
        await node.RunSqlAsync(
            "bob",
            "CREATE SINK CONNECTOR copy WITH ('connector.class'='FileStreamSink', 'topics'='pay', "
                + $"'file'='{node.PathOf("copy")}');"),
        StringComparison.Ordinal);

    [Fact]
    public async Task A_source_fails_at_a_route_to_a_forbidden_topic_until_another_user_takes_it_over()
    {
        const string Settings = "connector.class=FileStreamSource topic=bob errors.tolerance=all transforms=r "
            + "transforms.r.type=RegexRouter transforms.r.regex=.* transforms.r.replacement=routed";
        await node.Client.Admin.CreateTopicAsync("routed", partitions: 1);
        await File.WriteAllTextAsync(node.PathOf("router"), "a line\n");

        await node.ApplyAsync("bob", "router", Settings);
        await node.WhenStatusAsync("bob", "router", $"{Denied} Write on Topic:routed");
        var partition = new TopicPartition("routed", 0);
        var ends = await node.Client.Admin.ListOffsetsAsync(
            new Dictionary<TopicPartition, OffsetSpec> { [partition] = OffsetSpec.Latest });
        Assert.Equal(0, ends[partition].Offset);

        await node.ApplyAsync("admin", "router", Settings);
        await using var consumer = node.Client.CreateConsumer<string, string>(["routed"], group: null);
        Assert.Equal("\"a line\"", (await consumer.NextBatchAsync(Wait.Token()))[0].Value);
    }

    [Fact]
    public async Task A_connector_without_an_owner_waits_until_a_user_resumes_it()
    {
        await node.Client.SendAsync<string, string>("unowned", null, "1");
        await node.ApplyAsync("admin", "unowned", "connector.class=FileStreamSink topics=unowned");
        var settings = await node.GetAsync("admin", "connectors/unowned/config");

        await node.Client.SendAsync("connect-configs", "connector-unowned", $$"""{"properties":{{settings}}}""");
        await node.WhenStatusAsync("admin", "unowned", "become its owner: milena connect resume unowned");

        await node.ResumeAsync("bob", "unowned");
        await node.WhenStatusAsync("admin", "unowned", $"{Denied} Read on Topic:unowned");
    }

    [Fact]
    public async Task A_sink_with_a_pattern_gets_no_record_of_a_forbidden_topic()
    {
        await node.Client.SendAsync<string, string>("salaries", "ada", "1000");

        await node.ApplyAsync("bob", "pattern", "connector.class=FileStreamSink topics.regex=sal.*");

        await node.WhenStatusAsync("bob", "pattern", $"{Denied} Read on Topic:salaries");
        Assert.Empty(await File.ReadAllTextAsync(node.PathOf("pattern")));
    }

    [Theory]
    [InlineData("bob-readable", true)]
    [InlineData("bob-private", false)]
    public async Task Only_readers_of_a_topic_see_errors_that_quote_it(string topic, bool isShown)
    {
        const string Quote = "Tolerance exceeded";
        await node.Client.SendAsync<string, string>(topic, null, "no JSON");
        await node.ApplyAsync("bob", topic, $"connector.class=FileStreamSink topics={topic}");
        await node.WhenStatusAsync("bob", topic, Quote);

        string[] responses =
        [
            await node.GetAsync("eve", $"connectors/{topic}/status"),
            await node.GetAsync("eve", $"connectors/{topic}/tasks/0/status"),
            await node.RunSqlAsync("eve", $"DESCRIBE CONNECTOR `{topic}`;"),
        ];
        Assert.All(responses, text => Assert.Equal(isShown, text.Contains(Quote, StringComparison.Ordinal)));

        var facts = await new FactsReader(node.Client, security: null).ReadAsync(machine: null, Wait.Token());
        var report = NodeReport.Write(facts.Connectors);
        Assert.Contains("The text is hidden", report, StringComparison.Ordinal);
        Assert.DoesNotContain(Quote, report, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_query_stops_when_its_owner_loses_a_permission_until_another_user_resumes_it()
    {
        var created = await node.RunSqlAsync("bob", """
            CREATE STREAM s (t STRING) WITH (KAFKA_TOPIC='bob-in', VALUE_FORMAT='KAFKA', PARTITIONS=1);
            CREATE STREAM out WITH (KAFKA_TOPIC='bob-out') AS SELECT * FROM s;
            INSERT INTO s VALUES ('before');
            """);
        var id = Regex.Match(created, @"CSAS_OUT_\d+").Value;
        await using var consumer = node.Client.CreateConsumer<string, string>(["bob-out"], group: null);
        Assert.Equal("before", (await consumer.NextAsync(Wait.Token())).Value);

        await node.Client.Admin.CreateAclsAsync(
            [new(AclResourceType.Topic, "bob-in", "User:bob", AclOperation.Read, Permission: AclPermission.Deny)]);
        await WhenExplainedAsync("admin", $"{Denied} Read on Topic:bob-in");
        await WhenExplainedAsync("eve", "because you may not read all topics");

        await node.RunSqlAsync("admin", $"INSERT INTO s VALUES ('after'); PAUSE {id}; RESUME {id};");
        Assert.Equal("after", (await consumer.NextAsync(Wait.Token())).Value);

        Task WhenExplainedAsync(string user, string expected) => Wait.UntilAsync(
            () => node.RunSqlAsync(user, $"EXPLAIN {id};"),
            text => text.Contains(expected, StringComparison.Ordinal),
            text => text);
    }

    [Fact]
    public async Task The_processing_log_quotes_no_value()
    {
        await node.RunSqlAsync("bob", """
            CREATE STREAM counts (n INT) WITH (KAFKA_TOPIC='bob-counts', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM copies WITH (KAFKA_TOPIC='bob-copies') AS SELECT * FROM counts;
            """);

        await node.Client.SendAsync<string, string>("bob-counts", null, """{"n": "classified"}""");

        await using var log = node.Client.CreateConsumer<string, string>(["default_ksql_processing_log"], group: null);
        string entry;
        do
        {
            entry = (await log.NextAsync(Wait.Token())).Value!;
        }
        while (!entry.Contains("bob-counts", StringComparison.Ordinal));

        Assert.Contains("\"cause\":[]", entry, StringComparison.Ordinal);
        Assert.DoesNotContain("classified", entry, StringComparison.Ordinal);
    }

    public sealed class Node : IAsyncLifetime
    {
        private readonly InProcessCluster _cluster = new(1) { Modules = NodeModules.All };
        private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-owners-");
        private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
        private MilenaNode _node = null!;

        public MilenaClient Client { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            string[] settings =
            [
                "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "super.users=User:ANONYMOUS;User:admin;Service:connect;Service:sql",
                "milena.http.authentication=basic",
                "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
                    + "user_admin=secret user_bob=secret user_eve=secret;",
                $"milena.connect.files.folders={_folder.FullName}",
                "ksql.logging.processing.topic.auto.create=true",
                "group.initial.rebalance.delay.ms=0",
                $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
                $"ksql.connect.request.timeout.ms={Wait.Timeout.TotalMilliseconds}",
            ];
            _node = await _cluster.StartAsync(1, join: "", more:
            [
                "--connect-listen", "127.0.0.1:0", "--sql-listen", "127.0.0.1:0",
                .. settings.SelectMany(setting => new[] { "--set", setting }),
            ]);
            Client = _node.CreateClient();
            await Client.Admin.CreateAclsAsync(
            [
                new(AclResourceType.Topic, "bob", "User:bob", AclOperation.All, Pattern: AclPattern.Prefixed),
                new(AclResourceType.Cluster, "kafka-cluster", "User:bob", AclOperation.Alter),
                new(AclResourceType.Cluster, "kafka-cluster", "User:eve", AclOperation.Describe),
                new(AclResourceType.Topic, "*", "User:eve", AclOperation.Describe),
                new(AclResourceType.Topic, "bob-readable", "User:eve", AclOperation.Read),
            ]);
            await _node.WhenAsync(image => image.Access.Rules.Count == 5);
        }

        public async Task DisposeAsync()
        {
            _http.Dispose();
            await Client.DisposeAsync();
            await _cluster.DisposeAsync();
            _folder.Delete(recursive: true);
        }

        public string PathOf(string name) => Path.Combine(_folder.FullName, name);

        /// <summary>Creates or changes a connector whose file has the connector's name.</summary>
        /// <param name="settings">Assignments with spaces in between.</param>
        public Task<string> ApplyAsync(string user, string name, string settings)
        {
            var config = settings.Split(' ')
                .Select(setting => setting.Split('='))
                .ToDictionary(parts => parts[0], parts => parts[1]);
            config["file"] = PathOf(name);
            return SendAsync(user, HttpMethod.Put, GetConnectUrl($"connectors/{name}/config"), config);
        }

        public Task<string> GetAsync(string user, string path) => SendAsync(user, HttpMethod.Get, GetConnectUrl(path));

        public Task<string> ResumeAsync(string user, string name) =>
            SendAsync(user, HttpMethod.Put, GetConnectUrl($"connectors/{name}/resume"));

        public Task WhenStatusAsync(string user, string name, string expected) => Wait.UntilAsync(
            () => GetAsync(user, $"connectors/{name}/status"),
            text => text.Contains(expected, StringComparison.Ordinal),
            text => text);

        public Task<string> RunSqlAsync(string user, string ksql) =>
            SendAsync(user, HttpMethod.Post, new Uri(_node.AddressOf(SqlModule.Port)!, "ksql"), new { ksql });

        private Uri GetConnectUrl(string path) => new(_node.AddressOf(ConnectModule.Port)!, path);

        private async Task<string> SendAsync(string user, HttpMethod method, Uri url, object? body = null)
        {
            using var request = new HttpRequestMessage(method, url);
            request.Headers.Authorization =
                new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:secret")));
            request.Content = body is null ? null : JsonContent.Create(body);
            using var response = await _http.SendAsync(request);
            return await response.Content.ReadAsStringAsync();
        }
    }
}
