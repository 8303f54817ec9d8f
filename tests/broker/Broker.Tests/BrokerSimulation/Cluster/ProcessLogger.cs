using Microsoft.Extensions.Logging;
using Milena.Metadata.Log;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Writes a broker's log to the trace. An exception that no fault explains fails the run, even if the broker has
/// recovered from it.
/// </summary>
internal sealed class ProcessLogger(SimulatedNode node, SimulatedProcess process) : ILogger, ILoggerFactory
{
    public void WriteEntry(string message, Exception? error)
    {
        process.Log(error is null ? message : $"{message}: {error.Message}");
        if (error is not null && !IsCausedByFault(error))
        {
            process.Fail($"Logged an unexpected exception: {message}: {error}");
        }
    }

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter) =>
        WriteEntry(formatter(state, exception), exception);

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Debug;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose()
    {
        // It holds no resources.
    }

    private bool IsCausedByFault(Exception error)
    {
        if (error is IOException or TimeoutException or NotControllerException)
        {
            return true;
        }

        // A coordinator cannot load a damaged log until it is repaired.
        if (error is InvalidDataException && node.WasDamaged)
        {
            return true;
        }

        return error.InnerException is { } cause && IsCausedByFault(cause);
    }
}
