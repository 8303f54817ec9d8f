using System.Globalization;
using Milena.Platform;

namespace Milena.Operations.Diagnostics;

/// <summary>Finds queries and connectors that drop more than a small share of their recent records.</summary>
internal sealed class DroppedRecords : ICheck
{
    private const double WarningDropRatio = 0.01;
    private const double SeriousDropRatio = 0.1;
    private const string RaiseRetention = "Raise the topic's retention, so that records stay until they are read.";

    public IEnumerable<Finding> Check(Facts facts) =>
        facts.Connectors.Items.Select(Of).Concat(facts.Queries.Items.Select(CheckQuery)).OfType<Finding>();

    /// <returns>Null if the connector drops few records or none.</returns>
    public static Finding? Of(ConnectorFacts connector) => CheckDropReport(
        new Subject(SubjectKind.Connector, connector.Name),
        connector.Dropped,
        $"{SuggestConnectorFix(connector.Dropped?.Last?.Cause ?? "")} It does not read the dropped records again. "
            + $"To see each task's count: milena connect status {Checks.QuoteForShell(connector.Name)}");

    private static Finding? CheckQuery(QueryFacts query) => CheckDropReport(
        new Subject(SubjectKind.Query, query.Id),
        query.Dropped,
        $"{SuggestQueryFix(query.Dropped?.Last?.Cause ?? "")} It does not read the dropped records again. "
            + $"To see its count: milena sql -e {Checks.QuoteForShell($"EXPLAIN {query.Id};")}");

    private static string SuggestConnectorFix(string cause)
    {
        if (cause.StartsWith(DropCause.Deleted, StringComparison.Ordinal))
        {
            return RaiseRetention;
        }

        return "Correct the data, or the connector's converters, transforms or target.";
    }

    private static string SuggestQueryFix(string cause)
    {
        if (cause.StartsWith(DropCause.Deleted, StringComparison.Ordinal))
        {
            return RaiseRetention;
        }

        if (cause.Contains("cannot be read", StringComparison.Ordinal))
        {
            return "Correct the producer, or drop the stream with its queries and declare the types and formats that the records have.";
        }

        if (cause.Contains("needs keys", StringComparison.Ordinal))
        {
            return "Give the records keys, or declare the topic as a stream and use GROUP BY.";
        }

        if (cause.Contains("window", StringComparison.Ordinal))
        {
            return "Give the window a longer GRACE PERIOD, or correct the times of the records.";
        }

        if (cause.Contains("no time", StringComparison.Ordinal))
        {
            return "Correct the producer, or TIMESTAMP and TIMESTAMP_FORMAT.";
        }

        return "Correct the producer, or handle such records in the query: with IS NOT NULL in a WHERE, or with COALESCE.";
    }

    private static Finding? CheckDropReport(Subject subject, DropReport? dropped, string remedy)
    {
        if (dropped is not { RecentShare: > WarningDropRatio })
        {
            return null;
        }

        var kind = subject.Kind.ToString().ToLowerInvariant();
        var read = Math.Max(dropped.Recent, dropped.RecentRead);
        var problem = string.Create(
            CultureInfo.InvariantCulture,
            $"The {kind} {subject.Name} has dropped {dropped.Recent} of {read} records within {DropReport.Window.TotalMinutes} min.");
        var danger = dropped.RecentShare > SeriousDropRatio ? Danger.Serious : Danger.Warning;
        return new Finding(danger, $"{problem} The last: {dropped.Last}", remedy)
        {
            About = $"{kind} {subject.Name}",
            Subject = subject,
        };
    }
}
