using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// The persistent state of a <see cref="ReplicaActor"/>, built by applying its <see cref="ReplicaFact"/> events.
/// Immutable, no I/O.
/// </summary>
public readonly record struct ReplicaHistory(EpochHistory Epochs, long LogStartOffset)
{
    public static ReplicaHistory Empty { get; } = new(EpochHistory.Empty, 0);

    /// <summary>The state after an event. Applying an event again changes nothing.</summary>
    public ReplicaHistory Apply(ReplicaFact fact) => fact switch
    {
        ReplicaFact.EpochStarted started => this with { Epochs = Epochs.Begin(started.Epoch, started.StartOffset) },
        ReplicaFact.LogStartMoved { IsDone: false } moved when moved.Offset > LogStartOffset =>
            new(Epochs.TruncateFromStart(moved.Offset), moved.Offset),
        _ => this,
    };
}
