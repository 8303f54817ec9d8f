using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Milena.Streams;

internal enum WarningKind
{
    MissedJoins,
    MissedLookups,
    GrowingTopic,
    ChangedState,
    ChangedKey,
    FutureTime,
    MappedNull,
}

/// <summary>The problems that need an operator although the application runs. Thread-safe.</summary>
internal sealed partial class ApplicationWarnings(string applicationId, ILogger logger, Action changed)
{
    private readonly ConcurrentDictionary<(WarningKind Kind, string Subject), string> _textsBySubject = new();

    public IReadOnlyList<string> Texts => [.. _textsBySubject.Values.Order(StringComparer.Ordinal)];

    public bool HasWarning(WarningKind kind) => _textsBySubject.Any(warning => warning.Key.Kind == kind);

    /// <summary>Logs the warning, unless its subject already has one.</summary>
    public void RaiseWarning(WarningKind kind, string subject, string text)
    {
        if (_textsBySubject.TryAdd((kind, subject), text))
        {
            Raised(logger, applicationId, text);
            changed();
        }
    }

    public void ClearWarning(WarningKind kind, string subject)
    {
        if (_textsBySubject.TryRemove((kind, subject), out _))
        {
            changed();
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The application {Application} needs attention. {Warning}")]
    private static partial void Raised(ILogger logger, string application, string warning);
}
