namespace Milena.Operations.Diagnostics;

/// <summary>Says how far <c>milena secure change-ca</c> has come on the running nodes, and what is next.</summary>
internal sealed class UnfinishedAuthorityChange : ICheck
{
    /// <summary>How the subjects begin of the CAs that <c>milena secure</c> creates.</summary>
    private const string OwnSubject = "CN=Milena cluster CA";

    public IEnumerable<Finding> Check(Facts facts)
    {
        var authorities = facts.Brokers
            .SelectMany(broker => broker.Report?.Trust?.Trusted ?? [])
            .Where(authority => authority.Subject.StartsWith(OwnSubject, StringComparison.Ordinal))
            .DistinctBy(authority => authority.KeyId)
            .OrderBy(authority => authority.End)
            .ToList();
        if (authorities is not [var old, .., var newest])
        {
            return [];
        }

        return [DescribeProgress(facts, old.KeyId, newest.KeyId)];
    }

    private static Finding DescribeProgress(Facts facts, string old, string newest)
    {
        if (NameBrokers(facts, trust => trust is null) is { } silent)
        {
            return CreateFinding($"These brokers do not report: {silent}.", "Start or upgrade them before you go on.");
        }

        if (NameBrokers(facts, trust => !trust!.Trusts(newest)) is { } withoutNew)
        {
            return CreateFinding($"These brokers do not trust the new one: {withoutNew}.", "Copy ca.pem to them.");
        }

        if (facts.Brokers.All(broker => broker.Report!.Trust!.Chain.Contains(old)))
        {
            return CreateFinding(
                "All brokers trust both, and have certificates from the old one.",
                "When all clients trust both too, run milena secure change-ca FOLDER --step issue");
        }

        if (NameBrokers(facts, trust => !trust!.Chain.Contains(newest)) is { } withOld)
        {
            return CreateFinding(
                $"These brokers have no certificate from the new one: {withOld}.", "Copy their node-N.pem to them.");
        }

        return CreateFinding(
            "All brokers have certificates from the new one, and these still trust the old one: "
                + $"{NameBrokers(facts, trust => trust!.Trusts(old))}.",
            "Run milena secure change-ca FOLDER --step drop, and copy ca.pem to them.");
    }

    /// <returns>Null if no broker matches.</returns>
    private static string? NameBrokers(Facts facts, Func<NodeTrustFacts?, bool> matches)
    {
        var ids =
            facts.Brokers.Where(broker => matches(broker.Report?.Trust)).Select(broker => $"{broker.Id}").ToList();
        return ids.Count == 0 ? null : Checks.Names(ids);
    }

    private static Finding CreateFinding(string progress, string remedy) =>
        new(Danger.Notice, $"The cluster's CA is being changed. {progress}", remedy);
}

/// <summary>Says how far <c>milena secure change-password</c> has come on the nodes, and what is next.</summary>
internal sealed class UnfinishedPasswordChange : ICheck
{
    private const string Lead = "The nodes' password is being changed.";

    public IEnumerable<Finding> Check(Facts facts)
    {
        var steps = facts.Brokers.GroupBy(DescribeStep, broker => $"{broker.Id}").ToList();
        if (facts.Brokers.All(broker => broker.Report?.PasswordStep is null))
        {
            return [];
        }

        if (steps.Count > 1)
        {
            var progress = steps.Select(step => $"{step.Key}: {Checks.Names([.. step])}");
            return [new(
                Danger.Notice,
                $"{Lead} Brokers that {string.Join("; that ", progress)}.",
                "Copy each node-N.properties to its node. "
                    + "Restart a node that does not take it, and upgrade an old one.")];
        }

        var nextStep = facts.Brokers[0].Report!.PasswordStep == "accept" ? "use" : "drop";
        return [new(
            Danger.Notice,
            $"{Lead} All brokers {steps[0].Key}.",
            $"Run milena secure change-password FOLDER --step {nextStep}")];
    }

    private static string DescribeStep(BrokerFacts broker) => broker.Report switch
    {
        null => "do not report",
        { PasswordStep: "accept" } => "accept both and send the old one",
        { PasswordStep: "use" } => "accept both and send the new one",
        _ => "know one password",
    };
}
