using Microsoft.Extensions.Logging;

namespace Milena.Connect.Runtime;

/// <summary>
/// Redacts secrets in log messages. A redacted message loses its structured fields, which would contain the secret too.
/// </summary>
internal sealed class RedactingLogger(ILogger inner, Func<string, string> redact) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => inner.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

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

        var text = exception is null ? formatter(state, null) : $"{formatter(state, exception)}: {exception}";
        var redactedText = redact(text);
        if (redactedText == text)
        {
            inner.Log(logLevel, eventId, state, exception, formatter);
        }
        else
        {
            inner.Log(logLevel, eventId, redactedText, null, (line, _) => line);
        }
    }
}
