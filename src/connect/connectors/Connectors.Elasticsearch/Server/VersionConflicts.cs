namespace Milena.Connectors.Elasticsearch;

/// <summary>Reports ignored records whose document may have its version from another partition. Thread-safe.</summary>
/// <remarks>
/// They do not count as dropped, because records that are read again after a restart have the same conflicts.
/// </remarks>
internal sealed class VersionConflicts(IPluginContext context)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Topic, int Partition), long> _highestOffsets = [];
    private long _count;
    private string? _unreportedNotice;

    public void TrackOffsets(IReadOnlyList<Operation> operations)
    {
        lock (_gate)
        {
            foreach (var (topic, partition, offset) in operations.Select(operation => operation.Record.Origin))
            {
                _highestOffsets[(topic, partition)] = offset;
            }
        }
    }

    public void AddConflict(Operation operation, long storedVersion)
    {
        var (topic, partition, _) = operation.Record.Origin;
        lock (_gate)
        {
            // A later request of this task may have overtaken this one.
            if (storedVersion <= _highestOffsets[(topic, partition)])
            {
                return;
            }

            _count++;
            _unreportedNotice = $"Records that are ignored, because their documents have higher versions: {_count}, "
                + $"such as {topic}-{partition}@{operation.Record.LogOffset}. That is harmless for records that are "
                + $"read again. If keys have moved between partitions, updates are lost: set {SinkKeys.VersionHeader}.";
        }
    }

    public void ReportNewConflicts()
    {
        lock (_gate)
        {
            if (_unreportedNotice is not null)
            {
                context.ReportStatus("versions", _unreportedNotice);
                _unreportedNotice = null;
            }
        }
    }
}
