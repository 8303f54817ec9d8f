using System.Threading.Channels;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// The shared state of one pass of <see cref="FailbackCopier"/>: a snapshot of each cluster, and a pool of lanes. A
/// lane is a set of connections that one partition uses at a time.
/// </summary>
/// <param name="hasEpochs">Whether each transaction on the source has an epoch of its own.</param>
internal sealed class FailbackRound(MirrorContext context, ClusterSide source, ClusterSide own, bool hasEpochs)
{
    private const int LaneCount = 8;

    /// <summary>Keeps rounds short, because a cutover of other topics must wait for the current round.</summary>
    private static readonly TimeSpan MaxDuration = TimeSpan.FromSeconds(5);

    private readonly Channel<int> _freeLanes = OpenLanes();
    private readonly Lazy<long> _firstTurnAt = new(context.Time.GetTimestamp);

    public MirrorContext Context => context;

    public ClusterSide Source => source;

    public ClusterSide Local => own;

    public bool HasEpochs => hasEpochs;

    public static async Task<FailbackRound> BeginAsync(
        MirrorContext context, List<string> topics, CancellationToken cancellation)
    {
        var source = await ClusterSide.ReadAsync(context.Source, topics, stableEnds: false, cancellation);
        var local = await ClusterSide.ReadAsync(context.Own, topics, stableEnds: true, cancellation);
        return new FailbackRound(
            context, source, local, await SourceTransactions.HasEpochsAsync(context.Source, cancellation));
    }

    /// <returns>False if the round's time is used up, so that the partition should wait for the next.</returns>
    /// <remarks>The time runs from the first call. Slow checks before it would otherwise stop the flow.</remarks>
    public bool TryTakeTurn() => context.Time.GetElapsedTime(_firstTurnAt.Value) <= MaxDuration;

    public LocalLogReader OpenLocalLog(TopicPartition partition, int lane) =>
        new(own.CreateLink(partition, lane), own.GetStartOffset(partition), own.GetEndOffset(partition));

    public async Task RunInLaneAsync(Func<int, Task> work, CancellationToken cancellation)
    {
        var lane = await _freeLanes.Reader.ReadAsync(cancellation);
        try
        {
            await work(lane);
        }
        finally
        {
            _freeLanes.Writer.TryWrite(lane);
        }
    }

    /// <summary>
    /// Creates the pool of lane numbers. The numbers are fixed so that later rounds reuse the same connections, and
    /// negative so that they never collide with a consumer's lane.
    /// </summary>
    private static Channel<int> OpenLanes()
    {
        var lanes = Channel.CreateBounded<int>(LaneCount);
        for (var lane = 1; lane <= LaneCount; lane++)
        {
            lanes.Writer.TryWrite(-lane);
        }

        return lanes;
    }
}
