using Milena.Host.Configuration;
using Milena.Host.Ldap;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Security;
using Milena.Security.Rules;

namespace Milena.Host;

/// <summary>Describes a broker's security setup to the clients that may describe the cluster.</summary>
/// <param name="groups">Null unless the broker reads groups from a user directory.</param>
internal sealed class SecurityReporter(
    NodeConfiguration configuration, MetadataStore metadata, LoginMechanisms logins, LdapGroups? groups)
{
    private readonly ScheduleTopics _schedules = new();

    private string[] SuperUsers =>
        AccessPolicy.SuperUsersIn(configuration.Kafka.GetString(AccessPolicy.SuperUsersSetting));

    public AccessReport ReportAccess()
    {
        var allowsWithoutAcl = configuration.Kafka.GetBool(AccessPolicy.AllowWithoutRuleSetting);
        return new AccessReport(SuperUsers, allowsWithoutAcl, configuration.Audit?.Topic)
        {
            ProtectedNames = StrictSecurity.FindProtectedTopics(configuration).Configured.ToList(),
            ScheduleTargets = _schedules.TargetsIn(metadata.Current),
            LocalUsers = [.. logins.LocalUsers],
            HasDirectory = groups is not null,
        };
    }

    public SecurityGaps FindGaps()
    {
        var gaps = new SecurityGaps { LdapProblem = groups?.FindProblem() };
        if (!configuration.IsSecured)
        {
            return gaps;
        }

        return gaps with
        {
            HasOpenClusterPorts = configuration.IsClusterLoginOptional,
            ExternalSuperUsers = AcceptsExternalNames() ? FindSuperUsersWithoutPassword() : [],
        };
    }

    /// <summary>A user with this ACL can grant itself every other permission.</summary>
    private static bool AllowsAlteringCluster(AccessRule rule) => rule is
    {
        ResourceType: ResourceType.Cluster,
        Operation: Operation.Alter or Operation.All,
        Permission: RulePermission.Allow,
    };

    private List<string> FindSuperUsersWithoutPassword()
    {
        var administrators = metadata.Current.Access.Rules.Values
            .Where(rule => AllowsAlteringCluster(rule) && rule.Principal != AccessRule.Everyone)
            .Select(rule => rule.Principal)
            .Order(StringComparer.Ordinal);
        var users = administrators.Except(SuperUsers)
            .Select(Principal.Parse)
            .Where(principal => principal == Principal.User(principal.Name));
        return [.. users.Select(user => user.Name).Where(name => !logins.IsLocalUser(name))];
    }

    private bool AcceptsExternalNames() => configuration.Kafka.SetNames.Any(name =>
        name.EndsWith(LoginMechanisms.KeysUrlSetting, StringComparison.Ordinal)
        || LoginMechanisms.IsLdap(configuration.Kafka.FindSet(name)));
}
