using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Node;
using Milena.Operations.Modules.Consoles;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Clients of a node's HTTP services must authenticate, and are subject to the cluster's ACLs.</summary>
[Trait("Set", "Full")]
public sealed class HttpLoginTests
{
    /// <summary>
    /// One read and one write request for each service. Columns: service, method, path, body, required operation,
    /// resource, and the status that an authorized client receives.
    /// </summary>
    private const string Requests = """
        registry | POST   | /subjects/orders-value/versions      | {"schema":"\"int\""}                | Write    | Topic orders | 200
        registry | GET    | /subjects/orders-value/versions      |                                     | Describe | Topic orders | 200
        rest     | POST   | /topics/orders                       | {"records":[{"value":"MQ=="}]}      | Write    | Topic orders | 200
        rest     | GET    | /topics/orders/partitions            |                                     | Describe | Topic orders | 200
        connect  | DELETE | /connectors/none                     |                                     | Alter    | Cluster      | 404
        connect  | GET    | /connectors                          |                                     | Describe | Cluster      | 200
        sql      | POST   | /ksql                                | {"ksql":"CREATE TYPE IF NOT EXISTS id AS INTEGER;"} | Alter | Cluster | 200
        sql      | POST   | /ksql                                | {"ksql":"SHOW PROPERTIES;"}         | Describe | Cluster      | 200
        console  | POST   | /_blazor/negotiate?negotiateVersion=1 |                                    | Describe | Cluster      | 200
        console  | GET    | /topics                              |                                     | Describe | Cluster      | 200
        """;

    private static readonly string[] Settings =
    [
        "--registry-listen", "127.0.0.1:0", "--rest-listen", "127.0.0.1:0", "--connect-listen", "127.0.0.1:0",
        "--sql-listen", "127.0.0.1:0",
        "--console-listen", "127.0.0.1:0",
        "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "--set", "super.users=User:admin;User:ANONYMOUS;Service:connect;Service:sql",
        "--set", "milena.http.authentication=basic",
        "--set", "milena.connect.files.folders=.",
        "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
    ];

    [Fact]
    public async Task Each_request_requires_authentication_and_its_permission()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(1, join: "", more: Settings);
        await using var client = node.CreateClient();
        await client.Admin.CreateTopicAsync("orders");
        var rows = Requests.Split('\n').Select(line => line.Split('|', StringSplitOptions.TrimEntries)).ToList();
        await Task.WhenAll(
            rows.Select((_, row) => $"user-{row}").Concat(["admin", "nothing"])
                .Select(user => client.Admin.SetScramPasswordAsync(user, $"{user}'s secret")));
        await client.Admin.CreateAclsAsync(rows.Select((row, index) =>
        {
            var isCluster = row[5] == "Cluster";
            var type = isCluster ? AclResourceType.Cluster : AclResourceType.Topic;
            var name = isCluster ? "kafka-cluster" : row[5].Split(' ')[1];
            return new AclRule(type, name, $"User:user-{index}", Enum.Parse<AclOperation>(row[4]));
        }));

        var actual = new List<string>();
        var expected = new List<string>();
        using var http = new HttpClient { Timeout = Wait.Timeout };
        foreach (var (index, row) in rows.Index())
        {
            var statuses = new List<int>();
            foreach (var login
                in new[]
                {
                    null,
                    "admin:wrong",
                    "nothing:nothing's secret",
                    $"user-{index}:user-{index}'s secret",
                    "admin:admin's secret",
                })
            {
                using var response = await RequestAsync(http, () => CreateRequest(node, row, login));
                statuses.Add((int)response.StatusCode);
                if (row[0] != "console"
                    && response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
                {
                    Assert.Equal(
                        response.StatusCode == HttpStatusCode.Unauthorized ? 401 : 40301,
                        (int?)JsonNode.Parse(await response.Content.ReadAsStringAsync())!["error_code"] ?? 40301);
                    Assert.Equal(
                        response.StatusCode == HttpStatusCode.Unauthorized,
                        response.Headers.WwwAuthenticate.Any(challenge => challenge.Scheme == "Basic"));
                }
            }

            actual.Add($"{row[0]} {row[1]} {row[2]}: {string.Join(' ', statuses)}");
            expected.Add($"{row[0]} {row[1]} {row[2]}: 401 401 403 {row[6]} {row[6]}");
        }

        Assert.Equal(expected, actual);

        // A user that may describe connectors but not alter them does not see their passwords.
        const string stopped = """{"name":"copy","initial_state":"STOPPED","config":{"connector.class":"FileStreamSink","topics":"orders","file":"copy.txt","archive.password":"geheim"}}""";
        Assert.Equal(
            HttpStatusCode.Created,
            GetStatus(node, http, ["connect", "POST", "/connectors", stopped], "admin:admin's secret"));
        foreach (var path in new[] { "/connectors/copy", "/connectors/copy/config", "/connectors?expand=info" })
        {
            using var shown =
                await http.SendAsync(CreateRequest(node, ["connect", "GET", path, ""], "admin:admin's secret"));
            Assert.Contains("geheim", await shown.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            using var hidden =
                await http.SendAsync(CreateRequest(node, ["connect", "GET", path, ""], "user-5:user-5's secret"));
            Assert.Contains(
                "\"archive.password\":\"[hidden]\"",
                await hidden.Content.ReadAsStringAsync(),
                StringComparison.Ordinal);
        }

        // Changing a password invalidates the old one, even if it was verified a moment ago.
        await client.Admin.SetScramPasswordAsync("admin", "another secret");
        await cluster.WhenAsync(
            () => GetStatus(node, http, rows[1], "admin:another secret") == HttpStatusCode.OK,
            () => "the new password counts");
        Assert.Equal(HttpStatusCode.Unauthorized, GetStatus(node, http, rows[1], "admin:admin's secret"));
    }

    /// <summary>
    /// Retries while the service responds with 503, because its listener opens before the service has started.
    /// </summary>
    private static Task<HttpResponseMessage> RequestAsync(HttpClient http, Func<HttpRequestMessage> request) =>
        Wait.UntilAsync(
            () => http.SendAsync(request()), response => response.StatusCode != HttpStatusCode.ServiceUnavailable);

    [Fact]
    public async Task Brokers_on_other_nodes_enforce_the_permissions_of_the_REST_proxy_user()
    {
        const string login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"broker\" password=\"among brokers\" user_broker=\"among brokers\" user_alice=\"secret\" user_carol=\"secret\" user_dave=\"secret\";";
        string[] settings =
        [
            "--rest-listen",
            "127.0.0.1:0",
            "--set",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set",
            "super.users=User:broker;User:ANONYMOUS",
            "--set",
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "--set",
            "sasl.enabled.mechanisms=PLAIN",
            "--set",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            "--set",
            $"sasl.jaas.config={login}",
            "--set",
            "milena.http.authentication=basic",
        ];
        await using var cluster = new InProcessCluster(1, 2) { Modules = NodeModules.All };
        await Task.WhenAll(new[] { 1, 2 }.Select(id => cluster.StartAsync(id, more: settings)));
        await Task.WhenAll(new[] { 1, 2 }.Select(id => cluster[id].WhenBrokersAreAsync(1, 2)));
        await using var client = cluster[1].CreateClient();
        await client.Admin.CreateTopicAsync("orders", partitions: 2, replicationFactor: 1);
        Assert.Equal(
            2,
            (await client.Admin.DescribeTopicAsync("orders")).Partitions.Select(partition => partition.Leader)
                .Distinct()
                .Count());
        await client.Admin.CreateAclsAsync(
        [
            new AclRule(AclResourceType.Topic, "orders", "User:alice", AclOperation.Write),
            new AclRule(AclResourceType.Topic, "orders", "User:carol", AclOperation.Describe),
            // The producer needs Write on some topic to initialize; otherwise no request would reach the other node.
            new AclRule(AclResourceType.Topic, "others", "User:carol", AclOperation.Write),
            new AclRule(AclResourceType.Topic, "orders", "User:dave", AclOperation.Write, Host: "127.0.0.2"),
        ]);
        await Task.WhenAll(new[] { 1, 2 }.Select(id => cluster[id].WhenAsync(image => image.Access.Rules.Count == 4)));
        await cluster.WhenLeadersServeAsync(1, "orders");

        using var http = new HttpClient { Timeout = Wait.Timeout };
        using var httpFromAllowedHost = new HttpClient(
            new SocketsHttpHandler { ConnectCallback = ConnectFromSecondLoopbackAddressAsync })
        {
            Timeout = Wait.Timeout,
        };
        http.DefaultRequestHeaders.Add("X-Forwarded-For", "127.0.0.2");
        http.DefaultRequestHeaders.Add("Forwarded", "for=127.0.0.2");
        foreach (var partition in new[] { 0, 1 })
        {
            string[] row =
                ["rest", "POST", $"/topics/orders/partitions/{partition}", """{"records":[{"value":"MQ=="}]}"""];
            Assert.Equal(HttpStatusCode.OK, GetStatus(cluster[1], http, row, "alice:secret"));
            Assert.Equal(HttpStatusCode.Forbidden, GetStatus(cluster[1], http, row, "carol:secret"));
            // Dave's ACL is limited to one host. Both brokers use his real address and ignore forwarding headers.
            Assert.Equal(HttpStatusCode.OK, GetStatus(cluster[1], httpFromAllowedHost, row, "dave:secret"));
            Assert.Equal(HttpStatusCode.Forbidden, GetStatus(cluster[1], http, row, "dave:secret"));
        }
    }

    [Fact]
    public async Task A_node_that_cannot_impersonate_its_http_users_on_other_brokers_fails_to_start()
    {
        await using var cluster = new InProcessCluster(1, 2) { Modules = NodeModules.All };
        var error = await Assert.ThrowsAsync<StartupException>(() => cluster.StartAsync(1, more: Settings));
        Assert.Contains(
            "would have the permissions of this node at the other brokers", error.Message, StringComparison.Ordinal);
    }

    private static async ValueTask<Stream> ConnectFromSecondLoopbackAddressAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Parse("127.0.0.2"), 0));
        await socket.ConnectAsync(context.DnsEndPoint, cancellation);
        return new NetworkStream(socket, ownsSocket: true);
    }

    private static HttpStatusCode GetStatus(MilenaNode node, HttpClient http, string[] row, string login)
    {
        using var response = http.Send(CreateRequest(node, row, login));
        return response.StatusCode;
    }

    private static HttpRequestMessage CreateRequest(MilenaNode node, string[] row, string? login)
    {
        var address = row[0] switch
        {
            "registry" => node.AddressOf(RegistryModule.Port),
            "rest" => node.AddressOf(RestModule.Port),
            "connect" => node.AddressOf(ConnectModule.Port),
            "sql" => node.AddressOf(SqlModule.Port),
            _ => node.AddressOf(ConsoleModule.Port)
        };
        var request = new HttpRequestMessage(new HttpMethod(row[1]), new Uri(address!, row[2]));
        request.Headers.Authorization = login is null
            ? null
            : new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        if (row[3].Length > 0)
        {
            var type = row[0] == "rest" ? "application/vnd.kafka.binary.v2+json" : "application/json";
            request.Content = new StringContent(row[3], Encoding.UTF8, type);
        }

        return request;
    }
}
