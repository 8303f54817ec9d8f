using System.CommandLine;
using Milena.Cli.Tables;
using Milena.Operations.Connectors;
using Milena.Operations.Diagnostics;

namespace Milena.Cli.Services;

/// <summary><c>milena connect status</c>. Uses the same diagnoses as <c>milena doctor</c> and the console.</summary>
internal static class ConnectStatus
{
    public static ClusterCommand Create(Argument<string[]> names) =>
        new("status", "show how connectors and their tasks are", async session =>
        {
            List<ConnectorStatus> connectors = [];
            foreach (var name in session.Get(names))
            {
                connectors.Add(
                    ConnectorStatus.Of(
                        await session.Http.RequestJsonAsync($"{ConnectCommands.GetConnectorPath(name)}/status")
                            .ConfigureAwait(false)));
                PrintDetails(session.Output, connectors[^1]);
            }

            if (connectors.Count == 0)
            {
                var statuses = (await session.Http.RequestJsonAsync("connectors?expand=status").ConfigureAwait(false))
                    .AsObject();
                connectors =
                [
                    .. statuses.Select(status => ConnectorStatus.Of(status.Value!["status"]!))
                        .OrderBy(status => status.Name, StringComparer.Ordinal),
                ];
                PrintOverview(session.Output, connectors);
            }

            return connectors.Exists(connector => connector.Condition <= Condition.Unknown)
                ? ExitCodes.Failure
                : ExitCodes.Success;
        }, "With names: also their notices and dropped records. Without: all of them, in a line each. Ends with 1 if one is failed, retrying or unknown.",
            Service.Connect)
        { names };

    private static void PrintOverview(Output output, List<ConnectorStatus> connectors)
    {
        List<Column<ConnectorStatus>> columns =
        [
            new("connector", status => status.Name),
            new("type", status => status.Kind),
            new("state", status => FormatCondition(status.Condition)),
            new("tasks", status => status.Tasks.Count),
            new("running", status => status.Tasks.Count(task => task.Condition == Condition.Running)),
            new("notices", status => CollectNotices(status).Count),
            new("dropped", status => status.DroppedRecords),
        ];
        if (output.IsJson)
        {
            columns.Add(new("reason", status => status.Reason));
            columns.Add(new("problem", status => DiagnoseConnector(status)?.Problem));
            columns.Add(new("remedy", status => DiagnoseConnector(status)?.Remedy));
        }

        output.WriteRows(connectors, "There are no connectors. Try: milena connect apply --help", [.. columns]);
        if (output.IsJson)
        {
            return;
        }

        // In text output, print the findings below the table, because they are too long for a column.
        var findings = connectors.Select(DiagnoseConnector)
            .OfType<Finding>()
            .OrderByDescending(finding => finding.Danger)
            .ToList();
        if (findings.Count > 0)
        {
            output.WriteResult("");
            findings.ForEach(finding => output.WriteResult($"{finding}"));
        }
    }

    private static void PrintDetails(Output output, ConnectorStatus status)
    {
        var finding = DiagnoseConnector(status);
        List<(string, object?)> fields =
        [
            ("connector", status.Name),
            ("type", status.Kind),
            ("state", FormatCondition(status.Condition)),
            ("worker", status.State.Worker),
        ];
        if (output.IsJson)
        {
            fields.Add(("reason", status.Reason));
        }

        if (output.IsJson || finding is not null)
        {
            fields.Add(("problem", finding?.Problem));
            fields.Add(("remedy", finding?.Remedy));
        }

        var tasks = new Table<(int Index, JobState Item)>(
            [.. status.Tasks.Index()],
            new("task", task => task.Index),
            new("state", task => FormatCondition(task.Item.Condition)),
            new("worker", task => task.Item.Worker),
            new("dropped", task => task.Item.Dropped?.Total ?? 0),
            new("reason", task => task.Item.Reason ?? task.Item.Unconfirmed));
        var notices = new Table<(int? Task, string Subject, string Text)>(
            CollectNotices(status),
            new("task", notice => notice.Task),
            new("subject", notice => notice.Subject),
            new("notice", notice => notice.Text));
        output.WriteDetails([.. fields, ("tasks", tasks), ("notices", notices)]);
    }

    private static Finding? DiagnoseConnector(ConnectorStatus status)
    {
        var facts = ConnectorFacts.Of(status);
        return FailedConnectors.Of(facts) ?? DroppedRecords.Of(facts) ?? LossyConnectors.Of(facts);
    }

    private static string FormatCondition(Condition condition) => condition.ToString().ToLowerInvariant();

    /// <summary>
    /// Collects the notices of the connector and its tasks, such as how an ambiguous file was interpreted.
    /// </summary>
    private static List<(int? Task, string Subject, string Text)> CollectNotices(ConnectorStatus status) =>
    [
        .. GetJobNotes(status.State).Select(note => ((int?)null, note.Key, note.Value)),
        .. status.Tasks.SelectMany(
            (task, index) => GetJobNotes(task).Select(note => ((int?)index, note.Key, note.Value))),
    ];

    private static IEnumerable<KeyValuePair<string, string>> GetJobNotes(JobState job) =>
        job.Dropped is null ? job.Notes : job.Notes.Append(new("dropped records", job.Dropped.ToString()));
}
