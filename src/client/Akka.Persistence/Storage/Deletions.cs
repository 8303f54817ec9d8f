using System.Globalization;
using Milena.Akka.Persistence.Migrations;
using Milena.Client;
using Milena.Model;

namespace Milena.Akka.Persistence.Storage;

/// <summary>Up to which event an actor has called <c>DeleteMessages</c>.</summary>
/// <param name="DiscardedTo">
/// Up to here, the actor has deleted events without keeping a snapshot of them. The later ones are replayed again if
/// their snapshot is lost.
/// </param>
/// <param name="Version">The key version of the stored mark.</param>
internal sealed record DeletionMark(long SequenceNr, long DiscardedTo, long Version)
{
    /// <param name="stored">The latest record of the mark's key, if there is one.</param>
    /// <param name="snapshots">The actor's snapshots.</param>
    public static DeletionMark From(KeyPage<string, string> stored, Snapshots.Entry[] snapshots)
    {
        if (stored.Records is not [var record])
        {
            return new DeletionMark(0, DiscardedTo: 0, KeyVersion.None);
        }

        var sequenceNr = ReadSequenceNr(stored);
        var discardedTo = record.Headers.GetNumber(Headers.DiscardedTo)
            ?? DeletionMarkMigration.InferDiscardedTo(sequenceNr, snapshots);
        return new DeletionMark(sequenceNr, discardedTo, stored.Version);
    }

    public static long ReadSequenceNr(KeyPage<string, string> stored) =>
        stored.Records is [{ Value: { } text }] ? long.Parse(text, CultureInfo.InvariantCulture) : 0;

    public bool IsCoveredBy(IEnumerable<Snapshots.Entry> snapshots) =>
        snapshots.Any(snapshot => snapshot.SequenceNr >= SequenceNr);

    /// <summary>Whether the snapshot that replaced the deleted events is missing.</summary>
    public bool LacksSnapshot(Snapshots.Entry[] snapshots) => DiscardedTo < SequenceNr && !IsCoveredBy(snapshots);
}

/// <summary>
/// Stores the deletion mark of each persistence id: the sequence number up to which its events count as deleted.
/// The mark is stored as text in the state topic, under the key <c>deleted/ID</c>.
/// </summary>
internal sealed class Deletions(Topics topics)
{
    public const string KeyPrefix = "deleted/";

    public async Task<long> ReadAsync(string persistenceId, CancellationToken cancellation) =>
        DeletionMark.ReadSequenceNr(await ReadStoredAsync(persistenceId, cancellation).ConfigureAwait(false));

    /// <returns>The argument of <see cref="DeletionMark.From"/>.</returns>
    public Task<KeyPage<string, string>> ReadStoredAsync(string persistenceId, CancellationToken cancellation) =>
        topics.Keys.ReadLatestAsync<string, string>(
            topics.State, GetMarkKey(persistenceId), cancellation: cancellation);

    /// <summary>Moves the mark forward, never back.</summary>
    public async Task AdvanceAsync(
        string persistenceId, long sequenceNr, Snapshots.Entry[] snapshots, CancellationToken cancellation)
    {
        while (true)
        {
            var stored = await ReadStoredAsync(persistenceId, cancellation).ConfigureAwait(false);
            var mark = DeletionMark.From(stored, snapshots);
            if (mark.SequenceNr >= sequenceNr)
            {
                return;
            }

            var advanced = mark with { SequenceNr = sequenceNr };
            if (!advanced.IsCoveredBy(snapshots))
            {
                advanced = advanced with { DiscardedTo = sequenceNr };
            }

            if (await TryWriteAsync(persistenceId, advanced, cancellation).ConfigureAwait(false))
            {
                return;
            }
        }
    }

    /// <summary>Call it before snapshots are deleted on purpose, so that they do not count as lost.</summary>
    /// <returns>False if another actor system has changed the mark meanwhile.</returns>
    public async Task<bool> TryDiscardUncoveredAsync(
        string persistenceId, Snapshots.Entry[] remaining, CancellationToken cancellation)
    {
        var stored = await ReadStoredAsync(persistenceId, cancellation).ConfigureAwait(false);
        var mark = DeletionMark.From(stored, remaining);
        if (!mark.LacksSnapshot(remaining))
        {
            return true;
        }

        return await TryWriteAsync(persistenceId, mark with { DiscardedTo = mark.SequenceNr }, cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>Moves the mark back before the events whose snapshot is lost.</summary>
    /// <returns>False if another actor system has changed the mark meanwhile.</returns>
    public Task<bool> TryRevealUncoveredAsync(
        string persistenceId, DeletionMark mark, Snapshots.Entry[] remaining, CancellationToken cancellation)
    {
        var revealed = mark with { SequenceNr = mark.DiscardedTo };
        if (revealed == mark || mark.IsCoveredBy(remaining))
        {
            return Task.FromResult(true);
        }

        return TryWriteAsync(persistenceId, revealed, cancellation);
    }

    private static string GetMarkKey(string persistenceId) => KeyPrefix + persistenceId;

    private async Task<bool> TryWriteAsync(string persistenceId, DeletionMark mark, CancellationToken cancellation)
    {
        var text = mark.SequenceNr.ToString(CultureInfo.InvariantCulture);
        KeyRecord<string>[] records = [new(text, [Headers.Of(Headers.DiscardedTo, mark.DiscardedTo)])];
        try
        {
            await topics.Keys.AppendRecordsAsync(
                topics.State, GetMarkKey(persistenceId), mark.Version, records, cancellation: cancellation)
                .ConfigureAwait(false);
            return true;
        }
        catch (VersionConflictException)
        {
            return false;
        }
    }
}
