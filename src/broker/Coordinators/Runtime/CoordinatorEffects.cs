using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Runtime;

/// <summary>One record of a coordinator's internal topic, before it is encoded.</summary>
/// <param name="Value">Null is a tombstone: the key's state ends.</param>
/// <param name="ValueVersion">The int16 that stands before the value.</param>
public readonly record struct CoordinatorRecord(IRecordKey Key, IMessage? Value, short ValueVersion = 0);

/// <summary>A request as a coordinator sees it.</summary>
/// <param name="ReplyTo">Opaque to the coordinator; handed back with the response.</param>
public readonly record struct CoordinatorRequest(
    IRequestMessage Request, short ApiVersion, string ClientId, string ClientHost, object ReplyTo)
{
    /// <summary>The name of the client's library, as its ApiVersions request gave it.</summary>
    public string? ClientSoftwareName { get; init; }

    /// <summary>The producer in whose transaction the request writes; null outside of transactions.</summary>
    public TransactionalProducer? Producer { get; init; }

    /// <summary>
    /// What the partition's log reported for <see cref="Producer"/> before its transaction was verified as open. A
    /// request that arrives after the end of that transaction is refused.
    /// </summary>
    /// <remarks>Null if the producer epoch distinguishes one transaction from the next.</remarks>
    public long? Entry { get; init; }

    /// <summary>An unused producer id, for a coordinator that issues them; null if none was available.</summary>
    public long? SpareProducerId { get; init; }

    /// <summary>
    /// Whether the client may see a topic, for requests that match topics by a regular expression; null if it may see
    /// all topics.
    /// </summary>
    public Func<string, bool>? MaySeeTopic { get; init; }

    /// <summary>
    /// Receives the internal topics that a streams group lacks. The sender reads the list after the response, and
    /// creates them.
    /// </summary>
    public List<CreateTopicsRequest.CreatableTopic>? TopicsToCreate { get; init; }
}

/// <summary>A producer id and the epoch that its transaction has.</summary>
public readonly record struct TransactionalProducer(long Id, short Epoch);

/// <summary>What one step of a coordinator asks its runtime to do.</summary>
/// <remarks>
/// The records of a step are appended as one atomic batch. The step's responses are sent when its records are
/// committed, so that no client sees what a crash could undo. Responses of a step without records are sent when all
/// earlier records are committed. Calls start when the step's responses are sent. Timers have names; setting a timer
/// replaces the earlier one of that name.
/// </remarks>
public sealed class CoordinatorEffects
{
    public List<CoordinatorRecord> Records { get; } = [];
    public List<(object ReplyTo, IResponseMessage Response)> Replies { get; } = [];
    public List<(TimerName Timer, TimeSpan? Due)> Timers { get; } = [];

    /// <summary>
    /// Work for the runtime outside of the partition, such as requests to other brokers.
    /// <see cref="ICoordinator.Returned"/> is called for each finished call.
    /// </summary>
    public List<object> Calls { get; } = [];

    /// <summary>Published on the node's event stream when the step's responses are sent.</summary>
    public List<object> Events { get; } = [];

    /// <summary>
    /// The producer in whose transaction the step's records, or its marker, are written; null outside of transactions.
    /// </summary>
    public TransactionalProducer? Producer { get; set; }

    /// <summary>
    /// Ends the transaction of <see cref="Producer"/> in this partition. A step with a marker has no records.
    /// </summary>
    public EndTransactionMarker? Marker { get; set; }

    public bool Appends => Records.Count > 0 || Marker is not null;

    public void Append(in CoordinatorRecord record) => Records.Add(record);

    public void Reply(object replyTo, IResponseMessage response) => Replies.Add((replyTo, response));

    /// <summary>Calls the coordinator's TimerFired once, that long from now.</summary>
    public void SetTimer(TimerName timer, TimeSpan due) => Timers.Add((timer, due));

    public void CancelTimer(TimerName timer) => Timers.Add((timer, null));

    public void Clear()
    {
        Records.Clear();
        Replies.Clear();
        Timers.Clear();
        Calls.Clear();
        Events.Clear();
        Producer = null;
        Marker = null;
    }
}

/// <summary>What a timer is for: a kind, the group or transactional id, and within it the member.</summary>
public readonly record struct TimerName(string Kind, string Owner, string Member = "");

/// <summary>
/// A replicated state machine over one partition of an internal topic. Single-threaded, no I/O, no clock of its own:
/// the same records replayed on another node give the same state.
/// </summary>
public interface ICoordinator
{
    /// <summary>Applies one record of the log, at start or after a change of leader. No effects.</summary>
    /// <param name="key">With its leading int16.</param>
    /// <param name="value">
    /// With its leading int16; null for a tombstone. An array, because null converts to a
    /// <see cref="ReadOnlyMemory{T}"/> that is merely empty.
    /// </param>
    void Replay(byte[] key, byte[]? value, DateTimeOffset recordTime);

    /// <summary>
    /// Applies one record that was written in a transaction: it counts when the transaction's marker commits it.
    /// </summary>
    /// <inheritdoc cref="Replay" path="/param"/>
    void ReplayInTransaction(TransactionalProducer producer, byte[] key, byte[]? value, DateTimeOffset recordTime) =>
        throw new InvalidDataException(
            "The partition holds records of a transaction, which its coordinator never writes.");

    /// <summary>Applies the end of a producer's transaction.</summary>
    void ReplayMarker(TransactionalProducer producer, EndTransactionMarker marker, DateTimeOffset recordTime) =>
        throw new InvalidDataException(
            "The partition holds the end of a transaction, which its coordinator never writes.");

    /// <summary>
    /// Gives the time by which the next step measures sessions and timeouts. Its <c>now</c> is for stored timestamps.
    /// </summary>
    /// <remarks>A caller whose clock is never set need not call it: <c>now</c> then serves for both.</remarks>
    void SetMonotonicTime(DateTimeOffset time)
    {
    }

    /// <summary>All records are replayed: sets the timers that the state needs.</summary>
    void Loaded(DateTimeOffset now, CoordinatorEffects effects);

    /// <summary>
    /// Handles one request; its response may come in this step's effects or in a later one's, exactly once.
    /// </summary>
    void Handle(in CoordinatorRequest request, DateTimeOffset now, CoordinatorEffects effects);

    void TimerFired(TimerName timer, DateTimeOffset now, CoordinatorEffects effects);

    /// <summary>One of <see cref="CoordinatorEffects.Calls"/> is done.</summary>
    void Returned(object call, DateTimeOffset now, CoordinatorEffects effects) =>
        throw new InvalidOperationException($"{GetType().Name} makes no calls.");

    /// <summary>The instance is not used again: serves the requests that it has parked.</summary>
    void Unload(DateTimeOffset now, CoordinatorEffects effects);
}
