using Milena.Metadata.Image;
using Milena.Node.Configuration;
using Milena.Security;
using Milena.Security.Auditing;
using Milena.Security.Rules;
using Milena.Settings;

namespace Milena.Node;

/// <summary>The authorizer that a node's settings ask for, by Kafka's names.</summary>
internal static class NodeAuthorizer
{
    /// <summary>Kafka's authorizer classes for KRaft and ZooKeeper. They all decide like the built-in authorizer.</summary>
    private static readonly string[] Known =
        [
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "kafka.security.authorizer.AclAuthorizer",
            "kafka.security.auth.SimpleAclAuthorizer"
        ];

    private static readonly Principal Registry = ServiceOf("schema-registry");
    private static readonly Principal Metrics = ServiceOf("metrics");

    /// <summary>Separates principals in a setting, because their names may contain commas.</summary>
    private const char Separator = ';';

    /// <summary>
    /// The principal of a service on this node. No user can log in as a service. Services that forward the requests of clients without a login, such
    /// as the REST proxy, get only what the ACLs allow.
    /// </summary>
    public static Principal ServiceOf(string name) => Principal.Service(name);

    /// <exception cref="StartupException">The settings name another authorizer, or a super user without a type.</exception>
    /// <param name="auditTopic">Null where nothing is audited.</param>
    public static IAuthorizer Of(StaticSettings settings, MetadataStore metadata, string? auditTopic = null)
    {
        var name = settings.GetString("authorizer.class.name").Trim();
        if (name.Length == 0)
        {
            return AllowEverything.Instance;
        }

        if (!Known.Contains(name))
        {
            throw new StartupException($"'{name}' is no value for authorizer.class.name: the one that is built in is {Known[0]}.");
        }

        var superUsers = settings.GetString("super.users").Split(Separator, StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return superUsers.FirstOrDefault(user => !user.Contains(':')) is { } vague
            ? throw new StartupException($"'{vague}' in super.users has no type: write User:{vague}, with ; between several.")
            : new WithServices(
                new RuleAuthorizer(() => metadata.Current.Access.Rules, superUsers, settings.GetBool("allow.everyone.if.no.acl.found")), auditTopic);
    }

    /// <summary>
    /// The ACLs, plus fixed rights for three services: the registry and the audit may use their topics, and the metrics may describe everything and
    /// read topics.
    /// </summary>
    /// <remarks>Services get no more than that, because any principal with ClusterAction, such as a broker, can log in as a service.</remarks>
    private sealed class WithServices(IAuthorizer rules, string? auditTopic) : IAuthorizer
    {
        private const string SchemasTopic = "_schemas";

        public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
            (principal.Type == Registry.Type && IsNeeded(principal, operation, resource))
            // A rule for all topics does not cover the audit topic: writing there also needs ClusterAction.
            || (rules.IsAllowed(principal, host, operation, resource)
                && (auditTopic is null || operation != Operation.Write || resource != Resource.Topic(auditTopic)
                    || rules.IsAllowed(principal, host, Operation.ClusterAction, Resource.Cluster)));

        public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
            (principal.Type == Registry.Type && IsNeeded(principal, operation, new Resource(type, SchemasTopic)))
                || rules.IsAllowedOnAny(principal, host, operation, type);

        private bool IsNeeded(Principal principal, Operation operation, Resource resource) =>
            principal == Registry
                ? resource == Resource.Topic(SchemasTopic) || (operation == Operation.Describe && resource.Type == ResourceType.Cluster)
            : principal == AuditTrail.Writer
                ? (operation is Operation.Create or Operation.Write or Operation.Describe or Operation.DescribeConfigs
                        && resource == Resource.Topic(auditTopic ?? ""))
                    || (operation == Operation.Describe && resource.Type == ResourceType.Cluster)
            : principal == Metrics
                && (operation is Operation.Describe or Operation.DescribeConfigs
                    || (operation == Operation.Read && resource.Type == ResourceType.Topic));
    }
}
