using Microsoft.Extensions.Logging;
using Milena.Broker;
using Milena.Storage;

namespace Milena.Host;

/// <summary>The format of log lines: plain text, or one JSON object per line.</summary>
public enum LogFormat
{
    Text,
    Json,
}

/// <summary>
/// Log lines on standard error: time, level, category, message. A service manager keeps and rotates them.
/// </summary>
/// <param name="also">A second logger factory that gets the same entries; null for none.</param>
public sealed class StandardErrorLogs(
    LogLevel level, TimeProvider time, LogFormat format = LogFormat.Text, ILoggerFactory? also = null)
    : ILoggerFactory
{
    private static readonly LogLevels.Logger Disabled = new LogLevels(LogLevel.None).Root;
    private static readonly LogLevels.Logger WarningsOnly = new LogLevels(LogLevel.Warning).Root;

    /// <summary>
    /// How long a write waits if standard error is not being read. After one lost line, writes fail without waiting
    /// until the reader resumes.
    /// </summary>
    private static readonly TimeSpan ReaderTimeout = TimeSpan.FromSeconds(2);

    private static readonly Lock WriteGate = new();
    private static long _lostLines;

    /// <summary>The level that the process was started with.</summary>
    public LogLevel Level => level;

    /// <summary>The levels in force.</summary>
    public LogLevels Levels { get; } = new(level);

    /// <summary>Returns a copy with all levels enabled, for a service that filters its log entries itself.</summary>
    public StandardErrorLogs WithAll() => new(LogLevel.Trace, time, format, also);

    public ILogger CreateLogger(string categoryName) =>
        new LineLogger(categoryName, GetMinLevel(categoryName), time, format, also?.CreateLogger(categoryName));

    public void AddProvider(ILoggerProvider provider) =>
        throw new NotSupportedException("The node writes its log to standard error only.");

    public void Dispose()
    {
    }

    /// <summary>Writes a line that the child process has formatted.</summary>
    internal static void RelayLine(string line)
    {
        try
        {
            lock (WriteGate)
            {
                StandardErrorWriter.WriteLine(line, Volatile.Read(ref _lostLines) > 0 ? TimeSpan.Zero : ReaderTimeout);
            }
        }
        catch (Exception error) when (IsFailedWrite(error))
        {
            Interlocked.Increment(ref _lostLines);
        }
    }

    /// <summary>.NET throws <see cref="ArgumentOutOfRangeException"/> when a file reaches its size limit.</summary>
    private static bool IsFailedWrite(Exception error) =>
        error is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException or OutOfMemoryException;

    /// <summary>
    /// The lowest level logged for a category. The web server logs only warnings, because its messages about sockets
    /// are of no use to an operator. The generic host is silenced, because it also throws the startup errors it logs.
    /// </summary>
    private LogLevels.Logger GetMinLevel(string category)
    {
        if (category.StartsWith("Microsoft.Extensions.Hosting.", StringComparison.Ordinal))
        {
            return Disabled;
        }

        if (category.StartsWith("Microsoft.", StringComparison.Ordinal))
        {
            return WarningsOnly;
        }

        return Levels.GetOrCreateLogger(category);
    }

    /// <summary>
    /// Formats an exception. Disk and network errors get only their message, because a stack trace says nothing about
    /// their cause.
    /// </summary>
    private static string? DescribeException(Exception? exception)
    {
        if (exception is null)
        {
            return null;
        }

        return exception.IsDiskError() ? exception.Message : exception.ToString();
    }

    private sealed class LineLogger(
        string category, LogLevels.Logger minimum, TimeProvider time, LogFormat format, ILogger? secondLogger) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= minimum.Level;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel))
            {
                return;
            }

            try
            {
                WriteLine(FormatLine(logLevel, formatter(state, exception), state, DescribeException(exception)));
            }
            catch (Exception error) when (IsFailedWrite(error))
            {
                // A logging failure must not fail the caller. The next successful write reports the loss.
                Interlocked.Increment(ref _lostLines);
            }

            secondLogger?.Log(logLevel, eventId, state, exception, formatter);
        }

        private void WriteLine(string line)
        {
            lock (WriteGate)
            {
                var lost = Volatile.Read(ref _lostLines);
                if (lost > 0)
                {
                    // Start the report with a line break, because the failed write may have left a partial line.
                    var report = FormatLine(
                        LogLevel.Warning, $"{lost} lines of this log could not be written", state: null, cause: null);
                    StandardErrorWriter.WriteLine(Environment.NewLine + report, TimeSpan.Zero);
                    Interlocked.Add(ref _lostLines, -lost);
                }

                StandardErrorWriter.WriteLine(line, ReaderTimeout);
            }
        }

        private string FormatLine(LogLevel logLevel, string message, object? state, string? cause)
        {
            var now = time.GetUtcNow();
            if (format == LogFormat.Json)
            {
                return JsonLogLine.Format(now, logLevel, category, message, state, cause);
            }

            var line = $"{now:yyyy-MM-ddTHH:mm:ss.fffZ} {logLevel,-11} {category}: {message.ReplaceLineEndings(" ")}";
            return cause is null ? line : $"{line}: {cause}";
        }
    }
}
