namespace Milena.Connectors.Jdbc;

/// <summary>
/// Reports a counter that restarts while its table stays the same. A highest value below the offset is no proof,
/// because the last rows may have been deleted. A row that then appears below the offset is missed for certain.
/// </summary>
internal sealed class CounterWatch(IPluginContext context, string table)
{
    private const string Advice = "If its counter has restarted, reset its offset.";

    private (long Offset, long Highest)? _previous;
    private bool? _isLastRowGone;

    /// <param name="found">The counter of the row that <see cref="TableQuery.CreateLookup"/> has found.</param>
    public void CheckCounter(long offset, long? found)
    {
        var highest = found <= offset ? found.Value : long.MinValue;
        if (_previous?.Offset == offset && highest > _previous?.Highest)
        {
            context.ReportDataLoss(
                $"rows of {table}",
                $"Rows of {table} are missed, because their numbers are not above the offset. {Advice}");
        }

        _previous = (offset, highest);
        var isLastRowGone = found < offset;
        if (isLastRowGone != _isLastRowGone)
        {
            _isLastRowGone = isLastRowGone;
            var sentence = $"{table} no longer has the row that was read last. {Advice}";
            context.ReportStatus($"counter of {table}", isLastRowGone ? sentence : null);
        }
    }

    /// <summary>Call it when the table is read from its beginning.</summary>
    public void ForgetCounter() => _previous = null;
}
