using System.Buffers.Binary;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Milena.Protocol;
using Milena.Threading;

namespace Milena.Network;

/// <summary>Writes a connection's responses in the order of its requests.</summary>
/// <param name="onDiskThread">As in <see cref="KafkaListener.BindAsync"/>.</param>
internal sealed class ResponseWriter(
    IClientSocket socket, ClientConnection client, RequestSequencer order, Func<Action, Task> onDiskThread, ILogger log)
{
    /// <summary>Responses are gathered up to this size while the next one is ready.</summary>
    private const int FlushThresholdBytes = 128 * 1024;

    private readonly SendBuffer _buffer = new(socket);
    private RecordsWriter? _recordsWriter;
    private bool _isClosed;
    private volatile short _awaitedApiKey;

    /// <summary>The API of the request whose response is awaited now, or was awaited last.</summary>
    public ApiKey AwaitedApiKey => (ApiKey)_awaitedApiKey;

    /// <summary>
    /// Takes responses until the channel ends. Each one is handed to <paramref name="finished"/>, also those that could
    /// not be sent.
    /// </summary>
    public async Task RunAsync(ChannelReader<PendingResponse> responses, Action<PendingResponse> finished)
    {
        using var buffer = _buffer;
        while (true)
        {
            // ReadAllAsync is avoided because it would resume outside the event loop after each wait.
            if (!responses.TryRead(out var pending))
            {
                if (await responses.WaitToReadAsync())
                {
                    continue;
                }

                return;
            }

            _awaitedApiKey = pending.Context.ApiKey;
            if (pending.Response.IsCompleted)
            {
                // Only a response that is already complete has spent time in the queue. A response that this loop
                // awaits is sent as soon as it completes, and needs no timestamp.
                pending.Context.SendingAt = client.Time.GetTimestamp();
            }

            try
            {
                IResponseMessage? message;
                try
                {
                    message = await pending.Response;
                }
                finally
                {
                    RecordResponseTime(pending.Context);
                    order.OnResponse();
                }

                using (message as IDisposable)
                {
                    if (message is not null && !_isClosed)
                    {
                        await WriteResponseAsync(pending, message);
                    }
                }

                // Work that completes the next responses may already be queued on the event loop. Yield to let it run,
                // so that those responses go out in the same send.
                if (!_isClosed && EventLoop.ForCurrentThread is not null && IsNextResponsePending(responses))
                {
                    await Task.Yield();
                }

                // Flush even if this request has no response: earlier responses may have stayed in the buffer to be
                // sent together with it.
                if (!_isClosed && ShouldFlush(pending, responses))
                {
                    await _buffer.FlushAsync();
                }

                if (!_isClosed && pending.Context.CloseReason is { } reason)
                {
                    // Only a failed login is a warning for the operator. Other clients get the error in their response.
                    var level = client.Login is { IsDone: false } ? LogLevel.Warning : LogLevel.Information;
                    NetworkLog.Closing(log, level, client.Id, client.RemoteAddress, reason);
                    CloseConnection();
                }
            }
            catch (Exception e)
            {
                CloseAfterFailure(e, pending);
            }
            finally
            {
                finished(pending);
            }
        }
    }

    private void RecordResponseTime(RequestContext request)
    {
        if (request.RespondedAt != 0)
        {
            return;
        }

        request.RespondedAt = request.SendingAt != 0 ? request.SendingAt : client.Time.GetTimestamp();
    }

    private bool ShouldFlush(in PendingResponse current, ChannelReader<PendingResponse> responses) =>
        _buffer.Count > FlushThresholdBytes
        || current.Context.CloseReason is not null
        || !IsNextResponseReady(responses);

    private static bool IsNextResponsePending(ChannelReader<PendingResponse> responses) =>
        responses.TryPeek(out var next) && !next.Response.IsCompleted;

    // A failed response does not count as ready: it closes the connection, and the buffered responses would be lost.
    private static bool IsNextResponseReady(ChannelReader<PendingResponse> responses) =>
        responses.TryPeek(out var next) && next.Response.IsCompletedSuccessfully;

    /// <summary>Closes the connection, because no response can follow a missing or partial one.</summary>
    private void CloseAfterFailure(Exception cause, PendingResponse pending)
    {
        switch (cause)
        {
            case CloseConnectionException:
                NetworkLog.Refusing(log, cause.Message);
                break;
            case EndOfStreamException:
                NetworkLog.Closing(log, LogLevel.Warning, client.Id, client.RemoteAddress, cause.Message);
                break;
            case IOException or SocketException or ObjectDisposedException or OperationCanceledException:
                NetworkLog.Lost(log, client.Id, client.RemoteAddress, cause.Message);
                break;
            default:
                // A handler that throws is a bug: the client must not wait for a response that never comes.
                NetworkLog.HandlerFailed(log, cause, pending.Context.ApiKey, pending.Context.ApiVersion);
                break;
        }

        CloseConnection();
    }

    private void CloseConnection()
    {
        _isClosed = true;
        socket.Shutdown();
    }

    private async ValueTask WriteResponseAsync(PendingResponse pending, IResponseMessage message)
    {
        if (pending.Context.ApiVersion == ClientLogin.BareVersion && message is SaslAuthenticateResponse token)
        {
            BinaryPrimitives.WriteInt32BigEndian(_buffer.GetSpan(sizeof(int)), token.AuthBytes.Length);
            _buffer.Advance(sizeof(int));
            _buffer.Write(token.AuthBytes.Span);
            return;
        }

        using var encoded = Encode(pending.Context, message);
        BinaryPrimitives.WriteInt32BigEndian(_buffer.GetSpan(sizeof(int)), encoded.TotalLength);
        _buffer.Advance(sizeof(int));
        var position = 0;
        foreach (var attachment in encoded.Attachments)
        {
            _buffer.Write(encoded.Written.Span[position..attachment.Position]);
            position = attachment.Position;
            _recordsWriter ??= new RecordsWriter(socket, _buffer, onDiskThread);
            await _recordsWriter.WriteAsync(attachment.Source);
        }

        _buffer.Write(encoded.Written.Span[position..]);
    }

    /// <summary>Encodes the response's header and body, without the leading size.</summary>
    public static MessageBuffer Encode(RequestContext context, IResponseMessage message)
    {
        var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        var header = new ResponseHeader { CorrelationId = context.CorrelationId };
        header.Write(ref writer, ApiCatalog.ResponseHeaderVersion(context.ApiKey, context.ApiVersion));
        message.Write(ref writer, context.ApiVersion);
        return buffer;
    }
}
