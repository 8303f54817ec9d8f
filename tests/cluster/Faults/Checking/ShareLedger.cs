namespace Milena.Faults.Checking;

/// <summary>
/// Which records a share group was given, and which it has accepted. Members may use it from threads of their own.
/// </summary>
/// <remarks>
/// A record may be delivered any number of times until a broker confirms that it is accepted, and never afterwards.
/// </remarks>
public sealed class ShareLedger(int partitions)
{
    /// <summary>
    /// A member may have fetched a record again just before its acceptance was confirmed, and hand it out a moment
    /// later.
    /// </summary>
    public static readonly TimeSpan PrefetchTime = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private readonly Dictionary<(int Partition, long Offset), TimeSpan> _accepted = [];
    private readonly HashSet<(int Partition, long Offset)> _deliveredAhead = [];
    private readonly long[] _deliveredBelow = new long[partitions];
    private readonly List<Violation> _violations = [];

    /// <summary>To be read when all members have stopped.</summary>
    public IReadOnlyList<Violation> Violations => _violations;

    /// <summary>To be read when all members have stopped.</summary>
    public int Accepted => _accepted.Count;

    /// <summary>The first offset of a partition that no member was given yet.</summary>
    public long DeliveredBelow(int partition) => Volatile.Read(ref _deliveredBelow[partition]);

    public void Deliver(int partition, long offset, TimeSpan at)
    {
        lock (_lock)
        {
            if (_accepted.TryGetValue((partition, offset), out var accepted) && at - accepted > PrefetchTime)
            {
                _violations.Add(
                    new(ViolationKind.Redelivered, partition, at, $"offset {offset} was accepted at {accepted.TotalSeconds:F1} s"));
            }

            if (offset >= _deliveredBelow[partition])
            {
                _deliveredAhead.Add((partition, offset));
            }

            while (_deliveredAhead.Remove((partition, _deliveredBelow[partition])))
            {
                Interlocked.Increment(ref _deliveredBelow[partition]);
            }
        }
    }

    /// <summary>A broker has confirmed that the record is accepted.</summary>
    public void Accept(int partition, long offset, TimeSpan at)
    {
        lock (_lock)
        {
            _accepted.TryAdd((partition, offset), at);
        }
    }
}
