using Milena.Client;
using Milena.Data.Modules;
using Milena.Host.Modules;
using Milena.Model;
using Milena.Node;
using Milena.Protocol;
using Milena.Security;
using Milena.Support;
using Milena.Support.Nodes;
using Milena.Wire;

namespace Milena.MultiNode.Tests.Access;

/// <summary>Tests a cluster with ACLs in which brokers and clients log in by their certificates.</summary>
[Trait("Set", "Full")]
public sealed class BrokerCertificateLoginTests
{
    [Fact]
    public async Task Services_and_users_have_their_own_rights_at_every_broker_and_clients_cannot_act_as_others()
    {
        using var certificates = new TestCertificates();
        string[] settings =
        [
            "milena.cluster-tls=true",
            "milena.remoting-listener=PLAINTEXT",
            "listener.security.protocol.map=PLAINTEXT:SSL",
            $"ssl.keystore.location={certificates.IssueFile("node.pem", "CN=node")}",
            $"ssl.truststore.location={certificates.Authority}",
            "ssl.client.auth=required",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:CN=node;User:CN=admin",
            "milena.http.authentication=basic",
        ];
        string[] arguments = [.. settings.SelectMany(setting => new[] { "--set", setting })];
        await using var cluster = new InProcessCluster(1, 2) { Modules = NodeModules.All };
        await Task.WhenAll(
            cluster.StartAsync(1, more: [.. arguments, RestModule.Port.Option, "127.0.0.1:0"]),
            cluster.StartAsync(2, more: arguments));
        await Task.WhenAll(cluster[1].WhenBrokersAreAsync(1, 2), cluster[2].WhenBrokersAreAsync(1, 2));
        await using var admin = MilenaClient.Connect(
            cluster.BootstrapServers, new ClientOptions { Security = LoginOf("CN=admin") });
        await admin.Admin.CreateTopicAsync("orders", partitions: 2, replicationFactor: 1);
        await admin.Admin.CreateAclsAsync(
        [
            new AclRule(AclResourceType.Topic, "orders", "User:*", AclOperation.Describe),
            new AclRule(AclResourceType.Topic, "orders", "User:CN=alice", AclOperation.Write),
            new AclRule(AclResourceType.Topic, "orders", "Service:reports", AclOperation.Describe),
        ]);
        await Task.WhenAll(new[] { 1, 2 }.Select(id => cluster[id].WhenAsync(image => image.Access.Rules.Count == 3)));
        await cluster.WhenLeadersServeAsync(1, "orders");
        var partitions = cluster[1].Metadata.Current.FindTopic("orders")!.Partitions;
        var remote = partitions.Index().Single(partition => partition.Item.Leader == 2).Index;

        Assert.Equal(ErrorCode.None, await InitProducerAsAsync(new Requester(Principal.User("CN=alice"), "10.0.0.7")));
        Assert.NotEqual(ErrorCode.None, await InitProducerAsAsync(new Requester(Principal.User("bob"), "10.0.0.7")));
        Assert.NotEqual(ErrorCode.None, await InitProducerAsAsync(NodeContext.RequesterOf("reports")));

        var ofAlice = LoginOf("CN=alice");
        var asNode = new ClientSecurity(ofAlice).AsByCertificate("User:CN=node");
        var error = await Assert.ThrowsAsync<IOException>(() => WireConnection.ConnectAsync(
            "127.0.0.1", cluster[2].Bound[0].Port, "test", Wait.Timeout, CancellationToken.None, asNode));
        Assert.Contains("not in its super.users", error.Message, StringComparison.Ordinal);

        await using var overAkka = MilenaClient.Connect(
            $"akka.ssl.tcp://milena@127.0.0.1:{cluster.ClusterPortOf(1)}", new ClientOptions { Security = ofAlice });
        await overAkka.SendAsync("orders", "a", "allowed", partition: remote).AsTask().InTime();
        await Assert.ThrowsAsync<ClientException>(() => overAkka.Admin.DeleteTopicAsync("orders").InTime());

        SecurityOptions LoginOf(string subject) => new()
        {
            Tls = new()
            {
                TrustStoreFile = certificates.Authority,
                KeyStoreFile = certificates.IssueFile($"{subject}.pem", subject),
            },
        };

        // The other broker gives a producer id only to a principal that may write to some topic.
        async Task<ErrorCode> InitProducerAsAsync(Requester requester)
        {
            var (transport, _) = cluster[1].Context.Cluster.Reach(requester);
            await using var connection = await transport.ConnectAsync(
                "127.0.0.1", cluster[2].Bound[0].Port, "test", Wait.Timeout, CancellationToken.None);
            var request = new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = 1000 };
            using var response = await Wait.UntilAsync(
                () => connection.AskAsync<InitProducerIdResponse>(
                    ApiKey.InitProducerId, request, Wait.Timeout, CancellationToken.None),
                answer => answer.Message.ErrorCode is ErrorCode.None or ErrorCode.ClusterAuthorizationFailed);
            return response.Message.ErrorCode;
        }
    }
}
