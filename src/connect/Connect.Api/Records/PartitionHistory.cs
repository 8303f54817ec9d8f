namespace Milena.Connect.Api;

/// <summary>
/// The point at which a partition's log diverged in a cluster failover. From this point on, the failed cluster may have
/// had different records at the same offsets.
/// </summary>
/// <param name="StartOffset">The first offset in the log that the two clusters do not share.</param>
/// <param name="Shift">What is added to the offsets from there on. A later fork has a larger shift.</param>
public readonly record struct PartitionFork(long StartOffset, long Shift);

/// <summary>
/// Maps a partition's log offsets to sink offsets, which are the offsets that sink tasks see. The two are equal unless
/// a cluster failover, a restore or a recreated topic has caused a <see cref="PartitionFork"/>.
/// </summary>
/// <remarks>
/// After a fork, sink offsets jump past any offset that the failed cluster can have assigned. They therefore keep
/// increasing, and no two records share one. The worker maps every offset that it exchanges with a task, so a sink that
/// stores, compares or seeks offsets needs no special handling for forks.
/// </remarks>
public sealed class PartitionHistory(IEnumerable<PartitionFork> forks)
{
    /// <summary>The lower bound of a fork's shift. Shifted offsets have 18 digits.</summary>
    private const long MinShift = 100_000_000_000_000_000;

    /// <summary>Half the least distance between two shifts. It allows for a log end that is out of date.</summary>
    private const long MaxDistanceBeyondEnd = 50_000_000;

    private readonly PartitionFork[] _forks = [.. forks];

    /// <summary>The history of a partition without a fork.</summary>
    public static PartitionHistory Unforked { get; } = new([]);

    /// <summary>The forks, the oldest first.</summary>
    public IReadOnlyList<PartitionFork> Forks => _forks;

    /// <summary>An end offset that the log has had, for <see cref="LacksForkOf"/>. Null if none is known.</summary>
    public long? KnownEndOffset { get; init; }

    /// <summary>The offset that sinks see for the record at this offset in the log.</summary>
    public long ToSinkOffset(long logOffset)
    {
        var shift = 0L;
        foreach (var fork in _forks)
        {
            if (fork.StartOffset <= logOffset)
            {
                shift = fork.Shift;
            }
        }

        return logOffset + shift;
    }

    /// <summary>
    /// Returns the first log offset whose sink offset is at least <paramref name="sinkOffset"/>. For a record that was
    /// lost in a failover, that is the fork's start offset.
    /// </summary>
    public long ToLogOffset(long sinkOffset)
    {
        var logOffset = sinkOffset;
        foreach (var fork in _forks)
        {
            var offsetInFork = Math.Max(fork.StartOffset, sinkOffset - fork.Shift);
            logOffset = Math.Min(logOffset, offsetInFork);
        }

        return logOffset;
    }

    /// <summary>
    /// Whether a sink's stored offset was shifted by a fork that is newer than any of this partition. The sink would
    /// skip the partition's records, because they lie far below such an offset.
    /// </summary>
    public bool LacksForkOf(long sinkOffset)
    {
        if (sinkOffset is < MinShift or >= 10 * MinShift)
        {
            return false;
        }

        // Only the log's end tells a newer fork from a high offset in the last known one.
        return _forks.Length == 0 || ToLogOffset(sinkOffset) - KnownEndOffset > MaxDistanceBeyondEnd;
    }
}
