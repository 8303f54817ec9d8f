namespace Milena.Connectors.S3;

/// <summary>Raises an alert if two objects of a series overlap, and their shared records cannot be counted.</summary>
/// <remarks>
/// Objects store only their first offset. Counting finds the shared records if the offsets have no gaps, and if the
/// format tells records apart. Gaps are remembered only while the task runs.
/// </remarks>
internal sealed class OverlapCheck(IPluginContext context)
{
    private readonly HashSet<string> _seriesWithGaps = [];

    /// <param name="position">The position in the object's series, before the object is read.</param>
    public void Check(SinkObject stored, ReadPosition position)
    {
        var followsReadObject = position.IsDone && stored.Offset > position.Object;
        if (!followsReadObject || stored.Offset == position.Next)
        {
            return;
        }

        if (stored.Offset > position.Next)
        {
            _seriesWithGaps.Add(stored.Series);
        }
        else if (stored.Main.Format == FormatConfig.Bytes)
        {
            Report(stored, "Records were written twice, or were split at a separator that they contain.");
        }
        else if (_seriesWithGaps.Contains(stored.Series))
        {
            Report(stored, "The offsets have gaps, so records that were written twice may be repeated or missed.");
        }
    }

    private void Report(SinkObject stored, string effect) => context.ReportDataLoss(
        $"overlap of {stored.Topic}", $"{stored.Main.Listed.Name} begins within the object before it. {effect}");
}
