using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.Platform;
using Milena.Security;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>Streams the results of SELECT and PRINT.</summary>
internal static class QueryEndpoint
{
    /// <summary><c>POST /query</c></summary>
    public static async Task QueryAsync(HttpContext context, SqlNode node)
    {
        var request = await KsqlRequest.ReadAsync(context);
        await SendQueryResultAsync(
            context,
            node,
            request.Text,
            request.Settings,
            NegotiateFormat(context, ResponseFormat.Objects, ResponseFormat.Lines));
    }

    /// <summary><c>POST /query-stream</c></summary>
    public static async Task StreamAsync(HttpContext context, SqlNode node)
    {
        var request = await KsqlRequest.ReadAsync(context);
        var format = NegotiateFormat(
            context, ResponseFormat.Lines, ResponseFormat.Array, ResponseFormat.Objects, ResponseFormat.Changes);
        await SendQueryResultAsync(context, node, request.Text, request.Settings, format);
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
                throw new ApiException(
                    ApiException.BadRequest,
                    $"A query request takes one statement, and this one has {statements.Count}.");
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

            return await node.QueryAsync(select, settings, rights, cancellation);
        }
        catch (SqlException e)
        {
            throw new ApiException(ApiException.CodeOf(e), e.Message, e) { Statement = text };
        }
    }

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

    private static async Task SendQueryResultAsync(
        HttpContext context,
        SqlNode node,
        string? text,
        IReadOnlyDictionary<string, string> settings,
        ResponseFormat format)
    {
        if (TryParsePrint(node, text) is { } print)
        {
            await PrintAsync(context, node, print);
            return;
        }

        // Use another thread, because planning may block on a lookup in the schema registry.
        var stream = await ServiceThreads.Run(
            () => StartQueryAsync(node, text, settings, context.Rights(), context.RequestAborted),
            context.RequestAborted);
        try
        {
            await RowResponse.SendAsync(context, stream, format);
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
