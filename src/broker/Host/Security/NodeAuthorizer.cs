using Milena.Metadata.Image;
using Milena.Host.Configuration;
using Milena.Host.Ldap;
using Milena.Security;
using Milena.Security.Rules;
using Milena.Settings;

namespace Milena.Host;

/// <summary>Creates the authorizer that <c>authorizer.class.name</c> and Kafka's related settings select.</summary>
internal static class NodeAuthorizer
{
    /// <summary>
    /// Kafka's authorizer classes for KRaft and ZooKeeper. Each name selects the built-in authorizer, which behaves
    /// the same.
    /// </summary>
    private static readonly string[] KnownClassNames =
        [
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "kafka.security.authorizer.AclAuthorizer",
            "kafka.security.auth.SimpleAclAuthorizer"
        ];

    public static bool IsEnabled(StaticSettings settings) =>
        !string.IsNullOrWhiteSpace(settings.GetString("authorizer.class.name"));

    /// <exception cref="StartupException">The settings name another authorizer than the built-in one.</exception>
    public static void CheckClassName(StaticSettings settings)
    {
        var name = settings.GetString("authorizer.class.name").Trim();
        if (!KnownClassNames.Contains(name))
        {
            throw new StartupException(
                $"'{name}' is no value for authorizer.class.name: the one that is built in is {KnownClassNames[0]}.");
        }
    }

    /// <summary>Creates the authorizer of a broker and its services.</summary>
    public static IAuthorizer Of(NodeConfiguration configuration, MetadataStore metadata, LdapDirectory? ldap) => Of(
        configuration.Kafka,
        metadata,
        configuration.Audit?.Topic,
        ldap?.Groups,
        StrictSecurity.FindProtectedTopics(configuration));

    /// <exception cref="StartupException">
    /// The settings name another authorizer, or a super user without a type.
    /// </exception>
    /// <param name="auditTopic">Null if auditing is off.</param>
    /// <param name="directory">The users' LDAP groups; null if groups come only from token claims.</param>
    /// <param name="protectedTopics">Null if no topics belong to services.</param>
    public static IAuthorizer Of(
        StaticSettings settings,
        MetadataStore metadata,
        string? auditTopic = null,
        IUserGroups? directory = null,
        ProtectedTopics? protectedTopics = null)
    {
        if (!IsEnabled(settings))
        {
            return AllowAllAuthorizer.Instance;
        }

        CheckClassName(settings);
        var superUsers = AccessPolicy.SuperUsersIn(settings.GetString(AccessPolicy.SuperUsersSetting));
        if (superUsers.FirstOrDefault(user => !user.Contains(':')) is { } untypedUser)
        {
            throw new StartupException(
                $"'{untypedUser}' in super.users has no type: write User:{untypedUser}, with ; between several.");
        }

        var allowsWithoutAcl = settings.GetBool(AccessPolicy.AllowWithoutRuleSetting);
        var policy = new AccessPolicy(superUsers, allowsWithoutAcl, auditTopic)
        {
            Directory = directory,
            Protected = protectedTopics,
        };
        var rules = policy.AuthorizerOf(() => metadata.Current.Access.Rules);
        return new MirrorAuthorizer(new SchedulerAuthorizer(rules, metadata, auditTopic), metadata, auditTopic);
    }
}
