namespace Milena.Connectors.Elasticsearch;

/// <summary>Reports ignored records whose document may have its version from another partition. Thread-safe.</summary>
/// <remarks>
/// Records that are read again have the same conflicts. Such a conflict is withdrawn when the partition's record at
/// the stored version turns out to be for the same document.
/// </remarks>
internal sealed class VersionConflicts(IPluginContext context)
{
    private const int MaxConflicts = 10_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Topic, int Partition), long> _highestOffsets = [];

    /// <summary>The records that would explain the conflicts.</summary>
    private readonly HashSet<(RecordOrigin Origin, string Target, string? Id)> _expectedRecords = [];

    private bool _isReported;

    public void TrackOffsets(IReadOnlyList<Operation> operations)
    {
        lock (_gate)
        {
            foreach (var operation in operations)
            {
                var origin = operation.Record.Origin;
                _highestOffsets[(origin.Topic, origin.Partition)] = origin.Offset;
                _expectedRecords.Remove((origin, operation.Target, operation.Id));
            }
        }
    }

    public void AddConflict(Operation operation, long storedVersion)
    {
        var origin = operation.Record.Origin;
        lock (_gate)
        {
            var mayBeOvertaken = storedVersion <= _highestOffsets[(origin.Topic, origin.Partition)];
            if (!mayBeOvertaken && _expectedRecords.Count < MaxConflicts)
            {
                _expectedRecords.Add((origin with { Offset = storedVersion }, operation.Target, operation.Id));
            }
        }
    }

    public void UpdateReport()
    {
        lock (_gate)
        {
            var hasConflicts = _expectedRecords.Count > 0;
            if (hasConflicts != _isReported)
            {
                _isReported = hasConflicts;
                context.ReportDataLoss("versions", hasConflicts ? DescribeConflicts() : null);
            }
        }
    }

    private string DescribeConflicts() =>
        $"Records for {_expectedRecords.First().Target} are ignored, because their documents have higher versions. "
        + $"If keys have moved between partitions, updates are lost: set {SinkKeys.VersionHeader}. "
        + "If the records are only read again, this report ends when the task has caught up.";
}
