namespace Milena.Connect.Api;

/// <summary>
/// A point at which a cluster took a partition over from a lost one, which may have had other records from there on.
/// </summary>
/// <param name="StartOffset">The first offset in the log that the two clusters do not share.</param>
/// <param name="Shift">What is added to the offsets from there on. A later fork has a larger shift.</param>
public readonly record struct PartitionFork(long StartOffset, long Shift);

/// <summary>
/// Maps the offsets in a partition's log to those that sinks see. They are the same unless the partition has a fork.
/// </summary>
/// <remarks>
/// After a fork, the offsets that sinks see jump beyond all that the lost cluster can have given. So they still grow,
/// and none names two records. The worker maps every offset that it exchanges with a task: a sink that stores, compares
/// or seeks offsets needs no code for forks.
/// </remarks>
public sealed class PartitionHistory(IEnumerable<PartitionFork> forks)
{
    private const long MinShift = 100_000_000_000_000_000;

    private readonly PartitionFork[] _forks = [.. forks];

    /// <summary>The history of a partition without a fork.</summary>
    public static PartitionHistory Unforked { get; } = new([]);

    /// <summary>The forks, the oldest first.</summary>
    public IReadOnlyList<PartitionFork> Forks => _forks;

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
    /// The first offset in the log that sinks see as this one or a later one. For a lost record, that is the start of
    /// the fork.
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
    /// Whether an offset that a sink has stored was given after a fork, while this partition has none. No record
    /// reaches it.
    /// </summary>
    public bool LacksForkOf(long sinkOffset) => _forks.Length == 0 && sinkOffset is >= MinShift and < 10 * MinShift;
}
