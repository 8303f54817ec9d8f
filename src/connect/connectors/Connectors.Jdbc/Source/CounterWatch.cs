namespace Milena.Connectors.Jdbc;

/// <summary>
/// Reports a counter that restarts while its table stays the same. A highest value below the offset is no proof,
/// because the last rows may have been deleted. A row that then appears below the offset is missed for certain.
/// </summary>
internal sealed class CounterWatch(IPluginContext context, string table)
{
    private const string Advice = "If its counter has restarted, reset its offset.";

    private (long Offset, long Highest)? _previous;
    private Finding? _finding;

    private enum Finding
    {
        None,
        LastRowGone,
        MissesRows,
        HasMissedRows,
    }

    /// <param name="found">The counter of the row that <see cref="TableQuery.CreateLookup"/> has found.</param>
    public void CheckCounter(long offset, long? found)
    {
        var highest = found <= offset ? found.Value : long.MinValue;
        var isSameOffset = _previous?.Offset == offset;
        var hasNewRow = isSameOffset && highest > _previous?.Highest;
        _previous = (offset, highest);
        ReportFinding(_finding switch
        {
            _ when hasNewRow => Finding.MissesRows,
            Finding.MissesRows when isSameOffset => Finding.MissesRows,
            Finding.MissesRows or Finding.HasMissedRows => Finding.HasMissedRows,
            _ when found < offset => Finding.LastRowGone,
            _ => Finding.None,
        });
    }

    /// <summary>Call it when the table is read from its beginning.</summary>
    public void ClearFindings()
    {
        _previous = null;
        ReportFinding(Finding.None);
    }

    private void ReportFinding(Finding finding)
    {
        if (finding == _finding)
        {
            return;
        }

        _finding = finding;
        var subject = $"counter of {table}";
        var sentence = finding switch
        {
            Finding.None => null,
            Finding.LastRowGone => $"{table} no longer has the row that was read last. {Advice}",
            _ => $"Rows of {table} are missed, because their numbers are not above the offset. {Advice}",
        };
        if (finding == Finding.MissesRows)
        {
            context.ReportFailure(subject, sentence);
        }
        else
        {
            context.ReportStatus(subject, sentence);
        }
    }
}
