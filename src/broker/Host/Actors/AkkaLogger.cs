using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Event;
using Microsoft.Extensions.Logging;
using Milena.Storage;
using AkkaLevel = Akka.Event.LogLevel;
using Level = Microsoft.Extensions.Logging.LogLevel;

namespace Milena.Host;

/// <summary>Passes the node's logger factory to the actor system that creates <see cref="AkkaLogger"/>.</summary>
public sealed class NodeLogsSetup(ILoggerFactory logs) : Setup
{
    public ILoggerFactory Logs { get; } = logs;
}

/// <summary>Forwards Akka's log events to the node's log, which goes to standard error.</summary>
/// <remarks>
/// Akka's remoting reports an absent node several times a second. The node logs an absent broker itself, so those
/// messages go to the debug level. This actor has an ordinary mailbox, because Akka's logger mailbox prints its
/// remaining messages at shutdown on standard output, which is reserved for the startup banner.
/// </remarks>
public sealed class AkkaLogger : ReceiveActor
{
    private readonly ILoggerFactory _logs;

    public AkkaLogger()
    {
        if (Context.System.Settings.Setup.Get<NodeLogsSetup>() is not { HasValue: true } setup)
        {
            throw new InvalidOperationException("The actor system was made without the node's logs.");
        }

        _logs = setup.Value.Logs;
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(WriteEvent);
    }

    private static bool IsRemotingType(Type type) =>
        type.Namespace?.StartsWith("Akka.Remote", StringComparison.Ordinal) == true;

    /// <summary>Returns the actor's namespace, with <c>Milena.Host</c> replaced by the node's log category.</summary>
    private static string GetLogCategory(Type actor) =>
        actor.Namespace!.Replace(typeof(AkkaLogger).Namespace!, NodeLog.Category, StringComparison.Ordinal);

    private static bool IsRemotingEvent(LogEvent entry)
    {
        if (IsRemotingType(entry.LogClass)
            || entry.LogSource.StartsWith("remoting", StringComparison.OrdinalIgnoreCase))
        {
            return true;
        }

        return entry.Cause is { } cause && IsRemotingType(cause.GetType());
    }

    private void WriteEvent(LogEvent entry)
    {
        var isFromMilena = entry.LogClass.FullName?.StartsWith("Milena.", StringComparison.Ordinal) == true;
        var category = isFromMilena ? GetLogCategory(entry.LogClass) : "Akka";
        var logger = _logs.CreateLogger(category);
        var level = entry.LogLevel() switch
        {
            // A disk failure is logged elsewhere, once for its whole directory.
            AkkaLevel.ErrorLevel when !IsRemotingEvent(entry) && entry.Cause is not LogIOException => Level.Error,
            AkkaLevel.WarningLevel when isFromMilena => Level.Warning,
            AkkaLevel.InfoLevel when isFromMilena => Level.Information,
            _ => Level.Debug,
        };
        if (logger.IsEnabled(level))
        {
            NodeLog.FromActor(logger, level, entry.Message.ToString() ?? "", entry.Cause);
        }
    }
}
