using System.Collections.Concurrent;
using Akka.Persistence;
using Milena.Client;
using Milena.Model;

namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// Writes events with optimistic concurrency: an append succeeds only if the actor has seen the last stored event.
/// If two incarnations (instances) of a persistent actor run at once, only one of them can write.
/// </summary>
internal sealed class EventWriter(
    Topics topics, Payloads payloads, Deletions deletions, Snapshots snapshots, PersistenceOptions options)
{
    private const int MaxCachedHeads = 100_000;

    /// <summary>
    /// Atomic writes share an append up to this size, which is well below the limits of client and broker.
    /// </summary>
    private const int MaxBytesPerAppend = 256 << 10;

    private const int MaxRecordsPerAppend = 1000;

    private readonly KeyQueue _queue = new();

    /// <summary>
    /// Caches the last stored event of each persistence id, to avoid a read before each append. A stale entry is safe,
    /// because the broker rejects an append with an outdated version.
    /// </summary>
    private readonly ConcurrentDictionary<string, Head> _heads = new();

    private int _addedHeads;

    /// <param name="snapshotSequenceNr">The sequence number of the snapshot that the actor has loaded, or 0.</param>
    /// <param name="deletedTo">The deletion mark, if it has been read.</param>
    /// <returns>The highest sequence number that is stored or deleted.</returns>
    public Task<long> RecoverAsync(
        Incarnation actor, long snapshotSequenceNr, long? deletedTo, CancellationToken cancellation) => _queue.RunAsync(
        actor.PersistenceId,
        async () =>
        {
            await topics.OpenAsync(actor.PersistenceId, cancellation).ConfigureAwait(false);
            // The deletion mark remains when events are removed from the topic. New events must be numbered above
            // the mark, or they would count as deleted. Read the mark before the last event, so that the mark cannot
            // include an event that the actor has not seen.
            var deleted = deletedTo
                ?? await deletions.ReadAsync(actor.PersistenceId, cancellation).ConfigureAwait(false);
            var head = await ReadHeadAsync(actor.PersistenceId, cancellation).ConfigureAwait(false);
            if (head.MayBeRemoved && !options.AcceptRemovedEvents)
            {
                options.Warnings.ReportMissingEvents(topics.Events, actor.PersistenceId);
            }

            var highest = Math.Max(head.SequenceNr, deleted);
            actor.StoredTo = head.SequenceNr;
            actor.RecoveredTo = Math.Max(highest, snapshotSequenceNr);
            actor.NextSequenceNr = actor.RecoveredTo + 1;
            return highest;
        });

    public Task DeleteAsync(Incarnation actor, long toSequenceNr, CancellationToken cancellation) =>
        _queue.RunAsync(actor.PersistenceId, async () =>
        {
            // A mark beyond the actor's last event would hide events that are written later, or that another
            // incarnation has written.
            var head = await ReadHeadAsync(actor.PersistenceId, cancellation).ConfigureAwait(false);
            var last = Math.Min(head.SequenceNr, actor.StoredTo ?? long.MaxValue);
            await snapshots.HideEventsAsync(actor.PersistenceId, Math.Min(toSequenceNr, last), cancellation)
                .ConfigureAwait(false);
        });

    /// <param name="writes">The writes of one incarnation, in the order of their sequence numbers.</param>
    /// <returns>For each write, why it was rejected; null if it is stored.</returns>
    /// <exception cref="FencedException">Another incarnation has written.</exception>
    public Task<Exception?[]> WriteAsync(
        Incarnation actor, IReadOnlyList<AtomicWrite> writes, CancellationToken cancellation) =>
        _queue.RunAsync(actor.PersistenceId, () => SerializeAndAppendAsync(actor, writes, cancellation));

    private static IEnumerable<IPersistentRepresentation> GetEvents(AtomicWrite write) =>
        (IEnumerable<IPersistentRepresentation>)write.Payload;

    private static long EstimateRecordSize(KeyRecord<byte[]> record, string persistenceId) =>
        persistenceId.Length + record.Value!.LongLength
        + record.Headers!.Sum(header => header.Key.Length + (header.Value?.Length ?? 0));

    private async Task<Exception?[]> SerializeAndAppendAsync(
        Incarnation actor, IReadOnlyList<AtomicWrite> writes, CancellationToken cancellation)
    {
        var persistenceId = actor.PersistenceId;
        if (writes[0].LowestSequenceNr > actor.NextSequenceNr)
        {
            // Only rejected events may leave a gap in the sequence numbers. This gap means that the previous write
            // has failed and the actor has not been notified yet.
            throw new InvalidOperationException(
                $"Event {writes[0].LowestSequenceNr} of '{persistenceId}' is not stored, because event {actor.NextSequenceNr} has failed.");
        }

        // Sequence numbers must rise, also if the actor has missed a write from before its restart.
        var predecessor = Math.Min(actor.StoredTo ?? long.MaxValue, writes[0].LowestSequenceNr - 1);
        var rejections = new Exception?[writes.Count];
        var append = new Append(predecessor);
        foreach (var (index, write) in writes.Index())
        {
            List<KeyRecord<byte[]>> records = [];
            rejections[index] = await SerializeAsync(write, records, cancellation).ConfigureAwait(false);
            if (rejections[index] is not null)
            {
                continue;
            }

            var bytes = records.Sum(record => EstimateRecordSize(record, persistenceId));
            if (append.Bytes + bytes > MaxBytesPerAppend || append.Records.Count + records.Count > MaxRecordsPerAppend)
            {
                await AppendAsync(persistenceId, append, cancellation).ConfigureAwait(false);
                append = new Append(append.LastSequenceNr);
            }

            append.Add(write, records, bytes);
        }

        await AppendAsync(persistenceId, append, cancellation).ConfigureAwait(false);
        actor.StoredTo = append.LastSequenceNr;
        actor.NextSequenceNr = writes[^1].HighestSequenceNr + 1;
        return rejections;
    }

    /// <returns>Why the write is rejected; null if <paramref name="records"/> has got all its events.</returns>
    private async ValueTask<Exception?> SerializeAsync(
        AtomicWrite write, List<KeyRecord<byte[]>> records, CancellationToken cancellation)
    {
        foreach (var persistent in GetEvents(write))
        {
            // Prepare outside the try block: an error here is not caused by the event, so it must fail the write.
            // If it were reported as a rejection, the actor would continue without the event.
            await payloads.PrepareAsync(StoredEvent.GetPayload(persistent), topics.Events, cancellation)
                .ConfigureAwait(false);
            try
            {
                records.Add(StoredEvent.Serialize(persistent, topics.Events, payloads));
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                return e;
            }
        }

        return null;
    }

    private async Task AppendAsync(string persistenceId, Append append, CancellationToken cancellation)
    {
        if (append.Records is not [var first, ..] records)
        {
            return;
        }

        if (!_heads.TryGetValue(persistenceId, out var head) || head.SequenceNr != append.Predecessor)
        {
            head = await ReadHeadAsync(persistenceId, cancellation).ConfigureAwait(false);
        }

        if (head.SequenceNr != append.Predecessor)
        {
            throw new FencedException(persistenceId, append.FirstSequenceNr);
        }

        if (head.Version == KeyVersion.None)
        {
            records[0] = first with { Headers = [.. first.Headers!, Headers.Of(Headers.First, "true")] };
        }

        try
        {
            var version = await topics.Keys.AppendRecordsAsync(
                topics.Events, persistenceId, head.Version, records, cancellation: cancellation)
                .ConfigureAwait(false);
            CacheHead(persistenceId, new Head(append.LastSequenceNr, version));
        }
        catch (VersionConflictException e)
        {
            throw new FencedException(persistenceId, append.FirstSequenceNr, e);
        }
    }

    private async Task<Head> ReadHeadAsync(string persistenceId, CancellationToken cancellation)
    {
        await topics.OpenAsync(persistenceId, cancellation).ConfigureAwait(false);
        var page = await topics.Keys.ReadLatestAsync<string, byte[]>(
            topics.Events, persistenceId, cancellation: cancellation)
            .ConfigureAwait(false);
        var head = page.Records switch
        {
            [var last] => new Head(new StoredEvent(last).SequenceNr, page.Version),
            _ => new Head(0, KeyVersion.None, MayBeRemoved: page.Version != KeyVersion.None),
        };
        CacheHead(persistenceId, head);
        return head;
    }

    private void CacheHead(string persistenceId, Head head)
    {
        if (!_heads.ContainsKey(persistenceId))
        {
            var addedHeads = Interlocked.Increment(ref _addedHeads);
            if (addedHeads % MaxCachedHeads == 0)
            {
                _heads.Clear();
            }
        }

        _heads[persistenceId] = head;
    }

    /// <summary>The last stored event of a persistence id.</summary>
    /// <param name="MayBeRemoved">Whether there is no event, and the partition has removed records.</param>
    private sealed record Head(long SequenceNr, long Version, bool MayBeRemoved = false);

    /// <summary>Whole atomic writes that are appended together.</summary>
    /// <param name="predecessor">The sequence number that the last stored event must have.</param>
    private sealed class Append(long predecessor)
    {
        public long Predecessor { get; } = predecessor;

        public List<KeyRecord<byte[]>> Records { get; } = [];

        public long Bytes { get; private set; }

        public long FirstSequenceNr { get; private set; }

        public long LastSequenceNr { get; private set; } = predecessor;

        public void Add(AtomicWrite write, List<KeyRecord<byte[]>> records, long bytes)
        {
            if (Records.Count == 0)
            {
                FirstSequenceNr = write.LowestSequenceNr;
            }

            LastSequenceNr = write.HighestSequenceNr;
            Records.AddRange(records);
            Bytes += bytes;
        }
    }
}
