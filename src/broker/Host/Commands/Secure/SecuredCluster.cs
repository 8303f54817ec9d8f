using System.Security.Cryptography;
using Milena.Host.Configuration;
using Milena.Host.Modules;

namespace Milena.Host.Commands.Secure;

/// <summary>
/// The settings of a cluster whose nodes and clients log in over TLS. Nodes on one host get ports of their own.
/// </summary>
internal sealed class SecuredCluster(IReadOnlyList<string> hosts, string admin, IReadOnlyList<ServicePort> ports)
{
    /// <summary>The user that nodes log in as, to each other.</summary>
    public const string NodeUser = "node";

    private const int KafkaPort = 9092;
    private const int ClusterPort = 4053;
    private const int MetricsPort = 9404;
    private const int SchemaRegistryPort = 8081;

    /// <summary>Each node also takes the port above its cluster port, for the metadata quorum.</summary>
    public const int ClusterPortStep = 2;

    public const int ServicePortStep = 10;

    private readonly string _adminPassword = GeneratePassword();
    private readonly string _nodePassword = GeneratePassword();

    private string BootstrapServers => ListAddresses(KafkaPort);

    /// <param name="number">The node's number, starting at 1.</param>
    public string NodeProperties(int number)
    {
        var index = number - 1;
        var serviceAddresses = ports.Select(
            port => $"{port.Setting}={GetAddress(index, port.DefaultPort, ServicePortStep)}");
        return $"""
            # Node {number} of {hosts.Count}. Paths are those of the folder that the node starts in.
            node.id={number}
            log.dirs=data-{number}
            listeners=CLIENTS://{GetAddress(index, KafkaPort)}
            listener.security.protocol.map=CLIENTS:SASL_SSL

            # Clients authenticate as users of the cluster, and nodes as "{NodeUser}" with the password below.
            sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN
            inter.broker.listener.name=CLIENTS
            sasl.mechanism.inter.broker.protocol=PLAIN
            listener.name.clients.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="{NodeUser}" password="{_nodePassword}";
            ssl.keystore.location=node-{number}.pem
            ssl.truststore.location=ca.pem

            # Users may do what ACLs say: milena acl allow --help
            # Connectors and SQL work as services of their own, which check the permissions of their users first.
            authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
            super.users=User:{admin};User:{NodeUser};Service:connect;Service:sql
            {NodeKeys.AddScram}=SCRAM-SHA-512,SCRAM-SHA-256=[name={admin},password={_adminPassword}]

            {NodeKeys.ClusterListen}={GetAddress(index, ClusterPort, ClusterPortStep)}
            {NodeKeys.Join}={ListAddresses(ClusterPort, ClusterPortStep)}
            {NodeKeys.ClusterTls}=true
            {NodeKeys.ClusterTlsName}={NodeCertificate.NodeName}
            listener.name.cluster.ssl.truststore.location=ca.pem
            {NodeKeys.RemotingListener}=CLIENTS
            {NodeKeys.MetricsListen}=127.0.0.1:{MetricsPort + CountEarlierNodesOnHost(index)}
            {string.Join('\n', serviceAddresses)}
            {NodeKeys.HttpAuthentication}=basic
            {NodeKeys.HttpTls}=true

            """;
    }

    /// <summary>For Java's clients and tools, and for <c>milena</c>.</summary>
    public string ClientProperties(string authority) => $"""
        bootstrap.servers={BootstrapServers}
        security.protocol=SASL_SSL
        ssl.truststore.type=PEM
        ssl.truststore.location={authority.Replace("\\", "\\\\", StringComparison.Ordinal)}
        sasl.mechanism=SCRAM-SHA-512
        sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="{admin}" password="{_adminPassword}";
        # The schema registry, connectors and SQL take the same user.
        basic.auth.credentials.source=SASL_INHERIT
        schema.registry.url=https://{new HostPort(hosts[0], SchemaRegistryPort)}

        """;

    /// <summary>
    /// Client settings for librdkafka, on which Confluent's clients for .NET, Python and Go are built. They use PLAIN,
    /// because the broker rejects the SCRAM logins of librdkafka versions before 2.6.1.
    /// </summary>
    public string LibrdkafkaProperties(string authority) => $"""
        bootstrap.servers={BootstrapServers}
        security.protocol=SASL_SSL
        ssl.ca.location={authority}
        sasl.mechanism=PLAIN
        sasl.username={admin}
        sasl.password={_adminPassword}

        """;

    /// <param name="step">The distance between the ports of two nodes on the same host.</param>
    private HostPort GetAddress(int index, int basePort, int step = 1) =>
        new(hosts[index], basePort + (step * CountEarlierNodesOnHost(index)));

    private string ListAddresses(int basePort, int step = 1) =>
        string.Join(',', Enumerable.Range(0, hosts.Count).Select(index => GetAddress(index, basePort, step)));

    private int CountEarlierNodesOnHost(int index) => hosts.Take(index).Count(host => host == hosts[index]);

    /// <summary>Uses only letters and digits, which need no escaping in settings or shells.</summary>
    public static string GeneratePassword() =>
        RandomNumberGenerator.GetString("ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz23456789", 24);
}
