using Milena.Client;
using Milena.Model;

namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// Judges a deletion mark of release 0.4.0 whose actor has no snapshot after a fork. Such a mark does not say whether a
/// snapshot had replaced its events, so both hiding and replaying them can give a wrong state.
/// </summary>
internal sealed class OldDeletionCheck(Topics topics, PersistenceOptions options)
{
    private readonly Lock _lock = new();
    private Task<bool>? _search;

    /// <param name="hasDeletedSnapshots">Whether the actor has deleted all its snapshots itself.</param>
    /// <exception cref="InvalidDataException">The application saves snapshots, so this one may be lost.</exception>
    public async Task CheckMarkAsync(
        string persistenceId, DeletionMark mark, bool hasDeletedSnapshots, CancellationToken cancellation)
    {
        var isInDoubt = mark is { DiscardedTo: null, PrecedesFork: true, SequenceNr: > 0 };
        if (!isInDoubt || options.TrustOldDeletions)
        {
            return;
        }

        // An id may come from user input, and the command is pasted into a shell.
        var key = Deletions.KeyPrefix + persistenceId.Replace("'", @"'\''", StringComparison.Ordinal);
        var replayCommand = $"milena key append {topics.State} '{key}' --expect {mark.Version} --value 0";

        // Release 0.4.0 gave a copy no log id. An upgrade must not stop actors that have run since such a fork.
        var isOldFork = topics.StateLog.LogId == topics.StateLog.TopicId;
        var keepsMark = isOldFork || hasDeletedSnapshots;
        if (keepsMark || !await UsesSnapshotsAsync().WaitAsync(cancellation).ConfigureAwait(false))
        {
            options.Warnings.ReportOldDeletion(persistenceId, mark.SequenceNr, replayCommand);
            return;
        }

        throw new InvalidDataException(
            $"Release 0.4.0 has deleted the events of '{persistenceId}' up to {mark.SequenceNr}, and a restore or "
                + "forced cutover may have lost the snapshot that replaced them. To replay them, run "
                + $"`{replayCommand}`. If they were deleted without a snapshot, run it with the value "
                + $"{mark.SequenceNr}, or set trust-old-deletions for all actors.");
    }

    private Task<bool> UsesSnapshotsAsync()
    {
        lock (_lock)
        {
            if (_search is null or { IsCompleted: true, IsCompletedSuccessfully: false })
            {
                _search = FindTraceOfSnapshotAsync();
            }

            return _search;
        }
    }

    /// <summary>Looks for a list, a part or a part's tombstone of any actor.</summary>
    private async Task<bool> FindTraceOfSnapshotAsync()
    {
        var ends = await topics.Client.Admin.ListOffsetsAsync(topics.State, OffsetSpec.Latest).ConfigureAwait(false);
        var unread = ends.Where(end => end.Value.Offset > 0)
            .Select(end => new TopicPartition(topics.State, end.Key))
            .ToList();
        var consumer = topics.Client.CreateConsumer<string, byte[]>();
        await using var disposal = ((IAsyncDisposable)consumer).ConfigureAwait(false);
        consumer.Assign(unread);
        while (unread.Count > 0)
        {
            var records = await consumer.PollAsync(CancellationToken.None).ConfigureAwait(false);
            if (records.Any(record => record.Key?.StartsWith(Deletions.KeyPrefix, StringComparison.Ordinal) == false))
            {
                return true;
            }

            unread.RemoveAll(partition => consumer.Position(partition) >= ends[partition.Partition].Offset);
        }

        return false;
    }
}
