using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Client;
using Milena.Http;
using Milena.Schemas;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Entities;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>Handles <c>POST /ksql</c>, which runs every kind of statement except queries.</summary>
/// <param name="postgres">Returns what serves the requests in PostgreSQL's dialect.</param>
internal sealed class StatementsEndpoint(Func<IPostgresRequests> postgres)
{
    /// <summary>The maximum number of rows in flight for one request.</summary>
    private const int MaxRowsInFlight = 1000;

    public async Task HandleAsync(HttpContext context, SqlNode node)
    {
        var request = await KsqlRequest.ReadAsync(context);
        if (request.CommandSequenceNumber is { } number && !await node.HasAppliedAsync(number, context.RequestAborted))
        {
            throw new ApiException(
                ApiException.CatchUpTimeout,
                $"This node has not applied command {number} yet, which the request waits for. Send the request again.");
        }

        if (request.ChoosesPostgres && !IsSameInBothDialects(node, request.Given))
        {
            await ApiJson.RespondAsync(context, await RunInPostgresAsync(context, node, request));
            return;
        }

        var session = new Session(request.Settings, KsqlRequest.ToStringValues(request.Variables));
        var texts = StatementTexts.Split(request.Given);
        CheckSyntaxInAdvance(texts, node, session, context.RequestAborted);
        var entities = await RunStatementsAsync(context, node, session, texts);

        // Clients match responses to statements by index, and SET normally has no response. A SET warning is therefore
        // added only if there are no other responses.
        if (entities.Count == 0)
        {
            var names = session.Settings.Keys.Except(request.Settings.Keys);
            foreach (var warning in KnownSettings.Session.Check(names))
            {
                entities.Add(SerializeEntity(new WarningEntity("SET", warning)));
            }
        }

        await ApiJson.RespondAsync(context, ApiJson.Serialize(writer =>
        {
            writer.WriteStartArray();
            entities.ForEach(entity => writer.WriteRawValue(entity, skipInputValidation: true));
            writer.WriteEndArray();
        }));
    }

    /// <summary>
    /// Whether the text only lists, describes or asserts, or manages connectors. PostgreSQL's dialect has no statements
    /// for that.
    /// </summary>
    private static bool IsSameInBothDialects(SqlNode node, string text)
    {
        try
        {
            using var budget = StatementBudget.Begin(StatementBudget.Current?.Cancellation ?? default);
            return node.Engine.Parse(text)
                .All(statement => StatementResponses.Handles(statement) && statement is not (Explain or SetProperty));
        }
        catch (SqlException)
        {
            // PostgreSQL's parser reads the text next, and reports its own errors.
            return false;
        }
    }

    private async Task<byte[]> RunInPostgresAsync(HttpContext context, SqlNode node, KsqlRequest request)
    {
        try
        {
            var script = request.ToPostgresRequest(node, context.Rights());
            return await postgres().ExecuteAsync(script, context.RequestAborted);
        }
        catch (Exception e) when (e is SqlException or OverflowException)
        {
            // Not status 503, at which proxies would repeat the statements that have taken effect.
            throw new ApiException(ApiException.BadStatement, e.Message, e);
        }
    }

    /// <returns>The responses to the statements, as JSON.</returns>
    private static async ValueTask<List<byte[]>> RunStatementsAsync(
        HttpContext context, SqlNode node, Session session, IReadOnlyList<string> texts)
    {
        var entities = new List<byte[]>();
        var rowsInFlight = new List<(InsertValues Insert, Task Written)>();
        var requestBudget = StatementBudget.Current;
        var doneCount = 0;
        try
        {
            // Parse each statement only after the earlier ones have run: it may need a type or variable that they
            // define.
            foreach (var text in texts)
            {
                using var budget = StatementBudget.Begin(context.RequestAborted);
                foreach (var statement in ParseWithVariables(node, text, session, entities))
                {
                    if (MustAwaitRowsBefore(statement))
                    {
                        await AwaitRowsInFlightAsync();
                    }

                    await RunWithErrorContextAsync(statement, entities, () => RunStatementAsync(statement));
                    doneCount++;
                }
            }
        }
        catch (ApiException e) when (doneCount > 0 && e.InnerException is SqlException { IsRetriable: true })
        {
            // Report a non-retriable error. On status 503, clients and proxies would retry the whole request and insert
            // its earlier rows twice.
            throw new ApiException(
                ApiException.BadStatement,
                $"{e.Message} Begin at statement {doneCount + 1}: the earlier ones have run.",
                e)
            {
                Statement = e.Statement,
                Entities = entities,
            };
        }
        finally
        {
            // Wait for earlier inserts even if a later statement failed. If an insert fails too, its exception is the
            // one reported.
            await AwaitRowsInFlightAsync();
        }

        return entities;

        // Consecutive rows for one stream or table share batches. Any other statement waits until they are written.
        bool MustAwaitRowsBefore(Statement statement)
        {
            if (rowsInFlight.Count == 0)
            {
                return false;
            }

            var hasSameTarget = statement is InsertValues insert && insert.Name == rowsInFlight[0].Insert.Name;
            return !hasSameTarget || rowsInFlight.Count == MaxRowsInFlight;
        }

        async Task AwaitRowsInFlightAsync()
        {
            var sent = rowsInFlight;
            rowsInFlight = [];
            await Task.WhenAll(sent.Select(row => row.Written)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var (insert, written) in sent)
            {
                await RunWithErrorContextAsync(insert, entities, () => written);
            }
        }

        async Task RunStatementAsync(Statement statement)
        {
            if (statement is InsertValues insert)
            {
                // Remove the values from the tracked insert, because their memory reservation ends with the statement.
                var written = await StartInsertAsync(insert, node, session, context.Rights(), context.RequestAborted);
                rowsInFlight.Add((insert with { Values = [] }, written));
                return;
            }

            var entity =
                await ExecuteStatementAsync(statement, node, session, context.Rights(), context.RequestAborted);
            if (entity is not null)
            {
                // Reserve four times the entity's size, because the response copies it into a growing buffer. Command
                // results are exempt: they are small, and the request must not fail after a command has been applied.
                requestBudget?.Add(CommandId.Of(statement) is null ? 4L * entity.Length : 0);
                entities.Add(entity);
            }
        }
    }

    private static byte[] SerializeEntity(Entity entity) =>
        JsonSerializer.SerializeToUtf8Bytes(entity, EntityJson.Relaxed.Entity);

    /// <summary>Runs the work, and attaches the statement to any error.</summary>
    private static async Task RunWithErrorContextAsync(Statement statement, List<byte[]> entities, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception e) when (e is SqlException or ClientException or RegistryException or RejectedException)
        {
            var error = SqlRoutes.ToApiError(e)!;
            var isBadStatement = e is SqlException && error.Code == ApiException.BadRequest;
            var code = isBadStatement ? ApiException.BadStatement : error.Code;
            throw new ApiException(code, error.Message, e)
            {
                Statement = RedactedText.Of(statement),
                Entities = entities,
            };
        }
    }

    /// <returns>
    /// A task that completes when the row is written. A row that does not fit its columns is refused at once.
    /// </returns>
    private static ValueTask<Task> StartInsertAsync(
        InsertValues insert, SqlNode node, Session session, UserPermissions rights, CancellationToken cancellation)
    {
        var sink = rights.ForLookups(node.Engine.Catalog).Find(insert.Name);
        rights.Require(Operation.Write, sink);
        return RowWriters.StartAsync(
            sink,
            () => node.InsertAsync(
                RowInsertion.CreateRecord(insert, sink, node.Engine.Settings.With(session.Settings)), cancellation),
            cancellation);
    }

    /// <summary>
    /// Finds syntax errors in later statements before the first one runs. Stops at a statement that changes types or
    /// variables, because later statements may depend on it.
    /// </summary>
    private static void CheckSyntaxInAdvance(
        IReadOnlyList<string> texts, SqlNode node, Session session, CancellationToken cancellation)
    {
        foreach (var text in texts)
        {
            using var budget = StatementBudget.Begin(cancellation);
            if (ParseWithVariables(node, text, session, [])
                .Any(statement => statement is CreateType or DropType or DefineVariable))
            {
                return;
            }
        }
    }

    private static IReadOnlyList<Statement> ParseWithVariables(
        SqlNode node, string text, Session session, List<byte[]> entities)
    {
        try
        {
            return node.Engine.Parse(StatementTexts.Substitute(text, session.Variables));
        }
        catch (SqlException e)
        {
            throw new ApiException(ApiException.CodeOf(e), e.Message, e) { Statement = text, Entities = entities };
        }
    }

    /// <returns>The response; null for statements that have none.</returns>
    private static async Task<byte[]?> ExecuteStatementAsync(
        Statement statement, SqlNode node, Session session, UserPermissions rights, CancellationToken cancellation)
    {
        switch (statement)
        {
            case SetProperty { Value: { } dialect } set
                when set.Name.Equals(DialectSetting.Name, StringComparison.OrdinalIgnoreCase)
                    && DialectSetting.Normalize(dialect) != DialectSetting.Ksql:
                throw new SqlException(
                    $"A request has one dialect. Send {DialectSetting.Name} among its properties.");
            case Select or PrintTopic:
                throw new ApiException(
                    ApiException.QueryEndpoint,
                    "SELECT and PRINT return rows, which /ksql does not deliver. Send the statement to /query.")
                {
                    Statement = statement.Text + ";"
                };
            case TerminateQuery { Id: { } id }
                when node.Readers.Running.FirstOrDefault(
                    query => query.Id.Equals(id, StringComparison.OrdinalIgnoreCase)) is { } query:
                rights.CheckMayCloseQuery(node.Readers.UserOf(query.Id));
                var text = RedactedText.Of(statement);
                var wasTerminated = node.Readers.Close(query.Id);
                return SerializeEntity(new TerminatedQuery(text, query.Id, wasTerminated));
            case var _ when StatementResponses.Handles(statement):
                var entity = await node.RespondAsync(statement, session, rights, cancellation);
                return entity is null ? null : SerializeEntity(entity);
            default:
                var outcome = await node.SubmitAsync(statement, session.Settings, rights, cancellation);
                var warnings = outcome.Warning?.Split('\n') ?? [];
                var systemSettingWarning = statement is AlterSystem alter
                    ? KnownSettings.CheckSystem(alter.Name)
                    : null;
                var hasChanged = outcome is { Number: >= 0, Status: not Outcome.Error };
                var viewWarning = hasChanged ? ViewWarnings.Find(statement, node.Engine) : null;
                var settingWarnings = KnownSettings.Session.Check(session.Settings.Keys);
                return SerializeOutcome(
                    statement, outcome, [.. warnings, viewWarning, systemSettingWarning, .. settingWarnings]);
        }
    }

    /// <exception cref="SqlException">The statement could not be carried out.</exception>
    private static byte[] SerializeOutcome(Statement statement, Outcome outcome, IEnumerable<string?> warnings)
    {
        if (outcome.Status == Outcome.Error)
        {
            throw new SqlException(outcome.Message);
        }

        return ApiJson.Serialize(writer =>
        {
            writer.WriteStartObject();
            WriteCurrentStatus(writer, RedactedText.Of(statement), outcome, warnings.OfType<string>());
            writer.WriteEndObject();
        });
    }

    /// <summary>Writes the members of the response to a statement that has changed something.</summary>
    public static void WriteCurrentStatus(
        Utf8JsonWriter writer, string statement, Outcome outcome, IEnumerable<string> warnings)
    {
        writer.WriteString("@type", "currentStatus");
        writer.WriteString("statementText", statement);
        writer.WriteString("commandId", outcome.CommandId);
        writer.WriteStartObject("commandStatus");
        WriteStatus(writer, outcome);
        writer.WriteEndObject();
        writer.WriteNumber("commandSequenceNumber", outcome.Number);
        writer.WriteStartArray("warnings");
        foreach (var warning in warnings)
        {
            writer.WriteStartObject();
            writer.WriteString("message", warning);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }

    public static void WriteStatus(Utf8JsonWriter writer, Outcome outcome)
    {
        writer.WriteString("status", outcome.Status);
        writer.WriteString("message", outcome.Message);
        writer.WriteString("queryId", outcome.QueryId);
    }
}
