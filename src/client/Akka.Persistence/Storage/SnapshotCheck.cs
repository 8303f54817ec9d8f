using Milena.Model;

namespace Milena.Akka.Persistence.Storage;

/// <summary>Compares a snapshot with the events from which it was made.</summary>
internal sealed class SnapshotCheck(Topics topics)
{
    /// <summary>Whether the snapshot includes events that a fork has lost, and the others can replace it.</summary>
    /// <exception cref="InvalidDataException">Its events were in a topic that has been deleted.</exception>
    public async Task<bool> IsAheadOfEventsAsync(
        string persistenceId, Snapshots.Entry snapshot, CancellationToken cancellation)
    {
        var isOfAnotherLog = snapshot.EventLog is { } logId && !topics.EventLog.Continues(logId);
        if (!topics.HasForked && !isOfAnotherLog)
        {
            return false;
        }

        var newest = await topics.Keys
            .ReadLatestAsync<string, byte[]>(topics.Events, persistenceId, cancellation: cancellation)
            .ConfigureAwait(false);
        if (newest.Records is [var last] && new StoredEvent(last).SequenceNr >= snapshot.SequenceNr)
        {
            return false;
        }

        if (isOfAnotherLog)
        {
            throw new InvalidDataException(
                $"The topic '{topics.Events}' was created again, and lacks the events of snapshot "
                    + $"{snapshot.SequenceNr} of '{persistenceId}'. Restore both topics, or start without snapshots: "
                    + $"run `milena topic delete {topics.State}`, and restart the application.");
        }

        return await CanRebuildAsync(persistenceId, snapshot, cancellation).ConfigureAwait(false);
    }

    /// <summary>Whether the events are stored from the first on, so that no state depends on the snapshot.</summary>
    public async Task<bool> CanRebuildAsync(
        string persistenceId, Snapshots.Entry snapshot, CancellationToken cancellation)
    {
        var oldest = await topics.Keys
            .ReadPageAsync<string, byte[]>(topics.Events, persistenceId, maxRecords: 1, cancellation: cancellation)
            .ConfigureAwait(false);
        if (oldest.Records is [var first])
        {
            return new StoredEvent(first).SequenceNr == 1;
        }

        // A key without records has another version if its partition has removed any.
        return snapshot.EventLog is not null && oldest.Version == KeyVersion.None;
    }
}
