namespace Milena.Akka.Persistence;

/// <summary>
/// An event was not stored, because another incarnation of its actor has written since this one recovered. The actor is
/// stopped.
/// </summary>
public sealed class FencedException(string persistenceId, long sequenceNr, Exception? inner = null) : Exception(
    $"Event {sequenceNr} of '{persistenceId}' does not follow the last stored event. Another incarnation of the actor has written meanwhile.",
    inner)
{
    /// <summary>The actor's persistence id.</summary>
    public string PersistenceId { get; } = persistenceId;

    /// <summary>The first event that was not stored.</summary>
    public long SequenceNr { get; } = sequenceNr;
}
