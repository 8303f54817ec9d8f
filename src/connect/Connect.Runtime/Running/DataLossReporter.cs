using System.IO.Enumeration;
using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>Implements <see cref="IPluginContext.ReportDataLoss"/> for connectors and tasks.</summary>
internal static class DataLossReporter
{
    /// <summary>Sets a note that raises an alert, or an ordinary one if the settings accept its subject.</summary>
    public static void SetNote(
        IPluginContext job, IReadOnlyDictionary<string, string?> settings, string subject, string? sentence)
    {
        var isAccepted = settings.ListOf(DataLossNotes.AcceptedSetting)
            .Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, subject));
        job.ReportStatus(DataLossNotes.SubjectPrefix + subject, isAccepted ? null : sentence);
        job.ReportStatus(subject, isAccepted ? sentence : null);
    }
}
