using Microsoft.Extensions.Logging;

namespace Milena.Data.Modules;

internal static partial class ServiceEvents
{
    [LoggerMessage(
        Level = LogLevel.Debug,
        Message = "This node cannot check whether another product's {Service} is active: {Reason}")]
    public static partial void GroupsUnknown(ILogger log, string service, string reason);

    [LoggerMessage(Level = LogLevel.Debug, Message = "The topics of the service {Service} cannot be checked: {Reason}")]
    public static partial void TopicsUnknown(ILogger log, string service, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The topic {Topic} has {Replicas} replicas, and the cluster adds none. Use a reassignment. {Reason}")]
    public static partial void TopicNotGrown(ILogger log, string topic, int replicas, string reason);
}
