using System.Runtime.CompilerServices;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using Milena.Akka.Persistence.Storage;

namespace Milena.Akka.Persistence;

/// <summary>The snapshot store plug-in. Akka creates it from the configuration.</summary>
public sealed class MilenaSnapshotStore(Config config) : SnapshotStore
{
    private readonly Store _store = Store.GetForPlugin(Context.System, config);

    /// <summary>
    /// The saves that have failed. Akka deletes the snapshot after a failed save. This store skips that deletion,
    /// because it would remove a valid snapshot with the same sequence number.
    /// </summary>
    private readonly ConditionalWeakTable<SnapshotMetadata, SaveSnapshotFailure> _failedSaves = [];

    /// <summary>Also degraded after a call that may have given an actor a wrong state, or may later.</summary>
    public override async Task<PersistenceHealthCheckResult> CheckHealthAsync(
        CancellationToken cancellationToken = default) =>
        _store.Options.Warnings.AddRisksTo(await base.CheckHealthAsync(cancellationToken).ConfigureAwait(false));

    /// <inheritdoc/>
    protected override bool ReceivePluginInternal(object message)
    {
        if (message is SaveSnapshotFailure failure)
        {
            _failedSaves.AddOrUpdate(failure.Metadata, failure);
        }

        return false;
    }

    /// <inheritdoc/>
    protected override Task<SelectedSnapshot?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        var actor = _store.Incarnations.GetOrCreate(Sender, persistenceId);
        return _store.BeginReadingAsync(session =>
        {
            actor.Session = session;
            return session.Snapshots.LoadAsync(actor, entry => Matches(criteria, entry), cancellationToken);
        });
    }

    /// <inheritdoc/>
    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        var actor = _store.Incarnations.GetOrCreate(Sender, metadata.PersistenceId);

        // Another incarnation can store an event with the rejected sequence number. A recovery from this snapshot
        // would then skip that event.
        var inAllSections = _store.FindInOtherSections(Sender, metadata.PersistenceId).Append(actor);
        if (inAllSections.Any(incarnation => incarnation.WasRejected(metadata.SequenceNr)))
        {
            return Task.FromException(new InvalidOperationException(
                $"Event {metadata.SequenceNr} of '{metadata.PersistenceId}' was rejected. A snapshot can be saved after the next stored event."));
        }

        actor.HasSavedSnapshot = true;
        return _store.GetSession(actor).Snapshots.SaveAsync(actor, metadata, snapshot, cancellationToken);
    }

    /// <inheritdoc/>
    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        if (_failedSaves.Remove(metadata))
        {
            return Task.CompletedTask;
        }

        return DeleteMatchingAsync(metadata.PersistenceId, MatchesMetadata, cancellationToken);

        bool MatchesMetadata(Snapshots.Entry entry)
        {
            // An actor that deletes by sequence number gives no timestamp.
            var matchesTimestamp = metadata.Timestamp.Ticks == 0 || entry.Ticks <= metadata.Timestamp.Ticks;
            return entry.SequenceNr == metadata.SequenceNr && matchesTimestamp;
        }
    }

    /// <inheritdoc/>
    protected override Task DeleteAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        DeleteMatchingAsync(persistenceId, entry => Matches(criteria, entry), cancellationToken);

    private Task DeleteMatchingAsync(
        string persistenceId, Func<Snapshots.Entry, bool> matches, CancellationToken cancellation)
    {
        var actor = _store.Incarnations.GetOrCreate(Sender, persistenceId);
        return _store.GetSession(actor).Snapshots.DeleteAsync(persistenceId, matches, cancellation);
    }

    private static bool Matches(SnapshotSelectionCriteria criteria, Snapshots.Entry entry)
    {
        if (entry.SequenceNr < criteria.MinSequenceNr || entry.SequenceNr > criteria.MaxSequenceNr)
        {
            return false;
        }

        var minTicks = criteria.MinTimestamp?.Ticks ?? 0;
        return entry.Ticks >= minTicks && entry.Ticks <= criteria.MaxTimeStamp.Ticks;
    }
}
