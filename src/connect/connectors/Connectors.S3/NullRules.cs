namespace Milena.Connectors.S3;

/// <summary>Decides how records without a value are handled.</summary>
internal sealed class NullRules(ConfigValues config)
{
    private readonly string _behaviour = config.GetString(SinkConfig.NullValues).ToLowerInvariant();

    /// <summary>
    /// Whether skipped records are reported. Never with <c>errors.tolerance=none</c>, where a report would end the
    /// task.
    /// </summary>
    private readonly bool _reportsSkippedRecords = config.GetBoolean(SinkConfig.ReportNulls)
        && "all".Equals(config.Settings.GetValueOrDefault("errors.tolerance"), StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether the keys of tombstones are written.</summary>
    public bool WritesTombstones => _behaviour == "write";

    public string Folder { get; } = config.GetString(SinkConfig.TombstoneFolder);

    public ValueTask SkipOrRejectAsync(SinkRecord record, ISinkTaskContext context, CancellationToken cancellation)
    {
        var isError = _behaviour == "fail";
        if (!isError && !_reportsSkippedRecords)
        {
            return ValueTask.CompletedTask;
        }

        var advice = isError
            ? $": {SinkConfig.NullValues} can leave such records out (ignore) or keep their keys (write)"
            : "";
        return context.RejectAsync(record, new DataException($"The record has no value{advice}."), cancellation);
    }
}
