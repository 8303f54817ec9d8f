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

/// <summary><c>POST /ksql</c>: all statements but queries.</summary>
internal static class StatementsEndpoint
{
    /// <summary>The maximum number of rows in flight for one request.</summary>
    private const int MaxWaitingRows = 1000;

    public static async Task HandleAsync(HttpContext context, SqlNode node)
    {
        var request = await KsqlRequest.ReadAsync(context);
        if (request.CommandSequenceNumber is { } number && !await node.HasAppliedAsync(number, context.RequestAborted))
        {
            throw new ApiException(
                ApiException.CatchUpTimeout, $"This node has not applied command {number} yet, which the request waits for. Send the request again.");
        }

        var session = new Session(request.Settings, KsqlRequest.TextsOf(request.Variables));
        var entities = new List<byte[]>();
        var texts = StatementTexts.Split(request.Given);
        CheckAll(texts, node, session, context.RequestAborted);
        // Consecutive rows for one stream or table share batches. Any other statement waits until they are written.
        var rows = new List<(InsertValues Insert, Task Written)>();
        async Task WriteRowsAsync()
        {
            var sent = rows;
            rows = [];
            await Task.WhenAll(sent.Select(row => row.Written)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var (insert, written) in sent)
            {
                await WriteErrorAsync(insert, entities, () => written);
            }
        }

        var requestBudget = StatementBudget.Current;
        async Task RunAsync(Statement statement)
        {
            if (rows is [var (first, _), ..] && ((statement as InsertValues)?.Name != first.Name || rows.Count == MaxWaitingRows))
            {
                await WriteRowsAsync();
            }

            await WriteErrorAsync(statement, entities, async () =>
            {
                if (statement is InsertValues insert)
                {
                    // The list keeps no values, because their memory is released with the statement.
                    var written = await StartInsertAsync(insert, node, session, context.Rights(), context.RequestAborted);
                    rows.Add((insert with { Values = [] }, written));
                }
                else if (await ExecuteAsync(statement, node, session, context.Rights(), context.RequestAborted) is { } entity)
                {
                    // The response copies it into a growing buffer. Results of changes are small, and must not fail after the change.
                    requestBudget?.Add(CommandId.Of(statement) is null ? 4L * entity.Length : 0);
                    entities.Add(entity);
                }
            });
        }

        var doneCount = 0;
        try
        {
            // Parse each statement only after the earlier ones have run: it may need a type or variable that they define.
            foreach (var text in texts)
            {
                using var budget = StatementBudget.Begin(context.RequestAborted);
                foreach (var statement in Parse(node, text, session, entities))
                {
                    await RunAsync(statement);
                    doneCount++;
                }
            }
        }
        catch (ApiException e) when (doneCount > 0 && e.InnerException is SqlException { IsRetriable: true })
        {
            // Clients and proxies repeat a request after status 503, which would insert its first rows twice.
            throw new ApiException(ApiException.BadStatement, $"{e.Message} Begin at statement {doneCount + 1}: the earlier ones have run.", e)
            {
                Statement = e.Statement,
                Entities = entities,
            };
        }
        finally
        {
            // Wait for the earlier rows even if a statement was refused. If one of them fails, its error replaces the rejection.
            await WriteRowsAsync();
        }

        // Clients find a statement's response by its index, so a warning about SET gets its own only where there is no other.
        if (entities.Count == 0)
        {
            var names = session.Settings.Keys.Except(request.Settings.Keys);
            entities.AddRange(KnownSettings.Session.Check(names).Select(
                warning => JsonSerializer.SerializeToUtf8Bytes(new WarningEntity("SET", warning), EntityJson.Relaxed.Entity)));
        }

        await ApiJson.RespondAsync(context, ApiJson.Bytes(writer =>
        {
            writer.WriteStartArray();
            entities.ForEach(entity => writer.WriteRawValue(entity, skipInputValidation: true));
            writer.WriteEndArray();
        }));
    }

    /// <summary>Runs the work, and attaches the statement to any error.</summary>
    private static async Task WriteErrorAsync(Statement statement, List<byte[]> entities, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception e) when (e is SqlException or ClientException or RegistryException or RejectedException)
        {
            var error = SqlRoutes.ErrorOf(e)!;
            var code = e is SqlException && error.Code == ApiException.BadRequest ? ApiException.BadStatement : error.Code;
            throw new ApiException(code, error.Message, e) { Statement = RedactedText.Of(statement), Entities = entities };
        }
    }

    /// <returns>A task that completes when the row is written. A row that does not fit its columns is refused at once.</returns>
    private static ValueTask<Task> StartInsertAsync(
        InsertValues insert, SqlNode node, Session session, UserPermissions rights, CancellationToken cancellation)
    {
        var sink = rights.ForLookups(node.Engine.Catalog).Find(insert.Name);
        rights.Require(Operation.Write, sink);
        return RowWriters.StartAsync(
            sink,
            () => node.InsertAsync(RowInsertion.RecordOf(insert, sink, node.Engine.Settings.With(session.Settings)), cancellation),
            cancellation);
    }

    /// <summary>
    /// Finds syntax errors in later statements before the first one runs. Stops at a statement that changes types or variables, because later
    /// statements may depend on it.
    /// </summary>
    private static void CheckAll(IReadOnlyList<string> texts, SqlNode node, Session session, CancellationToken cancellation)
    {
        foreach (var text in texts)
        {
            using var budget = StatementBudget.Begin(cancellation);
            if (Parse(node, text, session, []).Any(statement => statement is CreateType or DropType or DefineVariable))
            {
                return;
            }
        }
    }

    private static IReadOnlyList<Statement> Parse(SqlNode node, string text, Session session, List<byte[]> entities)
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
    private static async Task<byte[]?> ExecuteAsync(
        Statement statement, SqlNode node, Session session, UserPermissions rights, CancellationToken cancellation)
    {
        switch (statement)
        {
            case Select or PrintTopic:
                throw new ApiException(
                    ApiException.QueryEndpoint,
                    "SELECT and PRINT return rows, which /ksql does not deliver. Send the statement to /query.")
                {
                    Statement = statement.Text + ";"
                };
            case TerminateQuery { Id: { } id }
                when node.Readers.Running.FirstOrDefault(query => query.Id.Equals(id, StringComparison.OrdinalIgnoreCase)) is { } query:
                rights.CheckEnd(node.Readers.UserOf(query.Id));
                return JsonSerializer.SerializeToUtf8Bytes(
                    new TerminatedQuery(RedactedText.Of(statement), query.Id, node.Readers.Close(query.Id)), EntityJson.Relaxed.Entity);
            case var _ when StatementResponses.Handles(statement):
                return await node.RespondAsync(statement, session, rights, cancellation) is { } entity
                    ? JsonSerializer.SerializeToUtf8Bytes(entity, EntityJson.Relaxed.Entity)
                    : null;
            default:
                var outcome = await node.SubmitAsync(statement, session.Settings, rights, cancellation);
                var warnings = outcome.Warning?.Split('\n') ?? [];
                var ofSystem = statement is AlterSystem alter ? KnownSettings.CheckSystem(alter.Name) : null;
                return EntityOf(statement, outcome, [.. warnings, ofSystem, .. KnownSettings.Session.Check(session.Settings.Keys)]);
        }
    }

    /// <exception cref="SqlException">The statement could not be carried out.</exception>
    private static byte[] EntityOf(Statement statement, Outcome outcome, IEnumerable<string?> warnings)
    {
        if (outcome.Status == Outcome.Error)
        {
            throw new SqlException(outcome.Message);
        }

        return ApiJson.Bytes(writer =>
        {
            writer.WriteStartObject();
            writer.WriteString("@type", "currentStatus");
            writer.WriteString("statementText", RedactedText.Of(statement));
            writer.WriteString("commandId", outcome.CommandId);
            writer.WriteStartObject("commandStatus");
            WriteStatus(writer, outcome);
            writer.WriteEndObject();
            writer.WriteNumber("commandSequenceNumber", outcome.Number);
            writer.WriteStartArray("warnings");
            foreach (var warning in warnings.OfType<string>())
            {
                writer.WriteStartObject();
                writer.WriteString("message", warning);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
            writer.WriteEndObject();
        });
    }

    public static void WriteStatus(Utf8JsonWriter writer, Outcome outcome)
    {
        writer.WriteString("status", outcome.Status);
        writer.WriteString("message", outcome.Message);
        writer.WriteString("queryId", outcome.QueryId);
    }
}
