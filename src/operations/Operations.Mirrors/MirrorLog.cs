using Microsoft.Extensions.Logging;

namespace Milena.Operations.Mirrors;

internal static partial class MirrorLog
{
    [LoggerMessage(
        Level = LogLevel.Warning, Message = "Mirror {Mirror} cannot copy {Kind}, and keeps trying: {Reason}")]
    public static partial void RoundFailed(ILogger log, string mirror, string kind, string reason);

    [LoggerMessage(Level = LogLevel.Information, Message = "Mirror {Mirror} copies {Kind} again")]
    public static partial void RoundRecovered(ILogger log, string mirror, string kind);

    [LoggerMessage(Level = LogLevel.Information, Message = "Mirror {Mirror} has cut over {Topics}")]
    public static partial void Switched(ILogger log, string mirror, string topics);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Mirror {Mirror} does not cut over {Topics}: {Reason}")]
    public static partial void NotSwitched(ILogger log, string mirror, string topics, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "Mirror {Mirror} cannot give the source the forks of {Topic}: {Reason}")]
    public static partial void ForksNotReturned(ILogger log, string mirror, string topic, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "Mirror {Mirror} was interrupted, and continues in {Pause}: {Reason}")]
    public static partial void Interrupted(ILogger log, string mirror, TimeSpan pause, string reason);

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "Mirror {Mirror} could not reset milena.standby at its source, which may wait at each start: {Reason}")]
    public static partial void SourceStillWaits(ILogger log, string mirror, string reason);
}
