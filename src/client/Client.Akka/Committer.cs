using Akka;
using Akka.Streams.Dsl;

namespace Milena.Client.Akka;

/// <summary>When a <see cref="Committer"/> commits.</summary>
/// <remarks>What it was given before is committed in any case when a partition or the source goes.</remarks>
public sealed record CommitterSettings
{
    /// <summary>After so many records.</summary>
    public int MaxBatch { get; init; } = 1000;

    /// <summary>So long after the first of them.</summary>
    public TimeSpan MaxInterval { get; init; } = TimeSpan.FromSeconds(5);
}

/// <summary>Commits what a stream has processed, many records at a time. One commit is under way at a time; the stream goes on meanwhile, up to another batch.</summary>
/// <remarks>Fails with a <see cref="ClientException"/> when the group does not answer in time, or refuses.</remarks>
public static class Committer
{
    /// <returns>Materializes a task that completes behind the last commit.</returns>
    public static Sink<ICommittable, Task<Done>> Sink(CommitterSettings? settings = null) =>
        BatchFlow(settings).ToMaterialized(global::Akka.Streams.Dsl.Sink.Ignore<ICommittable>(), Keep.Right);

    /// <summary>Gives one element for each commit.</summary>
    public static Flow<ICommittable, Done, NotUsed> Flow(CommitterSettings? settings = null) => BatchFlow(settings).Select(static _ => Done.Instance);

    /// <summary>Gives each batch after it is committed.</summary>
    public static Flow<ICommittable, ICommittable, NotUsed> BatchFlow(CommitterSettings? settings = null) =>
        global::Akka.Streams.Dsl.Flow.FromGraph(new CommitterStage(settings ?? new CommitterSettings()));
}
