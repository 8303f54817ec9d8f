using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Host.Ldap;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.Metadata.Image;
using Milena.Security;
using Milena.Security.Auditing;

namespace Milena.Host.Remote;

/// <summary>The logins, ACLs and audit trail of a node without the broker role.</summary>
internal sealed class RemoteSecurity
{
    private readonly LdapGroups? _groups;
    private readonly AuditTrail? _audit;

    /// <exception cref="StartupException">A setting cannot be used, or would let users past the ACLs.</exception>
    public RemoteSecurity(NodeConfiguration configuration, RemoteSettings remote, TimeProvider time, ILogger log)
    {
        var ldap = LdapDirectory.Of(configuration.Kafka, time, log);
        if (NodeAuthorizer.IsEnabled(configuration.Kafka))
        {
            NodeAuthorizer.CheckClassName(configuration.Kafka);
            RequireForwardedIdentities(configuration, remote);
            _groups = ldap?.Groups;
            Authorizer = new RemoteAuthorizer(_groups);
        }
        else
        {
            RequireConsentToSharedLogin(remote);
        }

        _audit = configuration.Audit is { } audit ? new AuditTrail(audit.Topic, audit.Events, time) : null;
        var authorizer = (IAuthorizer?)Authorizer ?? AllowAllAuthorizer.Instance;
        var logins = new LoginMechanisms(new MetadataStore(), authorizer, time, log)
        {
            Directory = ldap,
            Settings = configuration.Kafka,
            HasClusterUsers = false,
            IsUserOfBrokers = user => Authorizer?.IsLocalUser(user) == true,
        };
        Http = new NodeHttp(configuration, logins, authorizer, _audit, time, log);
        if (Authorizer is null && (Http.HasLogins || remote.HasLogin))
        {
            SharedLogin = new SharedLoginCheck(time);
        }
    }

    /// <summary>Null if all users have the permissions of the node's own user.</summary>
    public RemoteAuthorizer? Authorizer { get; }

    /// <summary>Null if the node applies the ACLs, or has no logins at all.</summary>
    public SharedLoginCheck? SharedLogin { get; }

    public NodeHttp Http { get; }

    /// <param name="cluster">The name of the service that connects the node to its cluster.</param>
    public IEnumerable<INodeService> CreateServices(NodeContext node, string cluster)
    {
        if (_groups is not null)
        {
            yield return _groups;
        }

        if (_audit is not null)
        {
            yield return AuditService.Create(_audit, node, cluster);
        }
    }

    /// <summary>The REST proxy and the console leave decisions to the brokers and services that they call.</summary>
    private static void RequireForwardedIdentities(NodeConfiguration configuration, RemoteSettings remote)
    {
        if (!remote.Security.SpeaksForOthers)
        {
            throw new StartupException(
                "authorizer.class.name needs a login by SCRAM or PLAIN in --client-config, by which this node acts for its users.");
        }

        var actsForUsers = configuration.OpenPorts.Any(open => open.Port.Rights == PortRights.User);
        if (actsForUsers && remote.HasServiceLogin)
        {
            throw new StartupException(
                "Users of the console and the REST proxy would have the permissions of basic.auth.user.info at other nodes' services, "
                    + "whatever the ACLs say. Remove that setting, and run those services on this node.");
        }
    }

    /// <summary>Sharing stays possible, because only a Milena cluster with ACLs lets a node act for others.</summary>
    private static void RequireConsentToSharedLogin(RemoteSettings remote)
    {
        if ((remote.HasLogin || remote.HasServiceLogin) && !remote.AllowsSharedLogin)
        {
            throw new StartupException(
                "All clients of this node would have the permissions of its login. For a Milena cluster with ACLs, add "
                    + "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer, and each user "
                    + $"has its own. To share the login, as Kafka requires, add {NodeKeys.AllowSharedLogin}=true.");
        }
    }
}
