using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Akka.Persistence.Query;
using Milena.Akka.Persistence.Migrations;
using Milena.Akka.Persistence.Storage;
using Milena.Client;
using Milena.Model;

namespace Milena.Akka.Persistence.Query;

/// <summary>
/// Reads the events of all persistence ids from an offset on, with a consumer of its own and no group.
/// </summary>
internal static class TopicScan
{
    private static readonly ConsumerOptions ScanOptions = new()
    {
        ReadCommitted = true,
        OffsetReset = OffsetReset.None,
        MaxWaitingBytes = 8 << 20,
    };

    /// <param name="isLive">False to end after the events that exist.</param>
    public static async IAsyncEnumerable<ScannedEvent> ReadAsync(
        Store store,
        Offset? offset,
        bool isLive,
        Func<StoredEvent, bool> matches,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var session = await store.OpenForQueryAsync(cancellation).ConfigureAwait(false);
        var topics = session.Topics;
        var count = await topics.OpenAsync(cancellation).ConfigureAwait(false);
        TopicPartition[] partitions =
            [.. Enumerable.Range(0, count).Select(index => new TopicPartition(topics.Events, index))];
        var consumer = topics.Client.CreateConsumer<string, byte[]>(group: null, ScanOptions);
        await using var disposal = ((IAsyncDisposable)consumer).ConfigureAwait(false);
        var start = await ResolveStartAsync(consumer, partitions, offset, cancellation).ConfigureAwait(false);
        var history = await ReadHistoryAsync().ConfigureAwait(false);
        var log = offset is JournalOffset
            ? start.Log ?? JournalOffsetMigration.AssumeLog(start, topics.Events, history, store.Options.Warnings)
            : history.Version;
        var position = new ScanPosition(topics.Events, start, log);
        position.CheckLog(history);
        var endOffsets = await consumer.EndOffsetsAsync(partitions, cancellation).ConfigureAwait(false);
        if (partitions.Any(partition => start.GetEmittedEndOffset(partition.Partition) > endOffsets[partition]))
        {
            throw new ArgumentException(
                $"The offset {offset} is beyond the end of the topic '{topics.Events}'.", nameof(offset));
        }

        var unread = partitions.Where(partition => isLive || start.Next[partition.Partition] < endOffsets[partition])
            .ToHashSet();
        consumer.Assign(unread.ToDictionary(partition => partition, partition => start.Next[partition.Partition]));
        while (unread.Count > 0)
        {
            foreach (var record in await consumer.PollAsync(cancellation).ConfigureAwait(false))
            {
                if (!isLive && record.Offset >= endOffsets[record.TopicPartition])
                {
                    continue;
                }

                if (position.MayFollowFork(record))
                {
                    position.CheckLog(await ReadHistoryAsync().ConfigureAwait(false));
                }

                var stored = new StoredEvent(record);
                position.AdvanceTo(record);
                var at = matches(stored) ? position.ToOffset() : null;
                position.AdvancePast(record);
                if (at is not null)
                {
                    yield return new ScannedEvent(stored, record.Partition, at, position.ToOffset());
                }
            }

            if (!isLive)
            {
                var finished = unread.Where(partition => consumer.Position(partition) >= endOffsets[partition])
                    .ToList();
                consumer.Unassign(finished);
                unread.ExceptWith(finished);
            }
        }

        Task<LogHistory> ReadHistoryAsync() => topics.Keys.ReadHistoryAsync(topics.Events, cancellation);
    }

    private static async Task<JournalOffset> ResolveStartAsync(
        Consumer<string, byte[]> consumer, TopicPartition[] partitions, Offset? offset, CancellationToken cancellation)
    {
        switch (offset)
        {
            case null or NoOffset or Sequence { Value: 0 }:
                var starts = await consumer.BeginningOffsetsAsync(partitions, cancellation).ConfigureAwait(false);
                return new JournalOffset(
                    [.. partitions.Select(partition => starts[partition])],
                    log: null,
                    ImmutableSortedDictionary<int, int>.Empty);
            case JournalOffset stored when stored.Next.Length == partitions.Length:
                return stored;
            case JournalOffset:
                throw new ArgumentException(
                    $"The offset {offset} does not fit the topic '{partitions[0].Topic}', which has {partitions.Length} partitions.",
                    nameof(offset));
            default:
                throw new ArgumentException(
                    $"A query starts at NoOffset or at a {nameof(JournalOffset)}, and not at a {offset.GetType().Name}.",
                    nameof(offset));
        }
    }
}
