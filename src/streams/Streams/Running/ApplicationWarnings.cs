using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Milena.Streams;

/// <summary>The problems that need an operator although the application runs. Thread-safe.</summary>
internal sealed partial class ApplicationWarnings(string applicationId, ILogger logger, Action changed)
{
    private readonly ConcurrentDictionary<string, string> _textsBySubject = new();

    public IReadOnlyList<string> Texts => [.. _textsBySubject.Values.Order(StringComparer.Ordinal)];

    /// <summary>Logs the warning, unless its subject already has one.</summary>
    public void RaiseWarning(string subject, string text)
    {
        if (_textsBySubject.TryAdd(subject, text))
        {
            Raised(logger, applicationId, text);
            changed();
        }
    }

    public void ClearWarning(string subject)
    {
        if (_textsBySubject.TryRemove(subject, out _))
        {
            changed();
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The application {Application} needs attention. {Warning}")]
    private static partial void Raised(ILogger logger, string application, string warning);
}
