using Milena.Akka.Persistence.Storage;

namespace Milena.Akka.Persistence.Query;

/// <summary>An event that a scan has found, with the offsets at it and behind it.</summary>
internal readonly record struct ScannedEvent(StoredEvent Event, int Partition, JournalOffset At, JournalOffset After)
{
    /// <summary>How many parts of the event an earlier query has emitted, if an event adapter splits it.</summary>
    public int EmittedParts => At.EmittedParts.GetValueOrDefault(Partition);

    public JournalOffset GetOffsetWithin(int emittedParts) =>
        new(At.Next, At.Log, At.EmittedParts.SetItem(Partition, emittedParts));
}
