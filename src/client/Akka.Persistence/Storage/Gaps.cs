namespace Milena.Akka.Persistence.Storage;

/// <summary>Knows which stored event an actor's next event follows, where that is not the event with the previous sequence number.</summary>
/// <remarks>
/// A rejected event uses up its number. If another incarnation stores an event with that number, the next event of the first incarnation would
/// seem to follow it. So a gap is never evicted: it stays until its writer writes again.
/// </remarks>
internal sealed class Gaps
{
    private const int MaxGaps = 100_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<(string PersistenceId, string? Writer, long SequenceNr), long> _predecessors = [];

    /// <param name="writer">Null for an actor that is recovering, whose writer id the journal has not seen yet.</param>
    /// <param name="sequenceNr">Of the writer's next event.</param>
    /// <returns>False if there are too many gaps.</returns>
    public bool TryAdd(string persistenceId, string? writer, long sequenceNr, long predecessor)
    {
        lock (_lock)
        {
            if (_predecessors.Count >= MaxGaps)
            {
                return false;
            }

            _predecessors[(persistenceId, writer, sequenceNr)] = predecessor;
            return true;
        }
    }

    /// <returns>The sequence number that the last stored event must have.</returns>
    public long TakePredecessor(string persistenceId, string writer, long sequenceNr)
    {
        lock (_lock)
        {
            return _predecessors.Remove((persistenceId, writer, sequenceNr), out var predecessor)
                || _predecessors.Remove((persistenceId, null, sequenceNr), out predecessor)
                ? predecessor
                : sequenceNr - 1;
        }
    }

    public static InvalidOperationException TooMany(Exception? cause = null) =>
        new($"The journal has reached its limit of {MaxGaps} actors whose last event was rejected.", cause);
}
