namespace Milena.Operations.Diagnostics;

/// <summary>Finds the connectors and queries that have no owner, and so keep their service's permissions.</summary>
internal sealed class UnownedWork : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) => DescribeWork(
        CollectNames(facts, report => report.UnownedConnectors), CollectNames(facts, report => report.UnownedQueries));

    public static IEnumerable<Finding> DescribeWork(IReadOnlyList<string> connectors, IReadOnlyList<string> queries)
    {
        if (connectors is [var connector, ..])
        {
            yield return new Finding(
                Danger.Notice,
                "These connectors have no owner, so they may use every topic that Service:connect may: "
                    + $"{Checks.Names(connectors)}.",
                "As the user who is to own it, store each one's settings again: milena connect apply "
                    + $"--set {Checks.QuoteForShell($"name={connector}")} {Checks.QuoteForShell(connector)}")
            {
                About = "unowned connectors",
            };
        }

        if (queries is [var query, ..])
        {
            yield return new Finding(
                Danger.Notice,
                $"These queries have no owner, so they run whatever the users' ACLs say: {Checks.Names(queries)}.",
                "As the user who is to own it, and may read its sources and write its sink, pause and resume each: "
                    + $"milena sql -e {Checks.QuoteForShell($"PAUSE {query}; RESUME {query};")}")
            {
                About = "unowned queries",
            };
        }
    }

    private static List<string> CollectNames(Facts facts, Func<NodeReport, IReadOnlyList<string>> readNames) =>
    [
        .. facts.Brokers.Where(HasAcls)
            .Select(broker => broker.Report)
            .OfType<NodeReport>()
            .SelectMany(readNames)
            .Distinct()
            .Order(StringComparer.Ordinal),
    ];

    private static bool HasAcls(BrokerFacts broker) =>
        broker.Settings.GetValueOrDefault("authorizer.class.name") is { Length: > 0 };
}
