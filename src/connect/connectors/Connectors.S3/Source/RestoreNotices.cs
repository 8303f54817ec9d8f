namespace Milena.Connectors.S3;

/// <summary>Shows in a task's status how restored records differ from the originals.</summary>
/// <remarks>These are notices and not alerts, because the changes are part of a normal restore.</remarks>
internal sealed class RestoreNotices(IPluginContext context)
{
    private bool _hasReportedTimestamps;
    private bool _hasReportedHeaders;

    public void ReportChanges(StoredRecord record)
    {
        if (!_hasReportedTimestamps)
        {
            _hasReportedTimestamps = true;
            context.ReportStatus(
                "timestamps",
                "Records get the time of the restore, because the sink stores no timestamps. "
                + "`milena backup` keeps them.");
        }

        if (!_hasReportedHeaders && record.Headers.Count > 0)
        {
            _hasReportedHeaders = true;
            context.ReportStatus(
                "headers",
                $"Headers, such as '{record.Headers[0].Name}', are restored as strings, whatever type they had. "
                + "`milena backup` keeps their bytes.");
        }
    }
}
