using System.Text.Json;
using Milena.Sql.Server.Api;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Postgres.Writes;

namespace Milena.Sql.Server.Postgres.OverHttp;

/// <summary>Runs the statements of a request to <c>/ksql</c>, as psql runs those of one message.</summary>
internal sealed class HttpScript(ClientSession session, StatementPlanner planner)
{
    /// <returns>A JSON array with a <c>currentStatus</c> for each statement.</returns>
    /// <exception cref="ApiException">A statement gives rows.</exception>
    public async Task<byte[]> RunAsync(IReadOnlyList<PgStatement> statements, CancellationToken cancellation)
    {
        foreach (var (index, statement) in statements.Index())
        {
            HttpLimitations.CheckStatement(statement, isLast: index == statements.Count - 1);
            if (GivesRows(statement))
            {
                throw CreateRowsError(statement);
            }
        }

        // A definition commits by itself, so what can be refused now must not be refused after it.
        HttpLimitations.CheckSessionCanEnd(session);
        var results = new List<StatementResult>();
        foreach (var statement in statements)
        {
            results.Add(await RunStatementAsync(statement, isInScript: statements.Count > 1, cancellation));
        }

        HttpLimitations.CheckSessionCanEnd(session);
        // A commit does not stop halfway because the client has left.
        await session.EndTransactionAsync(commits: true, CancellationToken.None);
        results.LastOrDefault()?.Warnings.AddRange(PostgresRequests.TakeWarnings(session));
        var lastCommand = session.Node.Outcomes.Values.Select(outcome => outcome.Number).DefaultIfEmpty(-1).Max();
        return ApiJson.Serialize(writer =>
        {
            writer.WriteStartArray();
            results.ForEach(result => WriteResult(writer, result, lastCommand));
            writer.WriteEndArray();
        });
    }

    private static bool GivesRows(PgStatement statement) => statement
        is PgStatement.Pull or PgStatement.Push or PgStatement.Show or PgStatement.Fetch { Skips: false } or ExplainPlan
        or Modification { Returned.Count: > 0 };

    private static ApiException CreateRowsError(PgStatement statement) =>
        new(ApiException.QueryEndpoint, "This statement returns rows, which /ksql does not deliver. Send it to /query.")
        {
            Statement = statement.Sql,
        };

    private async Task<StatementResult> RunStatementAsync(
        PgStatement statement, bool isInScript, CancellationToken cancellation)
    {
        using var budget = StatementBudget.Begin(session.Node.Options.Memory, session.Memory, cancellation);
        var portal = await session.AddPortalAsync(
            "", () => planner.BindAsync(statement, Arguments.None, formats: null, cancellation));
        if (portal.Rows is not null)
        {
            // EXECUTE shows only now whether it gives rows.
            throw CreateRowsError(statement);
        }

        var reports = new List<(string Severity, string Message)>();
        var output = new Output(Stream.Null, cancellation)
        {
            OnReport = (severity, message) => reports.Add((severity, message)),
        };
        var execution = new Execution(session, planner, Stream.Null, output, CancellationToken.None)
        {
            IsInScript = isInScript,
        };
        var tag = await execution.RunAsync(portal, maxRows: 0, cancellation);
        var textsByIsWarning = reports.ToLookup(report => report.Severity == "WARNING", report => report.Message);
        return new StatementResult(
            statement,
            string.Join('\n', textsByIsWarning[false].Append(tag)),
            [.. textsByIsWarning[true], .. PostgresRequests.TakeWarnings(session)]);
    }

    private void WriteResult(Utf8JsonWriter writer, StatementResult result, long lastCommand)
    {
        writer.WriteStartObject();
        var outcome = new Outcome(CommandId: "", lastCommand, Outcome.Success, result.Message);
        StatementsEndpoint.WriteCurrentStatus(writer, result.Statement.Sql, outcome, result.Warnings);
        // The session ends here, so a client that keeps one sends these settings with its later requests.
        if (result.Statement is PgStatement.SetValues { IsLocal: false } set)
        {
            writer.WriteStartObject("settings");
            foreach (var (name, value) in set.Values)
            {
                writer.WriteString(name, value is null ? null : session.Setting(name));
            }

            writer.WriteEndObject();
        }

        writer.WriteEndObject();
    }

    /// <param name="Message">The notices, and then the tag that psql would print.</param>
    private sealed record StatementResult(PgStatement Statement, string Message, List<string> Warnings);
}
