namespace Milena.Faults.Checking;

/// <summary>A value at an offset, and when it was acknowledged or read there.</summary>
/// <param name="Offset">
/// <see cref="Unknown"/> where the producer was notified that its record is there, but not where.
/// </param>
/// <param name="At">Since the campaign began.</param>
public readonly record struct Placed(long Offset, Value Value, TimeSpan At)
{
    public const long Unknown = -1;
}

/// <summary>What one node's log of a partition holds at the end.</summary>
/// <param name="Node">The node's id.</param>
/// <param name="Digest">A hash of all bytes in the log.</param>
public sealed record ReplicaLog(int Node, IReadOnlyList<Placed> Records, string Digest);

/// <summary>What clients saw of one partition. Many threads may add at once; to be read when they have ended.</summary>
/// <param name="firstWriter">Writers with smaller numbers wrote to earlier topics of the same name.</param>
public sealed class PartitionHistory(int partition, int firstWriter = 0)
{
    private readonly Lock _lock = new();
    private readonly PlacedList _acknowledged = [];
    private readonly Dictionary<string, PlacedList> _reads = [];
    private readonly List<(string Reader, TimeSpan At, string Error)> _errors = [];

    public int Partition { get; } = partition;

    public int FirstWriter { get; } = firstWriter;

    /// <summary>Records below this offset were deleted.</summary>
    public long StartOffset { get; private set; }

    /// <summary>In the order of their arrival.</summary>
    public PlacedList Acknowledged => _acknowledged;

    /// <summary>What each reader saw, in the order in which it did.</summary>
    public IReadOnlyDictionary<string, PlacedList> Reads => _reads;

    /// <summary>Readers that got the error that the offset they had come to does not exist.</summary>
    public IReadOnlyList<(string Reader, TimeSpan At, string Error)> Errors => _errors;

    public int AcknowledgedCount
    {
        get
        {
            lock (_lock)
            {
                return _acknowledged.Count;
            }
        }
    }

    /// <summary>The highest offset that is acknowledged up to now.</summary>
    public long LastAcknowledgedOffset
    {
        get
        {
            lock (_lock)
            {
                return _acknowledged.Max(placed => placed.Offset);
            }
        }
    }

    public void Acknowledge(Placed placed)
    {
        lock (_lock)
        {
            _acknowledged.Add(placed);
        }
    }

    public void Read(string reader, Placed placed)
    {
        lock (_lock)
        {
            if (!_reads.TryGetValue(reader, out var reads))
            {
                reads = [];
                _reads.Add(reader, reads);
            }

            reads.Add(placed);
        }
    }

    public void Reject(string reader, TimeSpan at, string error)
    {
        lock (_lock)
        {
            _errors.Add((reader, at, error));
        }
    }

    /// <summary>
    /// Records that all records below an offset were deleted. Discards earlier reads, which no longer describe the log.
    /// </summary>
    public void Delete(long before)
    {
        lock (_lock)
        {
            StartOffset = before;
            _reads.Clear();
        }
    }

    /// <summary>When records of it were acknowledged, up to now.</summary>
    public List<TimeSpan> AcknowledgedAt()
    {
        lock (_lock)
        {
            return [.. _acknowledged.Select(placed => placed.At)];
        }
    }
}
