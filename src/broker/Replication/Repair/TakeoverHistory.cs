using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// What the earlier attempts of a takeover have found. A replica can stop between its report and the copy of its
/// records, and a later attempt would not know of them.
/// </summary>
/// <remarks>Not thread-safe: one attempt runs at a time.</remarks>
internal sealed class TakeoverHistory
{
    /// <summary>The most advanced continuation of the local log that a peer has reported.</summary>
    public PeerLog? BestReport { get; private set; }

    /// <summary>The reported end that the log was made to expect while it knew of no other loss.</summary>
    public long? StoredEndOffset { get; set; }

    /// <summary>Where the copy of the last overdue attempt has stopped; null if there was none.</summary>
    public long? FailedCopyOffset { get; set; }

    /// <summary>Whether nothing but a peer's report makes the log expect its end.</summary>
    public bool IsLossOnlyReported(Log log) => log.Completeness.ExpectedEndOffset == StoredEndOffset;

    public void AddReports(IEnumerable<PeerLog> continuations)
    {
        foreach (var log in continuations)
        {
            if (BestReport is null || log.IsAtLeastAsAdvancedAs(BestReport))
            {
                BestReport = log;
            }
        }
    }

    /// <summary>Finds the best report, unless one of these logs makes it unnecessary.</summary>
    public PeerLog? FindReportAheadOf(List<PeerLog> logs) =>
        BestReport is { } best && !logs.Exists(log => log.IsAtLeastAsAdvancedAs(best)) ? best : null;
}
