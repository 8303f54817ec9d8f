using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Milena.Support;

/// <summary>Keeps what is logged.</summary>
public sealed class KeptLogs : ILoggerFactory, ILogger
{
    private readonly ConcurrentQueue<string> _messages = new();

    public IReadOnlyCollection<string> Messages => _messages;

    /// <summary>Told of each message, on the thread that logs it.</summary>
    public Action<string>? Heard { get; init; }

    public ILogger CreateLogger(string categoryName) => this;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        var message = formatter(state, exception);
        _messages.Enqueue(message);
        Heard?.Invoke(message);
    }

    public bool IsEnabled(LogLevel logLevel) => true;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException("There is one place for what is logged.");

    public void Dispose()
    {
    }
}
