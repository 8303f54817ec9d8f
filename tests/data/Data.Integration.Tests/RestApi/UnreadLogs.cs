using Microsoft.Extensions.Logging;

namespace Milena.Data.Integration.Tests.RestApi;

/// <summary>Formats and discards log lines, because ASP.NET Core behaves differently when logging is off.</summary>
internal sealed class UnreadLogs : ILoggerProvider, ILogger
{
    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter) =>
        formatter(state, exception);

    public void Dispose()
    {
    }
}
