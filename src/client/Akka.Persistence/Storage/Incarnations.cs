using System.Runtime.CompilerServices;
using Akka.Actor;

namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// What the journal and the snapshot store tell each other about one persistent actor. Akka's messages order their
/// accesses.
/// </summary>
internal sealed class Incarnation(string persistenceId)
{
    public string PersistenceId => persistenceId;

    /// <summary>The deletion mark from before the actor's snapshot was loaded, until the replay begins.</summary>
    public long? DeletedTo { get; set; }

    /// <summary>
    /// The last stored event that the actor has recovered or written, or 0; null if it uses another journal.
    /// </summary>
    /// <remarks>The actor's own number can be higher, because a rejected event uses one up.</remarks>
    public long? StoredTo { get; set; }

    /// <summary>
    /// The number after the last one that was recovered, stored or rejected; null if the actor uses another journal.
    /// </summary>
    public long? NextSequenceNr { get; set; }

    /// <summary>
    /// The actor's number after its recovery. A snapshot or the deletion mark may be ahead of the events.
    /// </summary>
    public long RecoveredTo { get; set; }

    public bool WasRejected(long sequenceNr) => sequenceNr > StoredTo && sequenceNr > RecoveredTo;
}

/// <summary>Keeps an <see cref="Incarnation"/> for as long as the reference of its actor is in use.</summary>
internal sealed class Incarnations
{
    private readonly ConditionalWeakTable<IActorRef, Incarnation> _byActor = [];

    /// <returns>A blank one if the actor is unknown, or asks about another persistence id than its own.</returns>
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
