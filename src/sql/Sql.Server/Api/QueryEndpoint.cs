using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.Platform;
using Milena.Security;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>Streams the results of SELECT and PRINT.</summary>
/// <param name="postgres">Returns what serves the requests in PostgreSQL's dialect.</param>
internal sealed class QueryEndpoint(Func<IPostgresRequests> postgres)
{
    /// <summary><c>POST /query</c></summary>
    public Task QueryAsync(HttpContext context, SqlNode node) =>
        SendQueryResultAsync(context, node, NegotiateFormat(context, ResponseFormat.Objects, ResponseFormat.Lines));

    /// <summary><c>POST /query-stream</c></summary>
    public Task StreamAsync(HttpContext context, SqlNode node)
    {
        var format = NegotiateFormat(
            context, ResponseFormat.Lines, ResponseFormat.Array, ResponseFormat.Objects, ResponseFormat.Changes);
        return SendQueryResultAsync(context, node, format);
    }

    /// <summary>Runs the query of a request in the dialect that it has chosen.</summary>
    /// <param name="send">Sends the rows, which can be read until its task completes.</param>
    /// <inheritdoc cref="StartQueryAsync" path="/exception"/>
    public async Task RunQueryAsync(
        SqlNode node,
        KsqlRequest request,
        UserPermissions rights,
        Func<RowStream, Task> send,
        CancellationToken cancellation)
    {
        if (request.ChoosesPostgres)
        {
            await postgres().QueryAsync(request.ToPostgresRequest(node, rights), send, cancellation);
            return;
        }

        // Use another thread, because planning may block on a lookup in the schema registry.
        var stream = await ServiceThreads.Run(
            () => StartQueryAsync(node, request.Text, request.Settings, rights, cancellation), cancellation);
        await send(stream);
    }

    /// <summary><c>POST /close-query</c></summary>
    public static async Task CloseAsync(HttpContext context, SqlNode node)
    {
        var request = await CloseRequest.ReadAsync(context);
        context.Rights().CheckMayCloseQuery(node.Readers.UserOf(request.QueryId ?? ""));
        if (!node.Readers.Close(request.QueryId ?? ""))
        {
            throw new ApiException(ApiException.BadRequest, $"No query with id {request.QueryId}");
        }
    }

    /// <exception cref="ApiException">The text is not a valid query.</exception>
    /// <exception cref="RejectedException">The user may not read a topic that the query reads.</exception>
    public static async Task<RowStream> StartQueryAsync(
        SqlNode node,
        string? text,
        IReadOnlyDictionary<string, string> settings,
        UserPermissions rights,
        CancellationToken cancellation,
        Select? parsed = null)
    {
        try
        {
            var statements = parsed is null ? node.Engine.Parse(text ?? "") : [parsed];
            if (statements.Count != 1)
            {
                throw CreateStatementCountError(statements.Count);
            }

            if (statements[0] is not Select select)
            {
                throw new ApiException(
                    ApiException.BadRequest, "Only SELECT statements are taken here. Send others to /ksql.");
            }

            var isPushQuery = select.Expression is null;
            if (isPushQuery && node.Readers.Running.Count >= node.Options.MaxReaders)
            {
                throw new ApiException(
                    ApiException.TooManyReaders,
                    $"This node runs {node.Options.MaxReaders} push queries, which is its limit. End one of them, or raise "
                        + "ksql.max.push.queries.");
            }

            var stream = await node.QueryAsync(select, settings, rights, cancellation);
            return stream with { Notice = ViewWarnings.Find(select, node.Engine) };
        }
        catch (SqlException e)
        {
            throw new ApiException(ApiException.CodeOf(e), e.Message, e) { Statement = text };
        }
    }

    public static ApiException CreateStatementCountError(int count) =>
        new(ApiException.BadRequest, $"A query request takes one statement, and this one has {count}.");

    /// <summary>The parsed PRINT statement; null if the text is another statement or is invalid.</summary>
    public static PrintTopic? TryParsePrint(SqlNode node, string? text)
    {
        try
        {
            using var budget = StatementBudget.Begin(StatementBudget.Current?.Cancellation ?? default);
            return node.Engine.Parse(text ?? "") is [PrintTopic print] ? print : null;
        }
        catch (SqlException)
        {
            // The error is reported when the text is parsed as a query.
            return null;
        }
    }

    /// <inheritdoc cref="Entities.TopicPrinter.PrintAsync"/>
    /// <exception cref="RejectedException">The user may not read the topic.</exception>
    public static async Task<IAsyncEnumerable<string>> PrintAsync(
        SqlNode node, PrintTopic print, UserPermissions rights, CancellationToken cancellation)
    {
        rights.Require(Operation.Read, print.Topic);
        return new ReadAccess(rights, print.Topic)
            .Guard(await node.Printer.PrintAsync(print, rights.MaySee, cancellation));
    }

    /// <summary>Sends the records as lines of text, and flushes after each line.</summary>
    private static async Task PrintAsync(HttpContext context, SqlNode node, PrintTopic print)
    {
        var lines = await PrintAsync(node, print, context.Rights(), context.RequestAborted);
        context.Response.ContentType = "text/plain; charset=utf-8";
        // Send the headers now, so that the client knows that PRINT has started even if no records arrive.
        await context.Response.StartAsync(context.RequestAborted);
        await context.Response.Body.FlushAsync(context.RequestAborted);
        try
        {
            await foreach (var line in lines)
            {
                await context.Response.WriteAsync(line + "\n", context.RequestAborted);
                await context.Response.Body.FlushAsync(context.RequestAborted);
            }
        }
        catch (RejectedException e)
        {
            // The user's permission was revoked. The HTTP status has already been sent, so report the error in the
            // body.
            await context.Response.WriteAsync(e.Message + "\n", context.RequestAborted);
        }
    }

    private async Task SendQueryResultAsync(HttpContext context, SqlNode node, ResponseFormat format)
    {
        var request = await KsqlRequest.ReadAsync(context);
        var text = request.ChoosesPostgres ? request.Given : request.Text;
        if (TryParsePrint(node, text) is { } print)
        {
            await PrintAsync(context, node, print);
            return;
        }

        try
        {
            await RunQueryAsync(
                node,
                request,
                context.Rights(),
                stream => RowResponse.SendAsync(context, stream, format),
                context.RequestAborted);
        }
        catch (SqlException e)
        {
            throw new ApiException(ApiException.CodeOf(e), e.Message, e) { Statement = text };
        }
    }

    /// <summary>The first of the formats that the client accepts. The default is the first format.</summary>
    private static ResponseFormat NegotiateFormat(HttpContext context, params ResponseFormat[] formats)
    {
        var accept = context.Request.Headers.Accept.ToString();
        return formats.FirstOrDefault(format => accept.Contains(format.MediaType, StringComparison.OrdinalIgnoreCase))
            ?? formats[0];
    }
}
