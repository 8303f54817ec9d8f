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
        if (gaps.HasOpenClusterPorts)
        {
            yield return (
                Danger.Warning,
                "Any machine that reaches the Akka or quorum port can act as a node, and read all records and the "
                    + "users' credentials, although the broker has logins or ACLs.",
                "When all nodes run with milena.cluster-login=optional, remove that setting, "
                    + "and restart one node after the other (docs/operate/certificates.md).");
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
