using Microsoft.Extensions.Logging;

namespace Milena.Operations.Modules;

internal static partial class ModuleLog
{
    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "The supervisors of mirrors cannot be started or ended; the node tries again in {Pause}")]
    public static partial void MirrorsFailed(ILogger log, TimeSpan pause, Exception cause);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "CPU time and memory cannot be sampled; the node tries again in {Pause}")]
    public static partial void UsageFailed(ILogger log, TimeSpan pause, Exception cause);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Alerts wait, because the address in milena.alerts.webhook.url does not take them: {Reason}")]
    public static partial void AlertsWait(ILogger log, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Alerts may be out of date, because the cluster cannot be looked at: {Reason}")]
    public static partial void AlertsBlind(ILogger log, string reason);
}
