using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Streams.Dsl;

namespace Milena.Client.Akka;

/// <summary>When a <see cref="Committer"/> commits.</summary>
/// <remarks>Offsets that it has received are also committed when a partition is revoked or the source ends.</remarks>
public sealed record CommitterSettings
{
    /// <summary>Commits after this many records.</summary>
    public int MaxBatch { get; init; } = 1000;

    /// <summary>Commits at the latest this long after the first uncommitted record.</summary>
    public TimeSpan MaxInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Reads <c>max-batch</c> and <c>max-interval</c> from <c>milena.committer</c>.</summary>
    /// <param name="system">The actor system with the configuration.</param>
    /// <param name="path">A section whose settings override those of the default section; null for none.</param>
    /// <exception cref="ConfigurationException">
    /// That section does not exist, a key is unknown, or a value is wrong.
    /// </exception>
    public static CommitterSettings Create(ActorSystem system, string? path = null)
    {
        var defaults = new CommitterSettings();
        return HoconSection.Read(system, HoconSection.Committer, path, section =>
            defaults with
            {
                MaxBatch = section.ReadNumber("max-batch", defaults.MaxBatch),
                MaxInterval = section.ReadDuration("max-interval", defaults.MaxInterval),
            });
    }
}

/// <summary>
/// Commits processed offsets in batches. At most one commit is in flight; meanwhile the stream continues for up to one
/// more batch.
/// </summary>
/// <remarks>Fails with a <see cref="ClientException"/> when the group does not respond in time, or refuses.</remarks>
public static class Committer
{
    /// <summary>Commits the offsets that it is given.</summary>
    /// <returns>Materializes a task that completes after the last commit.</returns>
    public static Sink<ICommittable, Task<Done>> Sink(CommitterSettings? settings = null) =>
        BatchFlow(settings).ToMaterialized(global::Akka.Streams.Dsl.Sink.Ignore<ICommittable>(), Keep.Right);

    /// <summary>
    /// Commits the contexts of a stream from <see cref="MilenaConsumer.SourceWithOffsetContext"/>, after its
    /// <c>AsSource</c>.
    /// </summary>
    /// <returns>Materializes a task that completes after the last commit.</returns>
    public static Sink<(T, ICommittable), Task<Done>> SinkWithOffsetContext<T>(CommitterSettings? settings = null) =>
        global::Akka.Streams.Dsl.Flow.Create<(T, ICommittable)>()
            .Select(static element => element.Item2)
            .ToMaterialized(Sink(settings), Keep.Right);

    /// <summary>Emits one element for each commit.</summary>
    public static Flow<ICommittable, Done, NotUsed> Flow(CommitterSettings? settings = null) =>
        BatchFlow(settings).Select(static _ => Done.Instance);

    /// <summary>Emits each batch after it is committed.</summary>
    public static Flow<ICommittable, ICommittable, NotUsed> BatchFlow(CommitterSettings? settings = null) =>
        global::Akka.Streams.Dsl.Flow.FromGraph(new CommitterStage(settings ?? new CommitterSettings()));
}
