namespace Milena.Connectors.S3;

/// <summary>Raises an alert if overlapping objects of a series may repeat, miss or reorder records.</summary>
/// <remarks>
/// Objects without <see cref="ObjectOffsets"/> have only their first offset. Counting finds their shared records if the
/// offsets have no gaps, and if the format tells records apart. Gaps are remembered only while the task runs.
/// </remarks>
internal sealed class OverlapCheck(IPluginContext context)
{
    private readonly HashSet<string> _seriesWithGaps = [];

    /// <summary>Checks an object whose records are found by counting.</summary>
    /// <param name="position">The position in the object's series, before the object is read.</param>
    public void Check(SinkObject stored, ReadPosition position)
    {
        var isOtherObject = position.IsDone && stored.Offset != position.Object;
        if (!isOtherObject || stored.Offset == position.Next)
        {
            return;
        }

        if (stored.Offset > position.Next)
        {
            _seriesWithGaps.Add(stored.Series);
        }
        else if (stored.Main.Format == FormatConfig.Bytes && stored.Offset > position.Object)
        {
            Report(stored, "Records were written twice, or were split at a separator that they contain.");
        }
        else if (_seriesWithGaps.Contains(stored.Series))
        {
            Report(stored, "The offsets have gaps, so records that were written twice may be repeated or missed.");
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
