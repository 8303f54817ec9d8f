using Microsoft.Extensions.Logging;

namespace Milena.Data.Integration.Tests.RestApi;

/// <summary>Takes every line, as the node's log does: ASP.NET Core works otherwise where nothing is logged.</summary>
internal sealed class UnreadLogs : ILoggerProvider, ILogger
{
    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        formatter(state, exception);

    public void Dispose()
    {
    }
}
