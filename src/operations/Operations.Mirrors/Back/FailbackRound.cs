using System.Threading.Channels;
using Milena.Client;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// What the topics of one round share: the facts about both clusters, and the lanes on which partitions take turns.
/// </summary>
/// <param name="hasEpochs">Whether each transaction on the source has an epoch of its own.</param>
internal sealed class FailbackRound(MirrorContext context, ClusterSide source, ClusterSide own, bool hasEpochs)
{
    private const int LaneCount = 8;

    /// <summary>A cutover of other topics waits for the end of a round.</summary>
    private static readonly TimeSpan MaxDuration = TimeSpan.FromSeconds(5);

    private readonly Channel<int> _freeLanes = OpenLanes();
    private readonly long _startedAt = context.Time.GetTimestamp();

    public MirrorContext Context => context;

    public ClusterSide Source => source;

    public ClusterSide Own => own;

    public bool HasEpochs => hasEpochs;

    /// <summary>Whether partitions that have not had their turn should leave it to the next round.</summary>
    public bool IsOver => context.Time.GetElapsedTime(_startedAt) > MaxDuration;

    public static async Task<FailbackRound> BeginAsync(
        MirrorContext context, List<string> topics, CancellationToken cancellation)
    {
        var source = await ClusterSide.ReadAsync(context.Source, topics, stableEnds: false, cancellation);
        var own = await ClusterSide.ReadAsync(context.Own, topics, stableEnds: true, cancellation);
        return new FailbackRound(
            context, source, own, await SourceTransactions.HasEpochsAsync(context.Source, cancellation));
    }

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
    /// A lane selects connections. Its number is fixed, so that rounds reuse them, and negative, so that no consumer
    /// has it.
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
