using Milena.Metadata.Image;
using Milena.Host.Configuration;
using Milena.Security;
using Milena.Security.Rules;
using Milena.Settings;

namespace Milena.Host;

/// <summary>The authorizer that a node's settings ask for, by Kafka's names.</summary>
internal static class NodeAuthorizer
{
    /// <summary>
    /// Kafka's authorizer classes for KRaft and ZooKeeper. They all decide like the built-in authorizer.
    /// </summary>
    private static readonly string[] KnownClassNames =
        [
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "kafka.security.authorizer.AclAuthorizer",
            "kafka.security.auth.SimpleAclAuthorizer"
        ];

    /// <exception cref="StartupException">
    /// The settings name another authorizer, or a super user without a type.
    /// </exception>
    /// <param name="auditTopic">Null where nothing is audited.</param>
    /// <param name="directory">Null where only tokens name groups.</param>
    public static IAuthorizer Of(
        StaticSettings settings, MetadataStore metadata, string? auditTopic = null, IUserGroups? directory = null)
    {
        var name = settings.GetString("authorizer.class.name").Trim();
        if (name.Length == 0)
        {
            return AllowAllAuthorizer.Instance;
        }

        if (!KnownClassNames.Contains(name))
        {
            throw new StartupException(
                $"'{name}' is no value for authorizer.class.name: the one that is built in is {KnownClassNames[0]}.");
        }

        var superUsers = AccessPolicy.SuperUsersIn(settings.GetString(AccessPolicy.SuperUsersSetting));
        if (superUsers.FirstOrDefault(user => !user.Contains(':')) is { } untypedUser)
        {
            throw new StartupException(
                $"'{untypedUser}' in super.users has no type: write User:{untypedUser}, with ; between several.");
        }

        var allowsWithoutAcl = settings.GetBool(AccessPolicy.AllowWithoutRuleSetting);
        var policy = new AccessPolicy(superUsers, allowsWithoutAcl, auditTopic) { Directory = directory };
        var rules = policy.AuthorizerOf(() => metadata.Current.Access.Rules);
        return new MirrorAuthorizer(new SchedulerAuthorizer(rules, metadata, auditTopic), metadata, auditTopic);
    }
}
