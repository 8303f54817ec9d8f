using Microsoft.Extensions.Logging;
using Milena.Protocol;

namespace Milena.Network;

internal static partial class NetworkLog
{
    [LoggerMessage(Message = "Closing connection {Connection} from {Address}: {Reason}")]
    public static partial void Closing(ILogger log, LogLevel level, string connection, string address, string reason);

    [LoggerMessage(Level = LogLevel.Debug, Message = "Lost connection {Connection} from {Address}: {Reason}")]
    public static partial void Lost(ILogger log, string connection, string address, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "Listener {Listener} refused a connection from {Address}: {Reason}")]
    public static partial void Refused(ILogger log, string listener, string address, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Listener {Listener} refused {Count} more connections since its last such line, the last one from {Address}: {Reason}")]
    public static partial void RefusedMore(ILogger log, string listener, int count, string address, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Listener {Listener} lets new connections wait: more come in a second than max.connection.creation.rate allows")]
    public static partial void SlowingDown(ILogger log, string listener);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "'{Pair}' in max.connections.per.ip.overrides has no effect: {Reason}")]
    public static partial void NoLimit(ILogger log, string pair, string reason);

    [LoggerMessage(Level = LogLevel.Error, Message = "Listener {Listener} cannot take a connection for now: {Reason}")]
    public static partial void CannotAccept(ILogger log, string listener, string reason);

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "Listener {Listener} has failed to take a connection, and goes on in {Pause}")]
    public static partial void AcceptFailed(ILogger log, Exception e, string listener, TimeSpan pause);

    [LoggerMessage(Level = LogLevel.Information, Message = "Closing a connection: {Reason}")]
    public static partial void Refusing(ILogger log, string reason);

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "A request of API key {ApiKey}, version {ApiVersion}, failed; its connection is closed")]
    public static partial void HandlerFailed(ILogger log, Exception e, short apiKey, short apiVersion);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The node stops without the responses to {Count} requests of connection {Connection}, "
        + "for which it waited for {Patience}; the first of them is {Api}")]
    public static partial void NoResponse(ILogger log, int count, string connection, TimeSpan patience, ApiKey api);

    [LoggerMessage(Level = LogLevel.Error, Message = "Connection {Connection} from {Address} failed")]
    public static partial void ConnectionFailed(ILogger log, Exception e, string connection, string address);
}
