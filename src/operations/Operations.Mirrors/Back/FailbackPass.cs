using System.Threading.Channels;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// The shared state of one pass of <see cref="FailbackCopier"/>: a snapshot of each cluster, and a pool of
/// connection sets. One partition uses a set at a time.
/// </summary>
/// <param name="hasEpochs">Whether each transaction on the source has an epoch of its own.</param>
internal sealed class FailbackPass(MirrorContext context, ClusterSide source, ClusterSide own, bool hasEpochs)
{
    private const int ConnectionSetCount = 8;

    /// <summary>Keeps passes short, because a cutover of other topics must wait for the current pass.</summary>
    private static readonly TimeSpan MaxDuration = TimeSpan.FromSeconds(5);

    private readonly Channel<int> _freeConnectionSets = CreateConnectionSets();
    private readonly Lazy<long> _firstTurnAt = new(context.Time.GetTimestamp);

    public MirrorContext Context => context;

    public ClusterSide Source => source;

    public ClusterSide Local => own;

    public bool HasEpochs => hasEpochs;

    public static async Task<FailbackPass> BeginAsync(
        MirrorContext context, List<string> topics, CancellationToken cancellation)
    {
        var source = await ClusterSide.ReadAsync(context.Source, topics, stableEnds: false, cancellation);
        var local = await ClusterSide.ReadAsync(context.Own, topics, stableEnds: true, cancellation);
        return new FailbackPass(
            context, source, local, await SourceTransactions.HasEpochsAsync(context.Source, cancellation));
    }

    /// <returns>False if the pass's time is used up, so that the partition should wait for the next.</returns>
    /// <remarks>The time runs from the first call. Slow checks before it would otherwise stop the flow.</remarks>
    public bool TryTakeTurn() => context.Time.GetElapsedTime(_firstTurnAt.Value) <= MaxDuration;

    public LocalLogReader OpenLocalLog(TopicPartition partition, int connectionSet) =>
        new(own.CreateLink(partition, connectionSet), own.GetStartOffset(partition), own.GetEndOffset(partition));

    public async Task RunWithConnectionsAsync(Func<int, Task> work, CancellationToken cancellation)
    {
        var connectionSet = await _freeConnectionSets.Reader.ReadAsync(cancellation);
        try
        {
            await work(connectionSet);
        }
        finally
        {
            _freeConnectionSets.Writer.TryWrite(connectionSet);
        }
    }

    /// <summary>
    /// Numbers the connection sets. The numbers are fixed so that later passes reuse the same connections, and negative
    /// so that they never collide with a consumer's.
    /// </summary>
    private static Channel<int> CreateConnectionSets()
    {
        var connectionSets = Channel.CreateBounded<int>(ConnectionSetCount);
        for (var connectionSet = 1; connectionSet <= ConnectionSetCount; connectionSet++)
        {
            connectionSets.Writer.TryWrite(-connectionSet);
        }

        return connectionSets;
    }
}
