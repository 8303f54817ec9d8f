using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Health;
using Milena.Host.Services;
using Milena.Node;
using Milena.Security;
using Milena.Security.Auditing;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Access;

/// <summary>The audit topic records each client's Kafka and HTTP operations, with the client's address.</summary>
public sealed class AuditTests : IDisposable
{
    private const string Topic = "who-did-what";

    private readonly TestCertificates _certificates = new();
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("milena-audit-");

    public void Dispose()
    {
        _certificates.Dispose();
        _data.Delete(recursive: true);
    }

    [Fact]
    public async Task The_audit_topic_records_changes_denials_and_failed_logins_but_not_its_own_traffic()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(1, join: "", more:
        [
            "--rest-listen", "127.0.0.1:0", "--connect-listen", "127.0.0.1:0",
            "--set", $"milena.audit.topic={Topic}",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "super.users=User:ANONYMOUS;Service:connect",
            "--set", "milena.http.authentication=basic",
            "--set", "group.initial.rebalance.delay.ms=0",
            "--set", "offsets.topic.num.partitions=1",
        ]);
        await using var client = node.CreateClient();

        // Make changes as a super user, then send HTTP requests that fail authentication or authorization.
        await client.Admin.CreateTopicAsync("orders");
        await client.Admin.SetScramPasswordAsync("alice", "a secret");
        await client.Admin.CreateAclsAsync(
            [new AclRule(AclResourceType.Topic, "orders", "User:bob", AclOperation.Read)]);
        await client.Admin.AlterQuotasAsync(
            new QuotaEntity("bob", QuotaEntity.Default),
            new Dictionary<string, double?> { ["producer_byte_rate"] = 1_000_000 });
        await client.SendAsync("orders", "key", "2 apples");
        using var http = new HttpClient { Timeout = Wait.Timeout };
        Assert.Equal(
            HttpStatusCode.Unauthorized,
            await SendAndGetStatusAsync(
                http, node.AddressOf(RestModule.Port)!, HttpMethod.Get, "/topics", "alice:a wrong one"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAndGetStatusAsync(
            http, node.AddressOf(RestModule.Port)!, HttpMethod.Post, "/topics/orders", "alice:a secret"));
        Assert.Equal(
            HttpStatusCode.Forbidden,
            await SendAndGetStatusAsync(
                http,
                node.AddressOf(ConnectModule.Port)!,
                HttpMethod.Delete,
                "/connectors/none?token=hidden",
                "alice:a secret"));
        await client.Admin.DeleteTopicAsync("orders");

        // Read the audit events up to the topic deletion, which was the last operation.
        var events = new List<string>();
        var allEventsJson = new StringBuilder();
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        await node.WhenAsync(image => image.FindTopic(Topic) is not null);
        await foreach (var record in client.ConsumeAsync<string, string>(
            Topic, group: "auditors", cancellation: timeout.Token))
        {
            var json = JsonNode.Parse(record.Value!)!;
            var data = json["data"]!;
            Assert.Equal(
                "application/cloudevents+json; charset=UTF-8",
                Encoding.UTF8.GetString(record.Headers.Single(header => header.Key == "content-type").Value!));
            Assert.Equal("127.0.0.1", (string?)data["requestMetadata"]!["clientAddress"]![0]!["ip"]);
            events.Add(data["authorizationInfo"] is { } decision
                ? $"{data["authenticationInfo"]!["principal"]} {decision["operation"]} {decision["resourceName"]} {decision["granted"]}"
                : $"{data["methodName"]} {data["result"]!["status"]}");
            allEventsJson.Append(record.Value);
            if ((string?)data["methodName"] == "kafka.DeleteTopics")
            {
                break;
            }
        }

        Assert.Equal(
        [
            "User:ANONYMOUS Create orders true",
            "User:ANONYMOUS Alter kafka-cluster true",
            "User:ANONYMOUS AlterConfigs kafka-cluster true",
            "http.Authentication UNAUTHENTICATED",
            "User:alice Describe orders false",
            "User:alice Alter kafka-cluster false",
            "User:ANONYMOUS Delete orders true",
        ], events.Distinct());
        Assert.Contains("Connect.DELETE /connectors/{connector}", allEventsJson.ToString(), StringComparison.Ordinal);
        Assert.Contains("\"about\":[\"User:alice\"]", allEventsJson.ToString(), StringComparison.Ordinal);
        Assert.Contains(
            "\"about\":[\"Allow User:bob Read on Literal Topic 'orders' from *\"]",
            allEventsJson.ToString(),
            StringComparison.Ordinal);
        Assert.Contains(
            "\"about\":[\"user bob, client-id <default>\"]", allEventsJson.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("secret", allEventsJson.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("a wrong one", allEventsJson.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("hidden", allEventsJson.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Events_wait_on_the_disk_and_are_written_in_order_after_a_restart()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(1, join: "", more:
        [
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "allow.everyone.if.no.acl.found=true",
            "--set", "group.initial.rebalance.delay.ms=0",
            "--set", "offsets.topic.num.partitions=1",
        ]);
        await using var client = node.CreateClient();
        await client.Admin.CreateTopicAsync(Topic, 1, 1, new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        // Once the topic has an ACL, every operation without an ACL is denied, so the audit service cannot write.
        await client.Admin.CreateAclsAsync([Rule(AclOperation.Read), Rule(AclOperation.AlterConfigs)]);
        const int Events = 1_200;
        using var logs = new CapturedLogs();
        var time = new PausingClock();
        var (trail, service) = await StartServiceAsync(_data.FullName, NodePart.Child);
        for (var number = 0; number < Events; number++)
        {
            AddDeletion($"{number}");
        }

        Assert.Equal(AuditTrail.Window, await time.NextPauseAsync());
        await time.NextPauseAsync();
        Assert.Contains(logs.Messages, line => line.Contains("wait", StringComparison.Ordinal));
        await service.KillAsync().InTime();

        // A compacted topic rejects the events, because they have no key. That must not lose them either.
        await client.Admin.CreateAclsAsync([Rule(AclOperation.Write)]);
        await node.WhenAsync(image => image.Access.Rules.Count == 3);
        time = new PausingClock();
        (trail, service) = await StartServiceAsync(_data.FullName, NodePart.Whole);
        AddDeletion("after the restart");
        await time.NextPauseAsync();
        await time.NextPauseAsync();
        await client.Admin.AlterConfigAsync(ConfigResource.Topic(Topic), "cleanup.policy", "delete");
        await Wait.UntilAsync(
            () => Record.ExceptionAsync(async () => await client.SendAsync<string, string>(Topic, null, "probe")),
            error => error is null);

        // Stopping ends the retry backoff. The test clock does not advance, so the final flush cannot time out.
        await service.StopAsync().InTime();
        Assert.Empty(_data.EnumerateFiles("*", SearchOption.AllDirectories));

        // A file in the place of the data directory stands for a failed disk.
        var failedDisk = Path.Combine(_data.FullName, "file");
        await File.WriteAllTextAsync(failedDisk, "");
        (trail, service) = await StartServiceAsync(failedDisk, NodePart.Whole);
        AddDeletion("without a disk");
        await service.StopAsync().InTime();

        var names = await client.ConsumeAsync<string, string>(Topic, group: "auditors", cancellation: Wait.Token())
            .Where(record => record.Value != "probe")
            .Select(record => (string?)JsonNode.Parse(record.Value!)!["data"]!["authorizationInfo"]!["resourceName"])
            .TakeWhile(name => name != "without a disk")
            .ToListAsync();
        Assert.Equal([.. Enumerable.Range(0, Events).Select(number => $"{number}"), "after the restart"], names);

        async Task<(AuditTrail, AuditService)> StartServiceAsync(string directory, NodePart part)
        {
            var newTrail = new AuditTrail(Topic, AuditedKinds.Management, time);
            var newService = new AuditService(
                newTrail,
                () => new AuditSpool(newTrail, directory, "cluster", part, logs),
                () => node.CreateClient(),
                () => Task.CompletedTask,
                time,
                logs);
            await newService.StartAsync(default);
            return (newTrail, newService);
        }

        void AddDeletion(string topic) =>
            trail.Add(
                new AuditEvent.Decision(
                    trail.Now, "kafka.DeleteTopics", Principal.User("alice"), "10.0.0.1", Operation.Delete,
                    Resource.Topic(topic), IsGranted: true));
    }

    [SkippableFact]
    public async Task A_full_spool_stops_the_changes_of_users_until_an_administrator_repairs_the_topic()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts a node, and waits for the delay of several requests.");
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(1, join: "", more:
        [
            "--registry-listen", "127.0.0.1:0",
            "--set", $"milena.audit.topic={Topic}",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "super.users=User:ANONYMOUS",
        ]);
        await using var administrator = node.CreateClient();
        await using var user = node.Context.CreateClient("application");
        await administrator.Admin.CreateTopicAsync("orders");
        await administrator.Admin.SetScramPasswordAsync("alice", "a secret");
        await administrator.Admin.CreateAclsAsync(
            [new AclRule(AclResourceType.Topic, "orders", "Service:application", AclOperation.All)]);
        await node.WhenAsync(image => image.FindTopic(Topic) is not null);
        await administrator.Admin.AlterConfigAsync(ConfigResource.Topic(Topic), "max.message.bytes", "100");

        // Names that JSON escapes make each event about 30 kB.
        var trail = node.Context.Http.Security!.Audit!;
        var change = new AuditEvent.Decision(
            trail.Now, "kafka.CreateAcls", Principal.Anonymous, "10.0.0.1", Operation.Alter, Resource.Cluster, true)
        {
            About = [.. Enumerable.Repeat(new string('\u0001', 256), 20)],
        };
        for (var bytes = 0L; bytes < AuditTrail.FullBytes; bytes += 30_000)
        {
            trail.Add(change);
        }

        await Wait.UntilAsync(() => trail.IsFull);
        await user.SendAsync("orders", "key", "2 apples");
        var deletion = user.Admin.DeleteTopicAsync("orders");
        using var http = new HttpClient { Timeout = Wait.Timeout };
        var status = await SendAndGetStatusAsync(
            http, node.AddressOf(RegistryModule.Port)!, HttpMethod.Delete, "/subjects/orders-value", "alice:a secret");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, status);
        await Assert.ThrowsAsync<ClientException>(() => deletion);
        Assert.NotNull(node.Metadata.Current.FindTopic("orders"));

        await administrator.Admin.AlterConfigAsync(ConfigResource.Topic(Topic), "max.message.bytes", "1000000");
        await Wait.UntilAsync(() => !trail.IsFull);
        await user.Admin.DeleteTopicAsync("orders");
    }

    [Fact]
    public async Task A_client_certificate_maps_to_the_same_principal_over_http_as_on_a_Kafka_listener()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(1, join: "", more:
        [
            "--registry-listen", "127.0.0.1:0",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "super.users=User:ANONYMOUS",
            "--set", "milena.http.tls=true",
            "--set", $"ssl.keystore.location={_certificates.IssueFile("node.pem", "CN=node")}",
            "--set", $"ssl.truststore.location={_certificates.Authority}",
            "--set", "ssl.client.auth=required",
            "--set", "ssl.principal.mapping.rules=RULE:^CN=(.*?),.*$/$1/L",
        ]);
        await using var client = node.CreateClient();
        await client.Admin.CreateTopicAsync("orders");
        await client.Admin.CreateAclsAsync(
            [new AclRule(AclResourceType.Topic, "orders", "User:alice", AclOperation.Write)]);
        Assert.Equal(HttpStatusCode.OK, await RegisterAsync(node, "CN=Alice,O=Acme"));
        Assert.Equal(HttpStatusCode.Forbidden, await RegisterAsync(node, "CN=Bob,O=Acme"));
        // No principal mapping rule matches a subject without a CN.
        Assert.Equal(HttpStatusCode.Unauthorized, await RegisterAsync(node, "O=Acme"));
        await Assert.ThrowsAsync<HttpRequestException>(() => RegisterAsync(node, null));

        // The metrics port takes the same certificates, and a probe needs none.
        await using var health = await HealthEndpoints.StartAsync(
            new HostPort("127.0.0.1", 0), node.Context.Configuration, NullLoggerFactory.Instance);
        health.Node = node.Health;
        await client.Admin.CreateAclsAsync(
            [new AclRule(AclResourceType.Cluster, "kafka-cluster", "User:alice", AclOperation.Describe)]);
        var drain = new Uri(health.Address, "/drain");
        Assert.Equal(HttpStatusCode.OK, await SendWithCertificateAsync(drain, "CN=Alice,O=Acme"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendWithCertificateAsync(drain, "CN=Bob,O=Acme"));
        var probe = new Uri($"http://{health.Address.Authority}/health/live");
        Assert.Equal(HttpStatusCode.OK, await SendWithCertificateAsync(probe, subject: null));
    }

    private static AclRule Rule(AclOperation operation) =>
        new(AclResourceType.Topic, Topic, "User:ANONYMOUS", operation);

    private Task<HttpStatusCode> RegisterAsync(MilenaNode node, string? subject) => SendWithCertificateAsync(
        new Uri(node.AddressOf(RegistryModule.Port)!, "/subjects/orders-value/versions"), subject, """{"schema":"\"int\""}""");

    /// <param name="json">The body of a POST request; null for a GET request.</param>
    private async Task<HttpStatusCode> SendWithCertificateAsync(Uri address, string? subject, string? json = null)
    {
        using var certificate = subject is null ? null : _certificates.IssueForTls(subject);
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.RemoteCertificateValidationCallback = (_, presented, _, _) =>
            presented?.Subject == "CN=node";
        handler.SslOptions.ClientCertificates = certificate is null ? [] : [certificate];
        using var http = new HttpClient(handler) { Timeout = Wait.Timeout };
        using var request = new HttpRequestMessage(json is null ? HttpMethod.Get : HttpMethod.Post, address);
        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        using var response = await http.SendAsync(request);
        return response.StatusCode;
    }

    private static async Task<HttpStatusCode> SendAndGetStatusAsync(
        HttpClient http, Uri address, HttpMethod method, string path, string login)
    {
        using var request = new HttpRequestMessage(method, new Uri(address, path));
        request.Headers.Authorization = new AuthenticationHeaderValue(
            "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        request.Content = method == HttpMethod.Post
            ? new StringContent(
                """{"records":[{"value":"MQ=="}]}""", Encoding.UTF8, "application/vnd.kafka.binary.v2+json")
            : null;
        using var response = await http.SendAsync(request);
        return response.StatusCode;
    }
}
