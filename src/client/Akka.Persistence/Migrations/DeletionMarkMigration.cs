using Milena.Akka.Persistence.Storage;
using Milena.Client;
using Milena.Model;

namespace Milena.Akka.Persistence.Migrations;

/// <summary>
/// Supplies <see cref="DeletionMark.DiscardedTo"/> for a mark without it, which release 0.4.0 or a user has written.
/// The actor's next deletion stores it.
/// </summary>
/// <remarks>A recovery does not write the converted mark, because it must also work on a mirrored topic.</remarks>
internal sealed class DeletionMarkMigration(Topics topics, PersistenceOptions options)
{
    private readonly Lock _lock = new();
    private Task<bool>? _search;

    /// <summary>An actor that has any snapshot uses them, so one has replaced its deleted events.</summary>
    public static long InferDiscardedTo(long sequenceNr, Snapshots.Entry[] snapshots) =>
        snapshots.Length > 0 ? 0 : sequenceNr;

    /// <summary>
    /// Checks the inference for an actor without snapshots. A fork may have lost one, and then both hiding and
    /// replaying the events can give a wrong state.
    /// </summary>
    /// <param name="hasDeletedSnapshots">Whether the actor has deleted all its snapshots itself.</param>
    /// <exception cref="InvalidDataException">The application saves snapshots, so this one may be lost.</exception>
    public async Task CheckInferenceAsync(
        string persistenceId, KeyPage<string, string> stored, bool hasDeletedSnapshots, CancellationToken cancellation)
    {
        var sequenceNr = DeletionMark.ReadSequenceNr(stored);
        if (sequenceNr <= 0 || options.TrustOldDeletions || !IsInDoubt(stored.Records[0]))
        {
            return;
        }

        // An id may come from user input, and the command is pasted into a shell.
        var key = Deletions.KeyPrefix + persistenceId.Replace("'", @"'\''", StringComparison.Ordinal);
        var replayCommand = $"milena key append {topics.State} '{key}' --expect {stored.Version} --value 0";

        // Release 0.4.0 gave a copy no log id. An upgrade must not stop actors that have run since such a fork.
        var isOldFork = topics.StateLog.LogId == topics.StateLog.TopicId;
        var keepsMark = isOldFork || hasDeletedSnapshots;
        if (keepsMark || !await UsesSnapshotsAsync().WaitAsync(cancellation).ConfigureAwait(false))
        {
            options.Warnings.WarnAboutActor(
                "'{0}' recovers without its events up to {1}, which release 0.4.0 deleted before a restore or forced "
                    + "cutover. If a lost snapshot had replaced them, run `{2}`, and restart the actor.",
                persistenceId,
                sequenceNr,
                replayCommand);
            return;
        }

        throw new InvalidDataException(
            $"Release 0.4.0 has deleted the events of '{persistenceId}' up to {sequenceNr}, and a restore or "
                + "forced cutover may have lost the snapshot that replaced them. To replay them, run "
                + $"`{replayCommand}`. If they were deleted without a snapshot, run it with the value "
                + $"{sequenceNr}, or set trust-old-deletions for all actors.");
    }

    private bool IsInDoubt(ConsumedRecord<string, string> mark) =>
        mark.Headers.GetNumber(Headers.DiscardedTo) is null
        && topics.StateLog.Forks.All.Any(fork => mark.Offset < fork.GetStartOffset(mark.Partition));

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
