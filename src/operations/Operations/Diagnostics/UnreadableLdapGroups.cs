namespace Milena.Operations.Diagnostics;

/// <summary>Finds brokers that decide on access with old LDAP groups, or with none.</summary>
internal sealed class UnreadableLdapGroups : ICheck
{
    private const string Remedy = "Bring the directory back, or correct the ldap.* settings. If no ACL needs its "
        + "groups, set ldap.group.authorization.enable=false.";

    public IEnumerable<Finding> Check(Facts facts)
    {
        foreach (var broker in facts.Brokers)
        {
            if (broker.Report?.SecurityGaps?.LdapProblem is { } problem)
            {
                var sentence = $"Broker {broker.Id} cannot read the LDAP groups: {problem}";
                yield return new Finding(Danger.Warning, sentence, Remedy)
                {
                    About = $"{broker.Id}",
                    Subject = Subject.Broker(broker.Id),
                };
            }
        }
    }
}
