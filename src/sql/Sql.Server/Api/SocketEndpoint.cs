using System.Net.WebSockets;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>
/// Handles <c>GET /ws/query</c>, which runs the SELECT or PRINT in the parameter <c>request</c> over a WebSocket. For a
/// SELECT, the first message lists the columns, and each later message holds one row.
/// </summary>
internal sealed class SocketEndpoint(QueryEndpoint queries)
{
    /// <summary>The maximum length of a close reason (RFC 6455).</summary>
    private const int MaxReasonBytes = 123;

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(5);

    public async Task HandleAsync(HttpContext context, SqlNode node)
    {
        if (!context.WebSockets.IsWebSocketRequest)
        {
            throw new ApiException(ApiException.BadRequest, "This path takes WebSocket connections only.");
        }

        using var socket = await context.WebSockets.AcceptWebSocketAsync();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        var listening = CancelWhenClientClosesAsync(socket, ending);
        using var budget = StatementBudget.Begin(ending.Token);
        try
        {
            var request = JsonSerializer.Deserialize(
                context.Request.Query["request"].ToString(), RequestJson.Default.KsqlRequest)
                ?? throw QueryEndpoint.CreateStatementCountError(0);
            if (QueryEndpoint.TryParsePrint(node, request.ChoosesPostgres ? request.Given : request.Text) is { } print)
            {
                await foreach (var line in await QueryEndpoint.PrintAsync(node, print, context.Rights(), ending.Token))
                {
                    await SendJsonAsync(socket, writer => writer.WriteStringValue(line), ending.Token);
                }

                await SendCloseFrameAsync(socket, WebSocketCloseStatus.NormalClosure, "done");
                await AwaitCloseHandshakeAsync(listening, ending);
                return;
            }

            await queries.RunQueryAsync(
                node,
                request,
                context.Rights(),
                stream => SendRowsAsync(
                    socket, stream, new DropWarnings(context, stream.Dropped, stream.Access), ending.Token),
                ending.Token);
            await SendCloseFrameAsync(socket, WebSocketCloseStatus.NormalClosure, "done");
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            // The client has closed the socket.
            await SendCloseFrameAsync(socket, WebSocketCloseStatus.NormalClosure, "done");
        }
        catch (JsonException e)
        {
            await SendCloseFrameAsync(
                socket, WebSocketCloseStatus.InvalidMessageType, $"Error parsing request: {e.Message}");
        }
        catch (Exception e) when (SqlRoutes.ToApiError(e) is { } error)
        {
            var isClientError = error.Code < ApiException.ServerError;
            var status = isClientError
                ? WebSocketCloseStatus.InvalidMessageType
                : WebSocketCloseStatus.InternalServerError;
            await SendCloseFrameAsync(socket, status, error.Message);
        }

        await AwaitCloseHandshakeAsync(listening, ending);
    }

    private static async Task SendRowsAsync(
        WebSocket socket, RowStream stream, DropWarnings warnings, CancellationToken cancellation)
    {
        await SendJsonAsync(socket, writer => WriteColumns(writer, stream), cancellation);
        if (warnings.AreEnabled && stream.Notice is { } notice)
        {
            await SendJsonAsync(socket, writer => DropWarnings.WriteNotice(writer, notice), cancellation);
        }

        var encoding = new RowEncoding(stream.Columns.Select(column => column.Type));
        var count = 0L;
        var rows =
            warnings.InterleaveAsync(stream.Rows, write => SendJsonAsync(socket, write, cancellation), cancellation);
        await foreach (var row in rows)
        {
            encoding.Reserve(row.Values);
            await SendJsonAsync(socket, writer => ResponseFormat.Objects.WriteRow(writer, stream, row), cancellation);
            count++;
            if (stream.IsPushQuery && count == stream.Limit)
            {
                break;
            }
        }

        if ((stream.FinalWarning ?? stream.Access.Warning) is { } warning)
        {
            await SendJsonAsync(socket, ResponseFormat.Objects.FinalMessage(warning)!, cancellation);
        }
    }

    /// <summary>
    /// Waits for the client to respond to the close frame. If the socket is disposed earlier, the last messages may be
    /// lost.
    /// </summary>
    private static async Task AwaitCloseHandshakeAsync(Task listening, CancellationTokenSource ending)
    {
        await Task.WhenAny(listening, Task.Delay(CloseTimeout));
        await ending.CancelAsync();
        await listening;
    }

    /// <summary>Cancels the query when the client closes the socket. The client sends nothing else.</summary>
    private static async Task CancelWhenClientClosesAsync(WebSocket socket, CancellationTokenSource ending)
    {
        var buffer = new byte[1024];
        try
        {
            while ((await socket.ReceiveAsync(buffer.AsMemory(), ending.Token)).MessageType
                != WebSocketMessageType.Close)
            {
            }
        }
        catch (Exception e) when (e is OperationCanceledException or WebSocketException)
        {
            // The connection is gone, or the query has ended.
        }

        await ending.CancelAsync();
    }

    private static ValueTask SendJsonAsync(
        WebSocket socket, Action<Utf8JsonWriter> write, CancellationToken cancellation) =>
        socket.SendAsync(
            ApiJson.Serialize(write).AsMemory(), WebSocketMessageType.Text, endOfMessage: true, cancellation);

    private static void WriteColumns(Utf8JsonWriter writer, RowStream stream)
    {
        writer.WriteStartArray();
        foreach (var column in stream.Columns)
        {
            writer.WriteStartObject();
            writer.WriteString("name", column.Name);
            writer.WriteStartObject("schema");
            writer.WriteString("type", column.Type.ToString().Split('(', '<')[0]);
            writer.WriteNull("fields");
            writer.WriteNull("memberSchema");
            writer.WriteEndObject();
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }

    private static async Task SendCloseFrameAsync(WebSocket socket, WebSocketCloseStatus status, string reason)
    {
        var length = Math.Min(reason.Length, MaxReasonBytes);
        while (Encoding.UTF8.GetByteCount(reason.AsSpan(0, length)) > MaxReasonBytes)
        {
            length--;
        }

        try
        {
            await socket.CloseOutputAsync(status, reason[..length], CancellationToken.None);
        }
        catch (WebSocketException)
        {
            // The client has already closed the connection.
        }
    }
}
