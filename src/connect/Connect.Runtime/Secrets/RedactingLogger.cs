using Microsoft.Extensions.Logging;

namespace Milena.Connect.Runtime;

/// <summary>
/// Takes secrets out of log lines. A line that had one loses its structured fields, because they hold it too.
/// </summary>
internal sealed class RedactingLogger(ILogger lines, Func<string, string> hide) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => lines.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => lines.IsEnabled(logLevel);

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
        var redactedText = hide(text);
        if (redactedText == text)
        {
            lines.Log(logLevel, eventId, state, exception, formatter);
        }
        else
        {
            lines.Log(logLevel, eventId, redactedText, null, (line, _) => line);
        }
    }
}
