using System.Runtime.CompilerServices;
using Milena.Client;

namespace Milena.Akka.Persistence.Storage;

/// <summary>Reads the events of one persistence id that are not deleted.</summary>
internal sealed class EventReader(Topics topics, Deletions deletions)
{
    /// <param name="refreshInterval">How often to ask for new events; null to end after those that exist.</param>
    /// <param name="deletedTo">The deletion mark that applies; null for the current one.</param>
    /// <exception cref="InvalidDataException">Wanted events were removed from the topic.</exception>
    public async IAsyncEnumerable<StoredEvent> ReadAsync(
        string persistenceId, long fromSequenceNr, long toSequenceNr, TimeSpan? refreshInterval, long? deletedTo,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await topics.OpenAsync(persistenceId, cancellation).ConfigureAwait(false);
        var deletionMark = deletedTo ?? await deletions.ReadAsync(persistenceId, cancellation).ConfigureAwait(false);
        var from = Math.Max(fromSequenceNr, deletionMark + 1);
        if (from > toSequenceNr)
        {
            yield break;
        }

        var version = await FindStartVersionAsync(persistenceId, from, cancellation).ConfigureAwait(false);
        var hasReadEvent = false;
        while (true)
        {
            var records = topics.Keys.ReadAsync<string, byte[]>(
                topics.Events, persistenceId, version, cancellation: cancellation);
            await foreach (var record in records.ConfigureAwait(false))
            {
                var stored = new StoredEvent(record);
                var sequenceNr = stored.SequenceNr;
                if (!hasReadEvent && sequenceNr > from && !stored.IsFirst)
                {
                    await RequireEarlierEventAsync(stored, cancellation).ConfigureAwait(false);
                }

                hasReadEvent = true;
                if (sequenceNr >= from && sequenceNr <= toSequenceNr)
                {
                    yield return stored;
                }

                if (sequenceNr >= toSequenceNr)
                {
                    yield break;
                }

                version = stored.Version + 1;
            }

            if (refreshInterval is not { } pause)
            {
                yield break;
            }

            await Task.Delay(pause, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Throws unless an earlier event of the same persistence id is still stored. Records are only removed from the
    /// start of a partition, so if an earlier event exists, the missing sequence numbers belong to rejected events.
    /// </summary>
    private async Task RequireEarlierEventAsync(StoredEvent stored, CancellationToken cancellation)
    {
        var oldest = await topics.Keys
            .ReadPageAsync<string, byte[]>(
                topics.Events, stored.PersistenceId, maxRecords: 1, cancellation: cancellation)
            .ConfigureAwait(false);
        if (!oldest.Records.Any(record => record.Offset < stored.Version))
        {
            throw new InvalidDataException(
                $"The events of '{stored.PersistenceId}' before event {stored.SequenceNr} were removed from the topic '{topics.Events}'.");
        }
    }

    /// <summary>
    /// A binary search over versions, in which each step reads one event. Sequence numbers rise with versions.
    /// </summary>
    /// <returns>The version from which a read gives the events from <paramref name="sequenceNr"/> on.</returns>
    private async Task<long> FindStartVersionAsync(
        string persistenceId, long sequenceNr, CancellationToken cancellation)
    {
        if (sequenceNr <= 1)
        {
            return 0;
        }

        // Invariant: events with a version below `low` precede the target event; those at or above `high` do not.
        var low = 0L;
        var high = (await ReadPageAsync(0, maxRecords: 0).ConfigureAwait(false)).Version + 1;
        while (low < high)
        {
            var middle = low + ((high - low) / 2);
            var page = await ReadPageAsync(middle, maxRecords: 1).ConfigureAwait(false);
            if (page.Records is not [var record])
            {
                high = middle;
                continue;
            }

            var stored = new StoredEvent(record);
            if (stored.SequenceNr > sequenceNr)
            {
                high = middle;
            }
            else if (stored.SequenceNr < sequenceNr - 1)
            {
                low = stored.Version + 1;
            }
            else
            {
                return stored.SequenceNr == sequenceNr ? stored.Version : stored.Version + 1;
            }
        }

        return low;

        Task<KeyPage<string, byte[]>> ReadPageAsync(long version, int maxRecords) =>
            topics.Keys.ReadPageAsync<string, byte[]>(
                topics.Events, persistenceId, version, maxRecords, cancellation: cancellation);
    }
}
