using System.Runtime.CompilerServices;
using Akka.Actor;

namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// The state that the journal and the snapshot store share for one instance of a persistent actor. It needs no lock,
/// because Akka's messages order all accesses.
/// </summary>
internal sealed class Incarnation(string persistenceId)
{
    public string PersistenceId => persistenceId;

    /// <summary>The session from which the actor has recovered; null before its recovery.</summary>
    public Session? Session { get; set; }

    /// <summary>
    /// The deletion mark, read before the actor's snapshot was loaded. Cleared when the replay begins.
    /// </summary>
    public long? DeletedTo { get; set; }

    /// <summary>
    /// The sequence number of the last stored event that the actor has recovered or written, or 0 if there is none.
    /// Null if the actor uses another journal.
    /// </summary>
    /// <remarks>The actor's own sequence number can be higher, because a rejected event consumes a number.</remarks>
    public long? StoredTo { get; set; }

    /// <summary>
    /// The number after the last one that was recovered, stored or rejected; null if the actor uses another journal.
    /// </summary>
    public long? NextSequenceNr { get; set; }

    /// <summary>
    /// The actor's sequence number after recovery. It exceeds that of the last stored event if a snapshot or the
    /// deletion mark is ahead of the events.
    /// </summary>
    public long RecoveredTo { get; set; }

    /// <summary>
    /// The highest sequence number among the snapshots at the actor's last load, or 0. Null if it has loaded none here.
    /// </summary>
    public long? NewestSnapshotAtLoad { get; set; }

    public bool HasSavedSnapshot { get; set; }

    public bool UsesSnapshots => HasSavedSnapshot || NewestSnapshotAtLoad > 0;

    public bool WasRejected(long sequenceNr) => sequenceNr > StoredTo && sequenceNr > RecoveredTo;
}

/// <summary>Keeps an <see cref="Incarnation"/> for as long as the reference of its actor is in use.</summary>
internal sealed class Incarnations
{
    private readonly ConditionalWeakTable<IActorRef, Incarnation> _byActor = [];

    /// <returns>
    /// The actor's incarnation, or a new, untracked one if the actor is null or has a different persistence id.
    /// </returns>
    public Incarnation GetOrCreate(IActorRef? actor, string persistenceId)
    {
        if (actor is null)
        {
            return new Incarnation(persistenceId);
        }

        var incarnation = _byActor.GetValue(actor, _ => new Incarnation(persistenceId));
        return incarnation.PersistenceId == persistenceId ? incarnation : new Incarnation(persistenceId);
    }
}
