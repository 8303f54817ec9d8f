using System.Text.Json;
using Akka.Persistence;
using Milena.Akka.Persistence.Migrations;
using Milena.Client;
using Milena.Model;

namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// Stores snapshots in the compacted state topic. The bytes of a snapshot are split into parts with the keys
/// <c>part/GUID/N</c>. The list of a persistence id's snapshots has the key <c>snapshots/ID</c>.
/// </summary>
/// <remarks>
/// A snapshot exists only while it is in the list. Its parts are written before it is added to the list, are deleted
/// after it is removed, and are never overwritten. A crash or a second incarnation therefore cannot damage a snapshot.
/// A crash between changing the parts and changing the list only leaves unused parts behind.
/// </remarks>
internal sealed class Snapshots(Topics topics, Payloads payloads, Deletions deletions, PersistenceOptions options)
{
    /// <summary>The maximum size of a part: half of the default request size limit.</summary>
    private const int PartBytes = 512 << 10;

    private static readonly KeyRecord<byte[]>[] PartTombstone = [new(null, [Headers.Of(RetiredKeys.Header, "true")])];

    private readonly KeyQueue _queue = new();
    private readonly SnapshotCheck _check = new(topics);
    private readonly DeletionMarkMigration _markMigration = new(topics, options);

    private KeyClient Keys => topics.Keys;

    public Task SaveAsync(Incarnation actor, SnapshotMetadata metadata, object snapshot, CancellationToken cancellation)
    {
        Guid? eventLog = actor.StoredTo > 0 ? topics.EventLog.LogId : null;
        return _queue.RunAsync(
            metadata.PersistenceId, () => WriteSnapshotAsync(metadata, eventLog, snapshot, cancellation));
    }

    /// <summary>Advances the deletion mark after the pending saves, because it notes whether one covers it.</summary>
    public Task HideEventsAsync(string persistenceId, long toSequenceNr, CancellationToken cancellation) =>
        _queue.RunAsync(persistenceId, async () =>
        {
            var (entries, _) = await ReadListAsync(persistenceId, cancellation).ConfigureAwait(false);
            await deletions.AdvanceAsync(persistenceId, toSequenceNr, entries, cancellation).ConfigureAwait(false);
        });

    public Task DeleteAsync(string persistenceId, Func<Entry, bool> matches, CancellationToken cancellation) =>
        _queue.RunAsync(persistenceId, () => DeleteMatchingAsync(persistenceId, matches, cancellation));

    /// <returns>The matching snapshot with the highest sequence number; null if there is none.</returns>
    public Task<SelectedSnapshot?> LoadAsync(
        Incarnation actor, Func<Entry, bool> matches, CancellationToken cancellation) =>
        _queue.RunAsync(actor.PersistenceId, () => ReadLatestMatchingAsync(actor, matches, cancellation));

    /// <returns>0 if there is no snapshot.</returns>
    public async Task<long> ReadHighestSequenceNrAsync(string persistenceId, CancellationToken cancellation)
    {
        var (entries, _) = await ReadListAsync(persistenceId, cancellation).ConfigureAwait(false);
        return entries.LastOrDefault()?.SequenceNr ?? 0;
    }

    private async Task WriteSnapshotAsync(
        SnapshotMetadata metadata, Guid? eventLog, object snapshot, CancellationToken cancellation)
    {
        await topics.OpenAsync(metadata.PersistenceId, cancellation).ConfigureAwait(false);
        await payloads.PrepareAsync(snapshot, topics.State, cancellation).ConfigureAwait(false);
        var record = payloads.Write(snapshot, topics.State);
        List<Entry> attempts = [];
        var isListed = false;
        while (!isListed)
        {
            // Each attempt writes new parts. A version conflict can be the response to a retried append whose first
            // try succeeded. The old parts were then listed, and another actor system may have deleted them since.
            var entry = await WritePartsAsync(metadata, eventLog, record, cancellation).ConfigureAwait(false);
            attempts.Add(entry);
            isListed = await TryUpdateListAsync(
                metadata.PersistenceId, entries => InsertEntry(entries, entry), cancellation).ConfigureAwait(false);
        }

        await DeletePartsAsync(attempts.SkipLast(1), cancellation).ConfigureAwait(false);
    }

    private async Task DeleteMatchingAsync(
        string persistenceId, Func<Entry, bool> matches, CancellationToken cancellation)
    {
        while (!await TryUpdateListAsync(persistenceId, RemoveMatching, cancellation).ConfigureAwait(false))
        {
            // The next attempt reads the changed list.
        }

        Entry[] RemoveMatching(Entry[] entries) => [.. entries.Where(entry => !matches(entry))];
    }

    private async Task<SelectedSnapshot?> ReadLatestMatchingAsync(
        Incarnation actor, Func<Entry, bool> matches, CancellationToken cancellation)
    {
        var persistenceId = actor.PersistenceId;
        await topics.OpenAsync(persistenceId, cancellation).ConfigureAwait(false);
        Entry? incomplete = null;
        while (true)
        {
            // Read the deletion mark first: a later mark may rely on a snapshot that this load does not see.
            var storedMark = await deletions.ReadStoredAsync(persistenceId, cancellation).ConfigureAwait(false);
            var (entries, listVersion) = await ReadListAsync(persistenceId, cancellation).ConfigureAwait(false);
            var mark = DeletionMark.From(storedMark, entries);
            var lost = await FindLostAsync(persistenceId, entries, incomplete, cancellation).ConfigureAwait(false);
            var isMarkUncovered = topics.HasForked && mark.LacksSnapshot(entries);
            if (lost is not null || isMarkUncovered)
            {
                await RepairAsync(persistenceId, mark, entries, lost, cancellation).ConfigureAwait(false);
                continue;
            }

            if (entries.Length == 0)
            {
                var hasDeletedSnapshots = listVersion != KeyVersion.None;
                await _markMigration.CheckInferenceAsync(persistenceId, storedMark, hasDeletedSnapshots, cancellation)
                    .ConfigureAwait(false);
            }

            actor.DeletedTo = mark.SequenceNr;
            actor.NewestSnapshotAtLoad = entries.LastOrDefault()?.SequenceNr ?? 0;
            if (entries.LastOrDefault(matches) is not { } entry)
            {
                return null;
            }

            if (entry == incomplete)
            {
                throw new InvalidDataException(
                    $"The topic '{topics.State}' lacks a part of snapshot {entry.SequenceNr} of '{persistenceId}'.");
            }

            if (await ReadPartsAsync(entry, cancellation).ConfigureAwait(false) is { } record)
            {
                var metadata =
                    new SnapshotMetadata(persistenceId, entry.SequenceNr, new DateTime(entry.Ticks, DateTimeKind.Utc));
                var snapshot = await payloads.ReadAsync(record, cancellation).ConfigureAwait(false);
                return new SelectedSnapshot(metadata, snapshot);
            }

            // A part is missing. Another actor system may have deleted the snapshot, so read the list again.
            incomplete = entry;
        }
    }

    /// <summary>Finds a snapshot that a fork has made unusable, and that the events can replace.</summary>
    /// <param name="incomplete">A snapshot that lacks a part; null if none is known.</param>
    private async Task<Entry?> FindLostAsync(
        string persistenceId, Entry[] entries, Entry? incomplete, CancellationToken cancellation)
    {
        if (entries is [.., var newest]
            && await _check.IsAheadOfEventsAsync(persistenceId, newest, cancellation).ConfigureAwait(false))
        {
            return newest;
        }

        if (incomplete is null || !topics.HasForked || !entries.Contains(incomplete))
        {
            return null;
        }

        var canRebuild = await _check.CanRebuildAsync(persistenceId, incomplete, cancellation).ConfigureAwait(false);
        return canRebuild ? incomplete : null;
    }

    /// <summary>
    /// Reveals the events of a lost snapshot, and then deletes it, before new events reuse its sequence number. The
    /// caller reads the outcome, because another actor system may have been first.
    /// </summary>
    /// <param name="lost">Null if the snapshot is not even listed.</param>
    private async Task RepairAsync(
        string persistenceId, DeletionMark mark, Entry[] entries, Entry? lost, CancellationToken cancellation)
    {
        var isRevealed = await deletions.TryRevealUncoveredAsync(persistenceId, mark, RemoveLost(entries), cancellation)
            .ConfigureAwait(false);
        if (isRevealed)
        {
            await TryUpdateListAsync(persistenceId, RemoveLost, cancellation).ConfigureAwait(false);
        }

        Entry[] RemoveLost(Entry[] listed) => [.. listed.Where(entry => entry != lost)];
    }

    private static string GetListKey(string persistenceId) => $"snapshots/{persistenceId}";

    private static string GetPartKey(Entry entry, int part) => $"part/{entry.Id:N}/{part}";

    private Entry[] InsertEntry(Entry[] entries, Entry saved)
    {
        // A late snapshot from an outdated incarnation must not evict a newer snapshot, because the events that the
        // newer snapshot covers may already be deleted.
        var newer = entries.Where(entry => entry.SequenceNr > saved.SequenceNr).ToList();
        var older = entries.Where(entry => entry.SequenceNr < saved.SequenceNr)
            .TakeLast(options.MaxSnapshots - 1 - newer.Count);
        return [.. older, saved, .. newer];
    }

    private async Task<Entry> WritePartsAsync(
        SnapshotMetadata metadata, Guid? eventLog, KeyRecord<byte[]> record, CancellationToken cancellation)
    {
        var parts = record.Value!.Chunk(PartBytes).DefaultIfEmpty([]).ToList();
        var entry = new Entry(metadata.SequenceNr, metadata.Timestamp.Ticks, Guid.NewGuid(), parts.Count, eventLog);
        foreach (var (index, part) in parts.Index())
        {
            KeyRecord<byte[]>[] records = [record with { Value = part }];
            await Keys.AppendRecordsAsync(
                topics.State, GetPartKey(entry, index), KeyVersion.None, records, cancellation: cancellation)
                .ConfigureAwait(false);
        }

        return entry;
    }

    /// <returns>False if another actor system has changed the list meanwhile.</returns>
    private async Task<bool> TryUpdateListAsync(
        string persistenceId, Func<Entry[], Entry[]> update, CancellationToken cancellation)
    {
        var (before, version) = await ReadListAsync(persistenceId, cancellation).ConfigureAwait(false);
        var after = update(before);
        if (after.SequenceEqual(before))
        {
            return true;
        }

        var removesNewest = before is [.., var newest] && after.All(entry => entry.SequenceNr < newest.SequenceNr);
        if (removesNewest
            && !await deletions.TryDiscardUncoveredAsync(persistenceId, after, cancellation).ConfigureAwait(false))
        {
            return false;
        }

        try
        {
            var list = JsonSerializer.SerializeToUtf8Bytes(after, JsonSerializerOptions.Web);
            await Keys.AppendAsync(topics.State, GetListKey(persistenceId), version, list, cancellation)
                .ConfigureAwait(false);
        }
        catch (VersionConflictException)
        {
            return false;
        }

        await DeletePartsAsync(before.Except(after), cancellation).ConfigureAwait(false);
        return true;
    }

    private Task<long[]> DeletePartsAsync(IEnumerable<Entry> entries, CancellationToken cancellation) =>
        Task.WhenAll(entries
            .SelectMany(entry => Enumerable.Range(0, entry.Parts).Select(part => GetPartKey(entry, part)))
            .Select(key => Keys.AppendRecordsAsync(
                topics.State, key, KeyVersion.Any, PartTombstone, cancellation: cancellation)));

    /// <returns>The entries in the order of their sequence numbers.</returns>
    private async Task<(Entry[] Entries, long Version)> ReadListAsync(
        string persistenceId, CancellationToken cancellation)
    {
        await topics.OpenAsync(persistenceId, cancellation).ConfigureAwait(false);
        var page = await Keys.ReadLatestAsync<string, byte[]>(
            topics.State, GetListKey(persistenceId), cancellation: cancellation).ConfigureAwait(false);
        var version = page.Records.Count == 0 ? KeyVersion.None : page.Version;
        if (page.Records is not [{ Value: { } list }])
        {
            return ([], version);
        }

        var entries = JsonSerializer.Deserialize<Entry[]>(list, JsonSerializerOptions.Web);
        return (entries ?? [], version);
    }

    /// <returns>The last part's record with the bytes of all parts; null if a part is deleted.</returns>
    private async Task<ConsumedRecord<string, byte[]>?> ReadPartsAsync(Entry entry, CancellationToken cancellation)
    {
        using var bytes = new MemoryStream();
        ConsumedRecord<string, byte[]>? last = null;
        for (var part = 0; part < entry.Parts; part++)
        {
            var page = await Keys.ReadLatestAsync<string, byte[]>(
                topics.State, GetPartKey(entry, part), cancellation: cancellation).ConfigureAwait(false);
            if (page.Records is not [{ Value: { } value } record])
            {
                return null;
            }

            bytes.Write(value);
            last = record;
        }

        return last is null ? null : last with { Value = bytes.ToArray() };
    }

    /// <summary>One snapshot in the list. It is stored as JSON, so its property names must not change.</summary>
    /// <param name="Ticks">Its timestamp, as <see cref="DateTime.Ticks"/> in UTC.</param>
    /// <param name="EventLog">The log id of its events; null if no event is known to be stored here.</param>
    public sealed record Entry(long SequenceNr, long Ticks, Guid Id, int Parts, Guid? EventLog = null);
}
