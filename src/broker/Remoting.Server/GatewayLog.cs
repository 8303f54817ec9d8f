using Microsoft.Extensions.Logging;
using Milena.Protocol;

namespace Milena.Remoting.Server;

internal static partial class GatewayLog
{
    [LoggerMessage(Level = LogLevel.Warning, Message = "The gateway refused a session to {Client}: {Reason}")]
    public static partial void Refused(ILogger log, string client, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Ending session {Session} of {Client}: {Reason}")]
    public static partial void Ending(ILogger log, string session, string client, string reason);

    [LoggerMessage(Level = LogLevel.Debug, Message = "Session {Session} of {Client} has ended: {Reason}")]
    public static partial void Ended(ILogger log, string session, string client, string reason);

    [LoggerMessage(Level = LogLevel.Error, Message = "A request {Api}, version {Version}, failed; its session ends")]
    public static partial void HandlerFailed(ILogger log, Exception e, ApiKey api, short version);

    [LoggerMessage(Level = LogLevel.Error, Message = "Session {Session} failed")]
    public static partial void SessionFailed(ILogger log, Exception e, string session);
}
