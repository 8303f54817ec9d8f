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

    /// <summary>
    /// For each document, its operations in flight and the highest offset that was sent since the first of them. The
    /// task's limit on buffered records bounds it.
    /// </summary>
    private readonly Dictionary<Document, (int Count, long HighestOffset)> _documentsInFlight = [];

    /// <summary>The records that would explain the conflicts.</summary>
    private readonly HashSet<(Document Document, long Offset)> _expectedRecords = [];

    private bool _isReported;

    /// <summary>Call it before the operations are sent, and <see cref="EndRequest"/> when they are done.</summary>
    public void BeginRequest(IReadOnlyList<Operation> operations)
    {
        lock (_gate)
        {
            foreach (var operation in operations.Where(operation => operation.HasOffsetAsVersion))
            {
                var origin = operation.Record.Origin;
                var document = Document.Of(operation);
                var (count, highestOffset) = _documentsInFlight.GetValueOrDefault(document);
                _documentsInFlight[document] = (count + 1, Math.Max(highestOffset, origin.Offset));
                _expectedRecords.Remove((document, origin.Offset));
            }
        }
    }

    public void EndRequest(IReadOnlyList<Operation> operations)
    {
        lock (_gate)
        {
            foreach (var document in operations.Where(operation => operation.HasOffsetAsVersion).Select(Document.Of))
            {
                var (count, highestOffset) = _documentsInFlight[document];
                if (count == 1)
                {
                    _documentsInFlight.Remove(document);
                }
                else
                {
                    _documentsInFlight[document] = (count - 1, highestOffset);
                }
            }
        }
    }

    public void AddConflict(Operation operation, long storedVersion)
    {
        if (!operation.HasOffsetAsVersion)
        {
            return;
        }

        var document = Document.Of(operation);
        lock (_gate)
        {
            // Only a record for the same document supersedes this one. Other keys' offsets prove nothing.
            var isSuperseded = storedVersion <= _documentsInFlight[document].HighestOffset;
            if (!isSuperseded && _expectedRecords.Count < MaxConflicts)
            {
                _expectedRecords.Add((document, storedVersion));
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
        $"Records for {_expectedRecords.First().Document.Target} are ignored, because their documents have higher "
        + $"versions. If keys have moved between partitions, updates are lost: set {SinkKeys.VersionHeader}. "
        + "If the records are only read again, this report ends when the task has caught up.";

    /// <summary>A document, as one partition writes it.</summary>
    private readonly record struct Document(string Topic, int Partition, string Target, string? Id)
    {
        public static Document Of(Operation operation) =>
            new(operation.Record.Origin.Topic, operation.Record.Origin.Partition, operation.Target, operation.Id);
    }
}
