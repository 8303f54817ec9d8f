using System.Net;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Network;

namespace Milena.Host;

/// <summary>
/// Finds the addresses that other machines can use without authentication. Each fails the start, or only causes a
/// warning if <c>milena.allow-open-listeners</c> is true.
/// </summary>
internal sealed class OpenAddresses(NodeConfiguration configuration, ILogger log)
{
    private const string HttpRemedy = $"set {NodeKeys.HttpAuthentication}=basic, or let it listen on 127.0.0.1";

    /// <summary>Checks all addresses except the Kafka listeners, which <see cref="ListenerSecurity"/> checks.</summary>
    /// <exception cref="StartupException">An address is open although that is forbidden.</exception>
    public void CheckNonKafkaAddresses()
    {
        CheckClusterAddresses();
        CheckRemotingListener();
        CheckMetricsAddress();
        CheckForwardedPermissions();
        CheckServicePorts();
    }

    private void CheckClusterAddresses()
    {
        if (configuration is { Remote: null, IsClusterLoginOptional: true })
        {
            NodeLog.OpenToEverybody(
                log, "the Akka and quorum ports let in every node", $"remove {NodeKeys.ClusterLogin} when all nodes have it");
        }

        var hasPlainCluster = configuration is { Remote: null, HasClusterLogin: false };
        if (hasPlainCluster && IsReachableRemotely(configuration.ClusterListen))
        {
            WarnOrReject(
                $"the address for other nodes, {configuration.ClusterListen}, lets in every node, and every client over Akka remoting",
                $"set {NodeKeys.ClusterTls}=true, or let it listen on 127.0.0.1");
        }

        // Without an explicit address, the quorum uses the host of the cluster address, which was checked above.
        if (hasPlainCluster && configuration.QuorumListen is { } quorum && IsReachableRemotely(quorum))
        {
            WarnOrReject(
                $"the metadata quorum at {quorum} gives every client the cluster's metadata, with the credentials of its users",
                $"set {NodeKeys.ClusterTls}=true, or let it listen on 127.0.0.1");
        }
    }

    /// <summary>A listener on loopback may take anonymous clients.</summary>
    private void CheckRemotingListener()
    {
        var listener = configuration.Listeners.FirstOrDefault(each => each.Name == configuration.RemotingListener);
        if (listener is not null && !IsReachableRemotely(listener.Bind)
            && IsReachableRemotely(configuration.ClusterListen))
        {
            throw new StartupException(
                $"The listener {listener.Name} is only for this machine, and {NodeKeys.RemotingListener} would open it "
                    + $"to others at {configuration.ClusterListen}. Name another listener, or remove the setting.");
        }
    }

    private void CheckMetricsAddress()
    {
        if (configuration is { MetricsListen: { } metrics, MetricsNeedLogin: false } && IsReachableRemotely(metrics))
        {
            WarnOrReject(
                $"every client at {metrics} (metrics) reads the names of all topics and groups", HttpRemedy);
        }
    }

    /// <summary>
    /// Checks whether clients of the services would act with this node's permissions at other brokers.
    /// </summary>
    private void CheckForwardedPermissions()
    {
        var forwardingServices = configuration.OpenPorts
            .Select(open => open.Port)
            .Where(port => port.Rights == PortRights.User)
            .Select(port => port.Name)
            .ToList();
        if (forwardingServices.Count == 0 || configuration.Join.Count == 0)
        {
            return;
        }

        var hasAuthorizer = configuration.Kafka.GetString("authorizer.class.name").Trim().Length > 0;
        if (!hasAuthorizer || CanForwardIdentity() || BrokerSecurity.LogsInByCertificate(configuration))
        {
            return;
        }

        var names = string.Join(", ", forwardingServices);
        throw new StartupException(
            $"Users that authenticate over HTTP ({names}) would have the permissions of this node at the other brokers. "
                + "Let brokers authenticate to each other by certificate, SCRAM or PLAIN, "
                + "or switch these services off with --roles.");
    }

    /// <summary>
    /// Whether a service can identify itself to other brokers over a password login (ClientSecurity.As).
    /// </summary>
    private bool CanForwardIdentity() =>
        BrokerSecurity.FindInterBrokerListener(configuration) is { HasSasl: true }
        && configuration.Kafka.GetString("sasl.mechanism.inter.broker.protocol") != "OAUTHBEARER";

    private void CheckServicePorts()
    {
        if (NodeHttp.RequiresLogin(configuration))
        {
            return;
        }

        var reachable = configuration.OpenPorts.Where(open => IsReachableRemotely(open.Address)).ToList();
        var httpAddresses = reachable
            .Where(open => open.Port.IsHttp)
            .Select(open => $"{open.Address} ({open.Port.Name})")
            .ToList();
        if (httpAddresses.Count > 0)
        {
            WarnOrReject($"HTTP lets in every client at {string.Join(", ", httpAddresses)}", HttpRemedy);
        }

        foreach (var (port, address) in reachable.Where(open => !open.Port.IsHttp))
        {
            WarnOrReject($"the {port.Noun} at {address} lets in every client", HttpRemedy);
        }
    }

    /// <exception cref="StartupException">The listener is open although that is forbidden.</exception>
    public void Check(Listener listener)
    {
        if (IsReachableRemotely(listener.Bind))
        {
            WarnOrReject(
                $"the listener {listener.Name} at {listener.Bind} lets in every client",
                "set up TLS and logins, as 'milena secure init' does, or let it listen on 127.0.0.1");
        }
    }

    private static bool IsReachableRemotely(HostPort address) => !IPAddress.IsLoopback(address.ToEndPoint().Address);

    private void WarnOrReject(string exposure, string remedy)
    {
        if (!configuration.AllowOpenListeners)
        {
            throw new StartupException(
                $"Without authentication, {exposure}. To close it, {remedy}. If you trust every machine that reaches it, "
                    + $"set {NodeKeys.AllowOpenListeners}=true (in a container: MILENA_ALLOW_OPEN_LISTENERS=true).");
        }

        NodeLog.OpenToEverybody(log, exposure, remedy);
    }
}
