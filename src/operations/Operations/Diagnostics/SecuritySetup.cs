using Milena.Security;

namespace Milena.Operations.Diagnostics;

/// <summary>Finds the ways around logins and ACLs that brokers report, and names the brokers that have each.</summary>
internal sealed class SecuritySetup : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from broker in facts.Brokers
        from gap in DescribeGaps(broker.Report?.SecurityGaps ?? new SecurityGaps())
        group $"{broker.Id}" by gap into brokers
        select new Finding(
            brokers.Key.Danger, $"{brokers.Key.Problem} Brokers: {Checks.Names([.. brokers])}.", brokers.Key.Remedy);

    private static IEnumerable<(Danger Danger, string Problem, string Remedy)> DescribeGaps(SecurityGaps gaps)
    {
        if (gaps.IsLenient)
        {
            yield return (
                Danger.Warning,
                "The strict rules are off: a token can name a super user, an ACL for all topics gives the services' rights, "
                    + "connectors and queries ignore their users' ACLs, and draining needs no login.",
                "Check what they refuse (docs/operate/security-policy.md), and restart one node after the other with them: "
                    + $"milena start --config FILE --set {SecurityGaps.StrictSetting}=true");
        }

        if (gaps.OpenServices.Count > 0)
        {
            yield return (
                Danger.Warning,
                $"These services need no login, although the broker has logins or ACLs: {string.Join(", ", gaps.OpenServices)}.",
                "Set milena.http.authentication=basic, or switch them off with --roles.");
        }

        if (gaps.HasOpenClusterPorts)
        {
            yield return (
                Danger.Warning,
                "Any machine that reaches the Akka or quorum port can act as a node, and read all records and the "
                    + "users' credentials, although the broker has logins or ACLs.",
                "Set milena.cluster-tls=true on all nodes (docs/operate/security.md). "
                    + "Until then, let only nodes reach those ports.");
        }

        if (gaps.ServicesWithoutHostCheck.Count > 0)
        {
            yield return (
                Danger.Warning,
                "A web page can use these services through a browser that reaches them (DNS rebinding): "
                    + $"{string.Join(", ", gaps.ServicesWithoutHostCheck)}.",
                "Set milena.http.allowed-hosts to localhost and the names that browsers use, "
                    + "or set milena.http.authentication=basic.");
        }

        if (gaps.IgnoredClassSettings.Count > 0)
        {
            yield return (
                Danger.Warning,
                $"The checks of the Java classes in these settings are not made: {Checks.Names(gaps.IgnoredClassSettings)}.",
                "Replace the checks with ACLs and quotas, and remove the settings.");
        }

        if (gaps.OpenDirectories.Count > 0)
        {
            yield return (
                Danger.Warning,
                "Every account of a broker's machine can enter its data directories, which hold records and credentials.",
                $"Close them there: chmod o-rwx {string.Join(' ', gaps.OpenDirectories.Select(Checks.QuoteForShell))}");
        }

        if (gaps.ExternalSuperUsers.Count > 0)
        {
            yield return (
                Danger.Notice,
                "These users with Alter on the cluster have no password in the cluster, so an account "
                    + "of that name at the identity provider or in LDAP may do everything: "
                    + $"{Checks.Names(gaps.ExternalSuperUsers)}.",
                "If that is not intended, reserve the name: milena user set NAME");
        }
    }
}
