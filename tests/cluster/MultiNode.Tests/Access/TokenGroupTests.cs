using System.Buffers.Text;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Node;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Access;

[Trait("Set", "Full")]
public sealed class TokenGroupTests : IDisposable
{
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly string _jwksFile = Path.GetTempFileName();

    public void Dispose()
    {
        _key.Dispose();
        File.Delete(_jwksFile);
    }

    /// <remarks>
    /// All tokens belong to the same user. If the proxy reused one token's cached client for another token, the
    /// responses would be wrong.
    /// </remarks>
    [Fact]
    public async Task Token_groups_apply_on_other_brokers_and_only_to_that_token()
    {
        var point = _key.ExportParameters(false).Q;
        var x = Base64Url.EncodeToString(point.X);
        var y = Base64Url.EncodeToString(point.Y);
        await File.WriteAllTextAsync(_jwksFile, $$"""{"keys":[{"kty":"EC","crv":"P-256","x":"{{x}}","y":"{{y}}"}]}""");
        string[] settings =
        [
            "--rest-listen", "127.0.0.1:0",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "super.users=User:broker;User:ANONYMOUS",
            "--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "--set", "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER",
            "--set", "sasl.mechanism.inter.broker.protocol=PLAIN",
            "--set",
            "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"broker\" password=\"secret\";",
            "--set", $"sasl.oauthbearer.jwks.endpoint.url={new Uri(_jwksFile).AbsoluteUri}",
            "--set", "sasl.oauthbearer.expected.issuer=*",
            "--set", "sasl.oauthbearer.expected.audience=*",
            "--set", "confluent.oauth.groups.claim.name=groups",
            "--set", "milena.http.authentication=bearer",
        ];
        await using var cluster = new InProcessCluster(1, 2) { Modules = NodeModules.All };
        await Task.WhenAll(cluster.StartAsync(1, more: settings), cluster.StartAsync(2, more: settings));
        await Task.WhenAll(new[] { 1, 2 }.Select(id => cluster[id].WhenBrokersAreAsync(1, 2)));
        await using var admin = cluster[1].CreateClient();
        await admin.Admin.CreateTopicAsync("orders", partitions: 2, replicationFactor: 1);
        Assert.Equal(
            2,
            (await admin.Admin.DescribeTopicAsync("orders")).Partitions.Select(partition => partition.Leader)
                .Distinct()
                .Count());
        (await admin.Admin.CreateAclsAsync(
        [
            new(AclResourceType.Topic, "orders", "Group:/eu/sales", AclOperation.Write),
            new(AclResourceType.Topic, "orders", "Group:guests", AclOperation.Write, AclPermission.Deny),
            // The producer needs Write on some topic to initialize; otherwise no request would reach the other node.
            new(AclResourceType.Topic, "others", "User:alice", AclOperation.Write),
        ])).ThrowIfFailed();
        await Task.WhenAll(new[] { 1, 2 }.Select(id => cluster[id].WhenAsync(image => image.Access.Rules.Count == 3)));
        await cluster.WhenLeadersServeAsync(1, "orders");

        using var http = new HttpClient { Timeout = Wait.Timeout };
        foreach (var partition in new[] { 0, 1 })
        {
            Assert.Equal(HttpStatusCode.OK, Write(partition, "/eu/sales"));
            Assert.Equal(HttpStatusCode.Forbidden, Write(partition, "/eu/sales", "guests"));
            Assert.Equal(HttpStatusCode.Forbidden, Write(partition));
        }

        await using var client = MilenaClient.Connect(
            cluster.BootstrapServers,
            new ClientOptions
            {
                Security = new()
                {
                    Sasl = new() { Mechanism = "OAUTHBEARER", Token = _ => new(CreateToken(["/eu/sales"])) },
                },
            });
        await client.Admin.DescribeTopicAsync("orders");

        HttpStatusCode Write(int partition, params string[] groups)
        {
            using var request = new HttpRequestMessage(
                HttpMethod.Post,
                new Uri(cluster[1].AddressOf(RestModule.Port)!, $"/topics/orders/partitions/{partition}"));
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", CreateToken(groups));
            request.Content = new StringContent(
                """{"records":[{"value":"MQ=="}]}""", Encoding.UTF8, "application/vnd.kafka.binary.v2+json");
            using var response = http.Send(request);
            return response.StatusCode;
        }
    }

    private string CreateToken(string[] groups)
    {
        var claims = JsonSerializer.SerializeToUtf8Bytes(
            new { sub = "alice", exp = DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeSeconds(), groups });
        var signed = $"{Base64Url.EncodeToString("""{"alg":"ES256"}"""u8)}.{Base64Url.EncodeToString(claims)}";
        lock (_key)
        {
            return $"{signed}.{Base64Url.EncodeToString(_key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256))}";
        }
    }
}
