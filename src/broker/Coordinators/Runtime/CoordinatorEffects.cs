using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Runtime;

/// <summary>One record of a coordinator's internal topic, before it is encoded.</summary>
/// <param name="Value">Null for a tombstone, which deletes the key's state.</param>
/// <param name="ValueVersion">The schema version, written as an int16 prefix of the value.</param>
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
    /// A verification token for the transaction of <see cref="Producer"/>, read from the partition's log before the
    /// transaction was verified as open. The token changes when the transaction ends, so a late request is rejected.
    /// </summary>
    /// <remarks>Null if the producer epoch distinguishes one transaction from the next.</remarks>
    public long? Entry { get; init; }

    /// <summary>
    /// For an OffsetFetch: the topics that the sender has found empty, each with its first partition's end offset.
    /// </summary>
    public IReadOnlyDictionary<Guid, long>? EmptyTopics { get; init; }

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

/// <summary>The side effects of one step (one call into a coordinator), which the runtime carries out.</summary>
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

    /// <summary>Whether the step writes anything to the log.</summary>
    public bool Appends => Records.Count > 0 || Marker is not null;

    public void Append(in CoordinatorRecord record) => Records.Add(record);

    public void Reply(object replyTo, IResponseMessage response) => Replies.Add((replyTo, response));

    /// <summary>Schedules one call of <see cref="ICoordinator.TimerFired"/> after the given delay.</summary>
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

/// <summary>Identifies a timer by its kind, its group id or transactional id, and optionally a member id.</summary>
public readonly record struct TimerName(string Kind, string Owner, string Member = "");

/// <summary>
/// A replicated state machine over one partition of an internal topic. Single-threaded, no I/O, no clock of its own:
/// the same records replayed on another node give the same state.
/// </summary>
public interface ICoordinator
{
    /// <summary>Sets the leader epoch in which the next replayed record was written.</summary>
    void SetReplayEpoch(int leaderEpoch)
    {
    }

    /// <summary>Applies one record of the log, at start or after a change of leader. No effects.</summary>
    /// <param name="key">The record key, including its int16 type prefix.</param>
    /// <param name="value">
    /// The record value, including its int16 version prefix; null for a tombstone. The type is an array because a
    /// <see cref="ReadOnlyMemory{T}"/> cannot distinguish null from empty.
    /// </param>
    void Replay(byte[] key, byte[]? value, DateTimeOffset recordTime);

    /// <summary>
    /// Applies a record that was written in a transaction. It takes effect when the commit marker is replayed.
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
    /// Sets the monotonic time that the next step uses for sessions and timeouts. The step's <c>now</c> argument is the
    /// wall-clock time, which is used for stored timestamps.
    /// </summary>
    /// <remarks>Optional if the caller's wall clock never jumps. <c>now</c> is then used for both purposes.</remarks>
    void SetMonotonicTime(DateTimeOffset time)
    {
    }

    /// <summary>Called after all records have been replayed. Starts the timers that the state needs.</summary>
    void Loaded(DateTimeOffset now, CoordinatorEffects effects);

    /// <summary>
    /// Handles one request; its response may come in this step's effects or in a later one's, exactly once.
    /// </summary>
    void Handle(in CoordinatorRequest request, DateTimeOffset now, CoordinatorEffects effects);

    void TimerFired(TimerName timer, DateTimeOffset now, CoordinatorEffects effects);

    /// <summary>Called when one of <see cref="CoordinatorEffects.Calls"/> has completed.</summary>
    void Returned(object call, DateTimeOffset now, CoordinatorEffects effects) =>
        throw new InvalidOperationException($"{GetType().Name} makes no calls.");

    /// <summary>Called before the instance is discarded. Responds to the requests that are still waiting.</summary>
    void Unload(DateTimeOffset now, CoordinatorEffects effects);
}
