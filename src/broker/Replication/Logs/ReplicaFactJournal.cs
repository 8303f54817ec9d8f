using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// The node-local Akka journal of the replica actors. It stores its facts in Kafka's own files, so that they are not
/// kept twice: leader epochs in a log's <c>leader-epoch-checkpoint</c>, and the log start offset in its directory's
/// <c>log-start-offset-checkpoint</c>.
/// </summary>
/// <remarks>
/// Sequence numbers count the facts that the files hold, so they start again from that count after a restart. Facts are
/// few and small; they are written before the write is acknowledged, on the journal's own thread. The journal replays
/// the files as the log has recovered them, so after a crash it replays no epoch and no start above the records that
/// survived.
/// </remarks>
public sealed class ReplicaFactJournal : AsyncWriteJournal
{
    public const string PluginId = "akka.persistence.journal.milena-replica";

    private readonly ReplicaHost _host = ReplicaHostExtension.Of(Context.System);

    public override Task ReplayMessagesAsync(
        IActorContext context,
        string persistenceId,
        long fromSequenceNr,
        long toSequenceNr,
        long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        var sequenceNr = 0L;
        var replayed = 0L;
        foreach (var fact in EnumerateFacts(GetCurrentHistory(persistenceId)))
        {
            sequenceNr++;
            if (sequenceNr >= fromSequenceNr && sequenceNr <= toSequenceNr && replayed < max)
            {
                replayed++;
                recoveryCallback(new Persistent(fact, sequenceNr, persistenceId));
            }
        }

        return Task.CompletedTask;
    }

    public override Task<long> ReadHighestSequenceNrAsync(
        string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
        Task.FromResult(EnumerateFacts(GetCurrentHistory(persistenceId)).LongCount());

    /// <remarks>
    /// A failed write is reported as rejected, and the call itself succeeds. Akka counts failed calls in one circuit
    /// breaker for the whole journal, so the replicas of one bad disk would open it for the replicas of all other
    /// disks.
    /// </remarks>
    protected override Task<IImmutableList<Exception?>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken) =>
        Task.FromResult<IImmutableList<Exception?>>(messages.Select(TryWriteFacts).ToImmutableList());

    /// <summary>
    /// Not supported: facts are removed only with the records that they describe, by truncation or retention.
    /// </summary>
    protected override Task DeleteMessagesToAsync(
        string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        Task.FromException(new NotSupportedException("The facts of a replica are deleted with its log."));

    /// <summary>
    /// Returns the state that the log's journal files hold now. Results compare equal until those files change.
    /// </summary>
    internal static ReplicaHistory GetCurrentHistory(Log log) => new(log.LeaderEpochs.History, log.LogStartOffset);

    /// <summary>
    /// The facts that a replica's files hold. The log start comes first, so that applying it does not cut the epochs.
    /// </summary>
    private static IEnumerable<ReplicaFact> EnumerateFacts(ReplicaHistory history)
    {
        if (history.LogStartOffset > 0)
        {
            yield return new ReplicaFact.LogStartMoved(history.LogStartOffset);
        }

        foreach (var start in history.Epochs.Starts)
        {
            yield return new ReplicaFact.EpochStarted(start.Epoch, start.StartOffset);
        }
    }

    private ReplicaHistory GetCurrentHistory(string persistenceId) =>
        _host.Logs.Find(ReplicaId.Parse(persistenceId)) is { } log ? GetCurrentHistory(log) : ReplicaHistory.Empty;

    /// <returns>Why the write is rejected; null when it is done.</returns>
    private Exception? TryWriteFacts(AtomicWrite write)
    {
        try
        {
            foreach (var message in (IEnumerable<IPersistentRepresentation>)write.Payload)
            {
                WriteFact(ReplicaId.Parse(message.PersistenceId), (ReplicaFact)message.Payload);
            }

            return null;
        }
        catch (Exception e) when (e is LogIOException or InvalidOperationException)
        {
            return e;
        }
    }

    /// <summary>Writes a fact to its file. Blocks on the disk.</summary>
    /// <exception cref="LogIOException">The disk failed.</exception>
    private void WriteFact(ReplicaId id, ReplicaFact fact)
    {
        var log = _host.Logs.Find(id) ?? throw new InvalidOperationException($"There is no log of the replica {id}.");
        switch (fact)
        {
            case ReplicaFact.EpochStarted started:
                log.AssignLeaderEpoch(started.Epoch);
                break;
            case ReplicaFact.LogStartMoved moved:
                if (!moved.IsDone)
                {
                    log.AdvanceLogStartOffset(moved.Offset);
                }

                _host.LogDirectories.Of(log).PersistLogStart(log);
                break;
            default:
                throw new ArgumentException($"Unknown fact {fact.GetType().Name}.");
        }
    }
}

/// <summary>Lets the journal, which Akka creates by itself, find its node's replicas.</summary>
public sealed class ReplicaHostExtension : IExtension
{
    private ReplicaHost? _host;

    public static void Install(ActorSystem system, ReplicaHost host) => GetExtension(system)._host = host;

    public static ReplicaHost Of(ActorSystem system) =>
        GetExtension(system)._host ?? throw new InvalidOperationException("This actor system hosts no replicas.");

    private static ReplicaHostExtension GetExtension(ActorSystem system) =>
        system.WithExtension<ReplicaHostExtension, Provider>();

    private sealed class Provider : ExtensionIdProvider<ReplicaHostExtension>
    {
        public override ReplicaHostExtension CreateExtension(ExtendedActorSystem system) => new();
    }
}
