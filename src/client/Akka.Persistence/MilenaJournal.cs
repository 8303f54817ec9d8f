using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Milena.Akka.Persistence.Storage;

namespace Milena.Akka.Persistence;

/// <summary>The journal plug-in. Akka creates it from the configuration.</summary>
/// <remarks>
/// An event that cannot be serialized is rejected. Any other error fails the write, which stops the persistent actor.
/// </remarks>
public sealed class MilenaJournal(Config config) : AsyncWriteJournal
{
    private readonly Store _store = Store.GetForPlugin(Context.System, config);

    /// <summary>
    /// The persistent actor whose request is being handled. Akka does not pass the actor to the plug-in's methods, and
    /// calls some of them asynchronously after the message was handled, so the value flows with the async context.
    /// </summary>
    private readonly AsyncLocal<Caller?> _caller = new();

    /// <summary>Also degraded after a call that may have given an actor a wrong state, or may later.</summary>
    public override async Task<PersistenceHealthCheckResult> CheckHealthAsync(
        CancellationToken cancellationToken = default) =>
        _store.Options.Warnings.AddRisksTo(await base.CheckHealthAsync(cancellationToken).ConfigureAwait(false));

    /// <inheritdoc/>
    public override Task<long> ReadHighestSequenceNrAsync(
        string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        var actor = GetCallingActor(persistenceId);
        var deletedTo = _caller.Value?.DeletedTo;

        // The events must come from the same session as the snapshot.
        var hasLoadedSnapshot = deletedTo is not null;
        return hasLoadedSnapshot ? RecoverAsync(_store.GetSession(actor)) : _store.BeginReadingAsync(RecoverAsync);

        Task<long> RecoverAsync(Session session)
        {
            actor.Session = session;
            return session.Writer.RecoverAsync(actor, fromSequenceNr, deletedTo, cancellationToken);
        }
    }

    /// <inheritdoc/>
    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        if (max <= 0)
        {
            return;
        }

        var session = _store.GetSession(GetCallingActor(persistenceId));
        var deletedTo = _caller.Value?.DeletedTo
            ?? await ReadDeletionMarkAsync(session, persistenceId, fromSequenceNr).ConfigureAwait(false);
        var replayed = 0L;
        var events = session.Reader.ReadAsync(
            persistenceId,
            fromSequenceNr,
            toSequenceNr,
            refreshInterval: null,
            deletedTo,
            CancellationToken.None);
        await foreach (var stored in events.ConfigureAwait(false))
        {
            recoveryCallback(
                await stored.DeserializeAsync(_store.Payloads, CancellationToken.None).ConfigureAwait(false));
            replayed++;
            if (replayed == max)
            {
                return;
            }
        }
    }

    /// <inheritdoc/>
    protected override bool AroundReceive(Receive receive, object message)
    {
        _caller.Value = message switch
        {
            ReplayMessages replay => BeginReplay(replay),
            WriteMessages write => new Caller(write.PersistentActor, DeletedTo: null),
            DeleteMessagesTo delete => new Caller(delete.PersistentActor, DeletedTo: null),
            _ => null,
        };
        try
        {
            if (message is DeleteMessagesTo deletion && !_store.Options.SoftDelete)
            {
                // Not through the base class, whose circuit breaker would count these failures and then refuse writes.
                HideEventsAsync(deletion).PipeTo(
                    deletion.PersistentActor,
                    failure: error => new DeleteMessagesFailure(error, deletion.ToSequenceNr));
                return true;
            }

            return base.AroundReceive(receive, message);
        }
        finally
        {
            _caller.Value = null;
        }
    }

    /// <inheritdoc/>
    protected override async Task<IImmutableList<Exception?>?> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        var writes = messages.ToList();
        var rejections = new Exception?[writes.Count];
        var writesById = writes.Index().GroupBy(write => write.Item.PersistenceId);
        await Task.WhenAll(writesById.Select(WriteGroupAsync)).ConfigureAwait(false);
        return rejections.ToImmutableList();

        async Task WriteGroupAsync(IGrouping<string, (int Index, AtomicWrite Item)> group)
        {
            var actor = GetCallingActor(group.Key);
            var writer = _store.GetSession(actor).Writer;
            var groupWrites = group.Select(write => write.Item).ToList();
            var results = await writer.WriteAsync(actor, groupWrites, cancellationToken).ConfigureAwait(false);
            foreach (var (write, rejection) in group.Zip(results))
            {
                rejections[write.Index] = rejection;
            }
        }
    }

    /// <inheritdoc/>
    protected override Task DeleteMessagesToAsync(
        string persistenceId, long toSequenceNr, CancellationToken cancellationToken)
    {
        // The deletion mark can only note a snapshot of its own section.
        if (_store.FindInOtherSections(_caller.Value?.Actor, persistenceId).Any(other => other.UsesSnapshots))
        {
            _store.Options.Warnings.ReportDeletionAcrossSections(persistenceId);
        }

        var actor = GetCallingActor(persistenceId);
        return _store.GetSession(actor).Writer.DeleteAsync(actor, toSequenceNr, cancellationToken);
    }

    /// <summary>Akka's success means that the events are gone for good, which a topic cannot do for one key.</summary>
    private async Task<DeleteMessagesFailure> HideEventsAsync(DeleteMessagesTo deletion)
    {
        await DeleteMessagesToAsync(deletion.PersistenceId, deletion.ToSequenceNr, CancellationToken.None)
            .ConfigureAwait(false);
        var error = new NotSupportedException(
            $"The events of '{deletion.PersistenceId}' are hidden from its recovery, but not erased: they stay "
            + $"readable in the topic '{_store.Options.Topic}'. If hiding is enough, set soft-delete = on.");
        return new DeleteMessagesFailure(error, deletion.ToSequenceNr);
    }

    /// <summary>Reads the mark for an actor that has not loaded its snapshot from this section.</summary>
    /// <exception cref="InvalidOperationException">The mark relies on a snapshot that the actor has missed.</exception>
    private async Task<long> ReadDeletionMarkAsync(Session session, string persistenceId, long fromSequenceNr)
    {
        await session.Topics.OpenAsync(persistenceId, CancellationToken.None).ConfigureAwait(false);
        var deletedTo = await session.Deletions.ReadAsync(persistenceId, CancellationToken.None).ConfigureAwait(false);
        var loader = _store.FindInOtherSections(_caller.Value?.Actor, persistenceId)
            .FirstOrDefault(incarnation => incarnation.NewestSnapshotAtLoad < deletedTo);
        if (deletedTo < fromSequenceNr || loader?.Session is not { } snapshotSession)
        {
            return deletedTo;
        }

        var newest = await snapshotSession.Snapshots.ReadHighestSequenceNrAsync(persistenceId, CancellationToken.None)
            .ConfigureAwait(false);
        if (newest >= deletedTo)
        {
            throw new InvalidOperationException(
                $"Another incarnation of '{persistenceId}' has replaced the events up to {deletedTo} with a snapshot "
                    + "during this recovery. Start the actor again.");
        }

        return deletedTo;
    }

    private Incarnation GetCallingActor(string persistenceId) =>
        _store.Incarnations.GetOrCreate(_caller.Value?.Actor, persistenceId);

    private Caller BeginReplay(ReplayMessages replay)
    {
        var incarnation = _store.Incarnations.GetOrCreate(replay.PersistentActor, replay.PersistenceId);
        var caller = new Caller(replay.PersistentActor, incarnation.DeletedTo);
        // The deletion mark was read with the snapshot and applies to this replay only. Clear it, because after a
        // restart the actor may recover without loading a snapshot.
        incarnation.DeletedTo = null;
        return caller;
    }

    private sealed record Caller(IActorRef Actor, long? DeletedTo);
}
