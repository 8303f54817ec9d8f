namespace Milena.Connectors.S3;

/// <summary>Reports overlapping objects of a series that may repeat, miss or reorder records.</summary>
/// <remarks>
/// Objects without <see cref="ObjectOffsets"/> have only their first offset. Counting finds their shared records if the
/// offsets have no gaps, and if the format tells records apart. Only gaps between objects can be seen.
/// </remarks>
internal sealed class OverlapCheck(IPluginContext context)
{
    /// <summary>Checks an object whose records are found by counting.</summary>
    /// <param name="position">The position in the object's series, before the object is read.</param>
    public void Check(SinkObject stored, ReadPosition position)
    {
        var hasReadRecords = position.IsDone || position.Next > position.Object;
        var overlaps = hasReadRecords && stored.Offset != position.Object && stored.Offset < position.Next;
        if (!overlaps)
        {
            return;
        }

        if (stored.Main.Format == FormatConfig.Bytes && stored.Offset > position.Object)
        {
            Report(stored, "Records were written twice, or were split at a separator that they contain.");
        }
        else if (position.HasSeenGap)
        {
            Report(stored, "The offsets have gaps, so records that were written twice may be repeated or missed.");
        }
        else
        {
            // Counting is exact for a topic without gaps, so this is no alert.
            context.ReportStatus(
                $"counted records of {stored.Topic}",
                $"{stored.Main.Listed.Name} begins before the last record read, and the shared records are found by "
                + "counting. If the offsets have gaps, as with transactions, records may be repeated or missed.");
        }
    }

    /// <param name="hasExactOffsets">Whether the records are known to be new.</param>
    public void ReportLateRecords(SinkObject stored, bool hasExactOffsets)
    {
        var effect = hasExactOffsets
            ? "Some of its records are restored after later ones, so a compacted topic may keep an old value."
            : $"Its metadata cannot list all gaps, so records may repeat. A lower {SinkConfig.FlushSize} avoids that.";
        Report(stored, effect);
    }

    private void Report(SinkObject stored, string effect) => context.ReportDataLoss(
        $"overlap of {stored.Topic}", $"{stored.Main.Listed.Name} begins before the last record read. {effect}");
}
