namespace Milena.Storage;

// Tells the padding of a log that was synced often from damage.
internal sealed partial class LogLoader
{
    /// <summary>Removes the padding after the last batch. That is no repair, and is not reported.</summary>
    private static void CutPadding(Segment segment, int position)
    {
        segment.Publish(position);
        segment.CutToSize();
    }

    /// <summary>
    /// Whether the power failed during the sync of this range. A disk stores the sectors of one sync in any order, so
    /// intact batches may follow. None of them was acknowledged, because that needs the sync of all earlier ones.
    /// </summary>
    private bool IsUnfinishedSync(Segment segment, DamagedRange range)
    {
        var isAboveCheckpoints = range.From >= Math.Max(DurableOffset, recovery.HighWatermark);
        return settings.FlushMessages == 1 && isAboveCheckpoints && PaddingSearch.HasUnwrittenSector(segment, range);
    }
}
