using Microsoft.Extensions.Logging;

namespace Milena.Support;

/// <summary>Keeps what is logged.</summary>
public sealed class CapturedLogs : ILoggerFactory, ILogger
{
    public Recorded<string> Messages { get; } = [];

    /// <summary>Called for each message, on the thread that logs it.</summary>
    public Action<string>? Heard { get; init; }

    public LogLevel MinLevel { get; init; } = LogLevel.Trace;

    /// <summary>Completes with the first message that contains the text, be it an earlier one.</summary>
    public Task<string> WhenLoggedAsync(string text) =>
        Messages.FirstAsync(
            message => message.Contains(text, StringComparison.Ordinal), $"a log message with '{text}'");

    public ILogger CreateLogger(string categoryName) => this;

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

        var message = formatter(state, exception);
        Messages.Add(message);
        Heard?.Invoke(message);
    }

    public bool IsEnabled(LogLevel logLevel) => logLevel >= MinLevel;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public void AddProvider(ILoggerProvider provider) =>
        throw new NotSupportedException("There is one place for what is logged.");

    public void Dispose()
    {
    }
}
