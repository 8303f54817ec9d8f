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

/// <summary>Writes what actors log to the node's own log, on standard error with everything else.</summary>
/// <remarks>
/// Akka's remoting reports an absent node several times a second. The node logs an absent broker itself, so those messages go to the debug level.
/// This actor has an ordinary mailbox, because Akka's logger mailbox prints its remaining messages at shutdown on standard output, which is reserved
/// for the greeting.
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
        Receive<LogEvent>(Write);
    }

    private static bool IsRemoting(Type type) => type.Namespace?.StartsWith("Akka.Remote", StringComparison.Ordinal) == true;

    /// <summary>Settings name the host's loggers after the node.</summary>
    private static string CategoryOf(Type actor) =>
        actor.Namespace!.Replace(typeof(AkkaLogger).Namespace!, NodeLog.Category, StringComparison.Ordinal);

    private void Write(LogEvent entry)
    {
        var isOurs = entry.LogClass.FullName?.StartsWith("Milena.", StringComparison.Ordinal) == true;
        var isRemoting = IsRemoting(entry.LogClass) || entry.LogSource.StartsWith("remoting", StringComparison.OrdinalIgnoreCase)
            || (entry.Cause is { } cause && IsRemoting(cause.GetType()));
        var logger = _logs.CreateLogger(isOurs ? CategoryOf(entry.LogClass) : "Akka");
        var level = entry.LogLevel() switch
        {
            // A disk failure is logged elsewhere, once for its whole directory.
            AkkaLevel.ErrorLevel => isRemoting || entry.Cause is LogIOException ? Level.Debug : Level.Error,
            AkkaLevel.WarningLevel => isOurs ? Level.Warning : Level.Debug,
            AkkaLevel.InfoLevel => isOurs ? Level.Information : Level.Debug,
            _ => Level.Debug,
        };
        if (logger.IsEnabled(level))
        {
            NodeLog.FromActor(logger, level, entry.Message.ToString() ?? "", entry.Cause);
        }
    }
}
