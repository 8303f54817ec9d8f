using Akka.Actor;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Host.Ldap;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.Metadata.Image;
using Milena.Security;
using Milena.Security.Auditing;
using Milena.Wire;

namespace Milena.Host.Child;

/// <summary>The node's broker, as the services in its child process see it.</summary>
/// <remarks>
/// It has the broker's settings and a copy of its metadata, so it builds the same logins and the same authorizer.
/// </remarks>
internal sealed class ParentBroker : IClusterAccess, IOwnBroker, INodeService
{
    private readonly NodeConfiguration _configuration;
    private readonly ChildLaunch _launch;
    private readonly ParentLink _parent;
    private readonly ChildSecret _secret;
    private readonly ClientSecurity? _peerSecurity;
    private readonly LdapDirectory? _ldap;
    private readonly AuditTrail? _audit;
    private readonly Lazy<ActorSystem> _system;

    /// <exception cref="StartupException">A setting or a certificate cannot be used.</exception>
    public ParentBroker(
        NodeConfiguration configuration, ChildLaunch launch, ParentLink parent, ILoggerFactory logs, TimeProvider time)
    {
        var log = logs.CreateLogger(NodeLog.Category);
        _configuration = configuration;
        _launch = launch;
        _parent = parent;
        _secret = new ChildSecret(launch.Secret);
        _peerSecurity = BrokerSecurity.Of(configuration);
        _ldap = LdapDirectory.Of(configuration.Kafka, time, log);
        _audit = configuration.Audit is { } audit ? new AuditTrail(audit.Topic, audit.Events, time) : null;
        _system = new(() => AkkaSettings.CreateLocalSystem(configuration, logs));
        Authorizer = NodeAuthorizer.Of(configuration, Metadata, _ldap);
        var logins = LoginMechanisms.ForServices(configuration, Metadata, Authorizer, _ldap, time, log);
        Http = new NodeHttp(configuration, logins, Authorizer, _audit, time, log, _secret);
    }

    public string Name => "parent-broker";

    public string ClusterId => _launch.ClusterId;

    public int NodeId => _launch.NodeId;

    public ActorSystem System => _system.Value;

    public IAuthorizer Authorizer { get; }

    public NodeHttp Http { get; }

    public MetadataStore Metadata => _parent.Metadata;

    public bool HasLeaderContact => _parent.Broker.HasLeaderContact;

    public bool HasLostQuorum => _parent.Broker.HasLostQuorum;

    /// <summary>The parent reports the cluster's metrics and alerts.</summary>
    public bool ReportsForCluster => false;

    public bool MayHaveTopic(string name) => Metadata.Current.FindTopic(name) is not null;

    public (ITransport Transport, string Address) Reach(Requester requester)
    {
        var peers = PeerLogin.Of(_configuration, _peerSecurity, Authorizer, requester);
        var address = new HostPort(_launch.BrokerHost, _launch.BrokerPort);
        return (new ParentTransport(_launch, _secret, requester, peers), address.ToString());
    }

    /// <returns>The host's own services, in start order.</returns>
    public IEnumerable<INodeService> CreateServices(NodeContext node)
    {
        yield return new ChildLock(_configuration.FirstDirectory, node.Time, node.Log);
        yield return this;
        if (_ldap?.Groups is { } groups)
        {
            yield return groups;
        }

        if (_audit is not null)
        {
            yield return AuditService.Create(_audit, node, after: Name);
        }
    }

    public Task StartAsync(CancellationToken stopping) => Task.CompletedTask;

    public Task StopAsync() => _system.IsValueCreated ? _system.Value.Terminate() : Task.CompletedTask;
}
