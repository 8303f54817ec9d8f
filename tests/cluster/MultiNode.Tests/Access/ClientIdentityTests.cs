using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Node;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Access;

/// <summary>A client keeps its own principal, whichever address it connects from, and the audit records it.</summary>
[Trait("Set", "Full")]
public sealed class ClientIdentityTests : IDisposable
{
    private readonly TestCertificates _clientCertificates = new();
    private readonly TestCertificates _nodeCertificates = new("CA of the nodes");

    public void Dispose()
    {
        _clientCertificates.Dispose();
        _nodeCertificates.Dispose();
    }

    [Theory]
    [InlineData("Service:audit")]
    [InlineData("From:10.0.0.7/User:bob")]
    public async Task A_client_cannot_impersonate_another_principal_even_without_an_authorizer(string actAs)
    {
        const string login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"broker\" password=\"among brokers\" user_broker=\"among brokers\" user_alice=\"secret\";";
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        await cluster.StartAsync(1, join: "", more:
        [
            "--set", "milena.audit.topic=audit",
            "--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "--set", "sasl.enabled.mechanisms=PLAIN",
            "--set", "sasl.mechanism.inter.broker.protocol=PLAIN",
            "--set", $"sasl.jaas.config={login}",
        ]);
        await using var client = MilenaClient.Connect(cluster.BootstrapServers, new ClientOptions
        {
            Security = new()
            {
                Sasl = new() { Mechanism = "PLAIN", User = "alice", Password = "secret", ActAs = actAs },
            },
        });
        await Assert.ThrowsAsync<ClientException>(() => client.Admin.CreateTopicAsync("unseen").InTime());
    }

    [Fact]
    public async Task The_audit_topic_grows_to_three_replicas_as_nodes_join()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        string[] settings = ["--set", "milena.audit.topic=audit"];
        await using var client = (await cluster.StartAsync(1, more: settings)).CreateClient();
        await client.Admin.CreateTopicAsync("orders", partitions: 1, replicationFactor: 1);
        await cluster[1].WhenAsync(image => image.FindTopic("audit") is not null);
        await cluster.StartAsync(2, more: settings);
        await cluster.StartAsync(3, more: settings);
        await cluster[1].WhenAsync(image => image.FindTopic("audit")!.Partitions[0].Isr.Length == 3);
    }

    [Fact]
    public async Task A_user_can_access_their_REST_consumer_from_another_address()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(
            1, join: "", more: ["--rest-listen", "127.0.0.1:0", "--set", "milena.http.authentication=basic"]);
        await using var client = node.CreateClient();
        await client.Admin.SetScramPasswordAsync("alice", "secret");
        using var firstClient = CreateHttpClientBoundTo("127.0.0.1");
        using var secondClient = CreateHttpClientBoundTo("127.0.0.2");
        using var settings =
            new StringContent("""{"name":"one","format":"json"}""", Encoding.UTF8, "application/vnd.kafka.v2+json");
        using var created =
            await firstClient.PostAsync(new Uri(node.AddressOf(RestModule.Port)!, "/consumers/billing"), settings);
        Assert.Equal(HttpStatusCode.OK, created.StatusCode);
        using var found = await secondClient.GetAsync(
            new Uri(node.AddressOf(RestModule.Port)!, "/consumers/billing/instances/one/subscription"));
        Assert.Equal(HttpStatusCode.OK, found.StatusCode);
    }

    [Fact]
    public async Task Services_find_each_other_after_a_renewal_and_a_revoked_client_is_refused()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(1, join: "", more:
        [
            "--connect-listen", "127.0.0.1:0", "--sql-listen", "127.0.0.1:0",
            "--set", "milena.http.tls=true",
            "--set", $"ssl.keystore.location={_nodeCertificates.IssueFile("node.pem", "CN=node")}",
            // Nodes and clients have different CAs, as when nodes use a public CA and clients use a company CA.
            "--set", $"ssl.truststore.location={_clientCertificates.Authority}",
            "--set", "ssl.client.auth=required",
            "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
            "--set", $"ksql.connect.request.timeout.ms={Wait.Timeout.TotalMilliseconds}",
        ]);
        _nodeCertificates.IssueFile("node.pem", "CN=renewed");
        using var certificate = _clientCertificates.Issue("CN=alice");
        await Wait.UntilAsync(
            () => ExecuteStatement("SHOW STREAMS;") is (HttpStatusCode.OK, "CN=renewed"),
            () => "SQL has started, and shows the new certificate");
        // This statement makes the SQL service call the Connect service for the first time.
        Assert.Equal(HttpStatusCode.OK, ExecuteStatement("SHOW CONNECTORS;").Status);

        // A revocation reaches a connection that is kept alive. A new connection would fail in its handshake.
        using var keptHandler = new SocketsHttpHandler { PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan };
        keptHandler.SslOptions.RemoteCertificateValidationCallback = (_, served, _, _) => served is not null;
        keptHandler.SslOptions.ClientCertificates = [certificate];
        using var kept = new HttpClient(keptHandler) { Timeout = Wait.Timeout };
        Assert.Equal(HttpStatusCode.OK, await GetInfoAsync());
        await File.AppendAllTextAsync(_clientCertificates.Authority, $"\n{_clientCertificates.Revoke(certificate)}\n");
        await Wait.UntilAsync(async () => await GetInfoAsync() == HttpStatusCode.Unauthorized, () => "the revocation");
        await Assert.ThrowsAsync<HttpRequestException>(GetInfoAsync);

        async Task<HttpStatusCode> GetInfoAsync()
        {
            using var response = await kept.GetAsync(new Uri(node.AddressOf(SqlModule.Port)!, "/info"));
            return response.StatusCode;
        }

        (HttpStatusCode Status, string? Served) ExecuteStatement(string statement)
        {
            string? served = null;
            using var handler = new SocketsHttpHandler();
            handler.SslOptions.RemoteCertificateValidationCallback = (_, serverCertificate, _, _) =>
            {
                served = serverCertificate?.Subject;
                return served is not null;
            };
            handler.SslOptions.ClientCertificates = [certificate];
            using var http = new HttpClient(handler) { Timeout = Wait.Timeout };
            using var request = new HttpRequestMessage(
                HttpMethod.Post, new Uri(node.AddressOf(SqlModule.Port)!, "/ksql"))
            {
                Content = new StringContent($$"""{"ksql":"{{statement}}"}""", Encoding.UTF8, "application/json")
            };
            using var response = http.Send(request);
            return (response.StatusCode, served);
        }
    }

    private static HttpClient CreateHttpClientBoundTo(string address)
    {
        var http = new HttpClient(new SocketsHttpHandler
        {
            ConnectCallback = async (context, cancellation) =>
            {
                var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
                socket.Bind(new IPEndPoint(IPAddress.Parse(address), 0));
                await socket.ConnectAsync(context.DnsEndPoint, cancellation);
                return new NetworkStream(socket, ownsSocket: true);
            },
        })
        {
            Timeout = Wait.Timeout,
        };
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue(
            "Basic", Convert.ToBase64String("alice:secret"u8));
        return http;
    }
}
