using Microsoft.Extensions.Logging;

namespace Milena.Testing;

/// <summary>A logger factory that forwards a node's log events to a test, one line per event.</summary>
/// <param name="node">The id of the node that logs.</param>
internal sealed class TestLogs(Action<string> write, LogLevel minLevel, int node) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) => new Lines(this, categoryName);

    public void AddProvider(ILoggerProvider provider) =>
        throw new NotSupportedException("The test is the one place for what is logged.");

    public void Dispose()
    {
    }

    private void Write(string line)
    {
        try
        {
            write(line);
        }
        catch (InvalidOperationException)
        {
            // The test has ended, and its framework accepts no more output.
        }
    }

    private sealed class Lines(TestLogs logs, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= logs.MinLevel && logLevel != LogLevel.None;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
            {
                var message = formatter(state, exception);
                var details = exception is null ? "" : $"\n{exception}";
                logs.Write($"node {logs.Node} {logLevel} {category}: {message}{details}");
            }
        }
    }

    private LogLevel MinLevel { get; } = minLevel;

    private int Node { get; } = node;
}
