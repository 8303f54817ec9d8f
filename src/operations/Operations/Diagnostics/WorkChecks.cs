using System.Globalization;
using Milena.Operations.Connectors;

namespace Milena.Operations.Diagnostics;

/// <summary>Finds connectors that have failed, are retrying, or are not assigned to a worker.</summary>
public sealed class FailedConnectors : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) => facts.Connectors.Items.Select(Of).OfType<Finding>();

    /// <returns>Null if nothing is wrong with the connector.</returns>
    public static Finding? Of(ConnectorFacts connector)
    {
        var name = connector.Name;
        var quotedName = Checks.QuoteForShell(connector.Name);
        var finding = connector.Condition switch
        {
            Condition.Failed => new Finding(
                Danger.Serious,
                $"The connector {name} has failed: {Checks.EndSentence(connector.Reason ?? "its worker does not say why")}",
                $"Fix its settings or the other system. It then restarts by itself, or at once with: milena connect restart {quotedName}"),
            Condition.Retrying => new Finding(
                Danger.Serious,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The connector {name} is retrying since {connector.Since?.UtcDateTime:yyyy-MM-dd HH:mm} UTC: ")
                    + Checks.EndSentence(connector.Reason!),
                $"Bring back what it waits for, and it continues by itself. To see its settings: milena connect config {quotedName}"),
            Condition.Unassigned or Condition.Restarting => new Finding(
                Danger.Warning,
                $"The connector {name} does not run yet, or not all of its tasks.",
                $"That passes seconds after a start or a change. If it lasts, read its notices and its worker's log: milena connect status {quotedName}"),
            _ => null,
        };
        if (finding is null)
        {
            return null;
        }

        return finding with { About = name, Subject = new(SubjectKind.Connector, name), Since = connector.Since };
    }
}

internal sealed class FailedQueries : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from query in facts.Queries.Items
        where query.Condition == Condition.Failed
        select new Finding(
            Danger.Serious,
            $"The query {query.Id} has failed.",
            $"It tries again by itself, or at once after PAUSE and RESUME. To see why it fails: milena sql -e {Checks.QuoteForShell($"EXPLAIN {query.Id};")}")
        { About = query.Id, Subject = new(SubjectKind.Query, query.Id) };
}

/// <summary>Finds queries and views that have not failed, and make no progress with their input.</summary>
internal sealed class StalledQueries : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from query in facts.Queries.Items
        where query.IsStalled
        select new Finding(
            Danger.Warning,
            $"The query {query.Id} has records to read, and makes no progress.",
            "It may wait for a quota, a function, its state, or with max.task.idle.ms for a record of another input. "
                + $"To see its offsets and settings: milena sql -e {Checks.QuoteForShell($"EXPLAIN {query.Id};")}")
        { About = query.Id, Subject = new(SubjectKind.Query, query.Id) };
}

/// <summary>Finds tables with rows that their query's rebuild has not computed.</summary>
internal sealed class LeftoverRows : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from query in facts.Queries.Items
        where query.HasLeftoverRows
        select new Finding(
            Danger.Warning,
            $"The table of the query {query.Id} has rows that its rebuild has not computed.",
            "They come from other producers, or from records that are gone. RESUME with REBUILD deletes them. "
                + $"To keep them: milena sql -e {Checks.QuoteForShell($"RESUME {query.Id} KEEP STATE;")}")
        { About = query.Id, Subject = new(SubjectKind.Query, query.Id) };
}

/// <summary>
/// Reports connectors, queries and mirrors whose state cannot be read. Otherwise they would appear healthy.
/// </summary>
internal sealed class SilentServices : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from service in new[]
        {
            (What: "Connectors", facts.Connectors.Problem),
            (What: "Queries", facts.Queries.Problem),
            // Report this only if mirrors are known to exist. Unresponsive brokers are covered by another check.
            (What: "Mirrors", Problem: facts.Mirrors.Items.Count > 0 ? facts.Mirrors.Problem : null),
        }
        where service.Problem is not null
        select new Finding(
            Danger.Warning,
            $"{service.What} cannot be looked at: {Checks.EndSentence(service.Problem)}",
            "Start the node that serves them, or read its log.")
        { About = service.What };
}
