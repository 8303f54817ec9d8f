using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Support;

namespace Milena.MultiNode.Tests.Access;

public sealed partial class SideEntranceTests
{
    /// <summary>Takes a new connection as far as its first request.</summary>
    private delegate Task<Stream> Opener(NetworkStream plain);

    [SkippableFact]
    public async Task The_processes_listen_only_on_ports_that_these_tests_try()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "it reads the node's sockets from /proc");
        int[] triedElsewhere =
        [
            nodes.Process.Port,
            nodes.AkkaPort,
            nodes.QuorumPort,
            nodes.MetricsAddress.Port,
            .. SecuredNodes.ServicePorts.Select(port => nodes.AddressOf(port.Key).Port),
        ];

        var ports = nodes.ProcessIds.SelectMany(ListeningPorts.Of).ToList();

        Assert.Equal(["postgres"], SecuredNodes.ServicePorts.Where(port => !port.IsHttp).Select(port => port.Key));
        Assert.Empty(triedElsewhere.Except(ports));
        var others = ports.Except(triedElsewhere).ToList();
        switch (nodes.Setup)
        {
            case SecuredSetup.ImageVariables:
                // The brokers' listener needs a certificate.
                var request = ClusterPortProbe.CreateKafkaRequest();
                Assert.False(await IsServedAsync(Assert.Single(others), request, OpenWithoutCertificate("")));
                break;
            case SecuredSetup.HelmChart:
                // The broker has a private Kafka port for its child process.
                var privatePort = Assert.Single(others);
                await AssertKafkaApisNeedLoginAsync(() => Task.FromResult(new WireClient("127.0.0.1", privatePort)));
                break;
            default:
                Assert.Empty(others);
                break;
        }
    }

    [Fact]
    public async Task The_Akka_and_quorum_ports_serve_only_a_node()
    {
        const string UserLogin = $"Module required username={SecuredNodes.Operator} password={SecuredNodes.Password};";
        (ClusterPort Kind, int Number, byte[] Request)[] ports =
        [
            (ClusterPort.Akka, nodes.AkkaPort, ClusterPortProbe.CreateAkkaHandshake()),
            (ClusterPort.Quorum, nodes.QuorumPort, ClusterPortProbe.CreateKafkaRequest()),
        ];
        foreach (var (kind, number, request) in ports)
        {
            var strangers = new Dictionary<string, Opener>
            {
                ["no login"] = plain => Task.FromResult<Stream>(plain),
                ["no certificate"] = OpenWithoutCertificate(""),
                ["a node's greeting and no certificate"] = OpenWithoutCertificate("NODE/1T-"),
                ["a user's password with TLS"] = OpenWithLogin(kind, "SASL_SSL", $"sasl.jaas.config={UserLogin}"),
                ["a user's password"] = OpenWithLogin(kind, "SASL_PLAINTEXT", $"sasl.jaas.config={UserLogin}"),
            };
            foreach (var (name, open) in strangers)
            {
                Assert.False(await IsServedAsync(number, request, open), $"The {kind} port serves a peer with {name}.");
            }

            // This shows that the request is not the reason of the rejections.
            Assert.True(await IsServedAsync(number, request, OpenAsNode(kind)), $"The {kind} port rejects a node.");
        }
    }

    private static async Task<bool> IsServedAsync(int port, byte[] request, Opener open)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port, Wait.Token());
        try
        {
            await using var connection = await open(socket.GetStream());
            return await ClusterPortProbe.IsServedAsync(connection, request);
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            return false;
        }
    }

    /// <param name="greeting">What the peers exchange before TLS; empty for nothing.</param>
    private Opener OpenWithoutCertificate(string greeting) => async plain =>
    {
        var bytes = Encoding.ASCII.GetBytes(greeting);
        await plain.WriteAsync(bytes, Wait.Token());
        await plain.ReadExactlyAsync(bytes, Wait.Token());
        var tls = new SslStream(plain);
        await tls.AuthenticateAsClientAsync(nodes.CreateTlsOptions(), Wait.Token());
        return tls;
    };

    private Opener OpenAsNode(ClusterPort port) => nodes.Setup switch
    {
        SecuredSetup.ServerProperties => OpenWithLogin(port, "SASL_SSL", $"sasl.jaas.config={SecuredStart.NodeLogin}"),
        SecuredSetup.HelmChart => OpenWithLogin(port, "SASL_PLAINTEXT", $"sasl.jaas.config={SecuredStart.NodeLogin}"),
        SecuredSetup.ImageVariables => OpenWithLogin(port, "SSL", "ssl.client.auth=required"),
        _ => OpenWithLogin(port, "SSL", "milena.cluster-tls=true"),
    };

    /// <summary>Logs in as a node does whose listener has this protocol, and which has this further setting.</summary>
    private Opener OpenWithLogin(ClusterPort port, string protocol, string setting)
    {
        string[] settings =
        [
            $"listener.security.protocol.map=PLAINTEXT:{protocol}",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            $"ssl.keystore.location={nodes.PathOf("node-1.pem")}",
            $"ssl.truststore.location={nodes.PathOf("ca.pem")}",
            setting,
        ];
        var commandLine = CommandLine.Parse([], [.. settings.Select(each => $"--set={each}")]);
        var login = ClusterLogin.Of(NodeConfiguration.Load(commandLine, []), TimeProvider.System, NullLogger.Instance)!;
        return plain => login.ConnectAsync(plain, "127.0.0.1", port, Wait.Token());
    }
}
