using Milena.Host.Configuration;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Security;
using Milena.Security.Rules;

namespace Milena.Host;

/// <summary>Describes a broker's security setup to the clients that may describe the cluster.</summary>
/// <param name="hasDirectory">Whether the broker reads groups from a user directory.</param>
internal sealed class SecurityReporter(
    NodeConfiguration configuration, MetadataStore metadata, LoginMechanisms logins, bool hasDirectory)
{
    private readonly ScheduleTopics _schedules = new();

    private string[] SuperUsers =>
        AccessPolicy.SuperUsersIn(configuration.Kafka.GetString(AccessPolicy.SuperUsersSetting));

    public AccessReport ReportAccess()
    {
        var allowsWithoutAcl = configuration.Kafka.GetBool(AccessPolicy.AllowWithoutRuleSetting);
        return new AccessReport(SuperUsers, allowsWithoutAcl, configuration.Audit?.Topic)
        {
            ProtectedNames = StrictSecurity.FindProtectedTopics(configuration)?.Configured.ToList(),
            ScheduleTargets = _schedules.TargetsIn(metadata.Current),
            LocalUsers = [.. logins.LocalUsers],
            HasDirectory = hasDirectory,
        };
    }

    public SecurityGaps FindGaps()
    {
        var gaps = new SecurityGaps { IgnoredClassSettings = StrictSecurity.FindIgnoredClassSettings(configuration) };
        var isSecured = NodeAuthorizer.IsEnabled(configuration.Kafka)
            || configuration.Listeners.Any(listener => listener.HasSasl);
        if (!isSecured)
        {
            return gaps;
        }

        return gaps with
        {
            IsLenient = !configuration.IsStrict,
            OpenServices = StrictSecurity.FindOpenServices(configuration),
            OpenDirectories = [.. DataDirectories.AllPathsOf(configuration).Where(PrivateDirectories.IsOpenToAll)],
            ExternalSuperUsers = AcceptsExternalNames() ? FindSuperUsersWithoutPassword() : [],
        };
    }

    private List<string> FindSuperUsersWithoutPassword()
    {
        var users = SuperUsers.Select(Principal.Parse).Where(principal => principal == Principal.User(principal.Name));
        return [.. users.Select(user => user.Name).Where(name => !logins.IsLocalUser(name))];
    }

    private bool AcceptsExternalNames() => configuration.Kafka.SetNames.Any(name =>
        name.EndsWith(LoginMechanisms.KeysUrlSetting, StringComparison.Ordinal)
        || LoginMechanisms.IsLdap(configuration.Kafka.FindSet(name)));
}
