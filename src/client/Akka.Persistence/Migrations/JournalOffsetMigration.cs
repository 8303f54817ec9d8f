using Milena.Akka.Persistence.Storage;
using Milena.Model;

namespace Milena.Akka.Persistence.Migrations;

/// <summary>
/// Supplies the log for an offset of release 0.4.0, which names none. The application stores it with the query's next
/// offset.
/// </summary>
internal static class JournalOffsetMigration
{
    /// <summary>Takes the topic's present log, because the offset may have been stored after the last fork.</summary>
    public static LogVersion AssumeLog(JournalOffset start, string topic, LogHistory history, StoreWarnings warnings)
    {
        var unforked = history.Version with { ForkId = 0 };
        if (start.FindSharedOffset(history, unforked) is { } shared)
        {
            warnings.ReportRiskOfQuery(
                "The offset {0} names no log, and lies beyond a restore or forced cutover of the topic '{1}'. If it "
                    + "was stored before that, its query skips events: build the projection again, or continue at "
                    + "'{2}'. Store the whole text of each new offset.",
                start,
                topic,
                shared);
        }

        return history.Version;
    }
}
