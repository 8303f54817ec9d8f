using System.Diagnostics;
using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;
using Milena.Platform;

namespace Milena.Operations.Records;

/// <summary>Reads offset ranges of partitions. Repeated calls reuse the same connections.</summary>
/// <param name="readCommitted">Whether records of aborted transactions are left out.</param>
/// <param name="reportsDeleted">
/// Whether to return a placeholder record for each range that is deleted before it is read, instead of skipping it.
/// </param>
public sealed class WindowReader(
    MilenaClient client, string topic, int partitions, bool readCommitted = false, bool reportsDeleted = false)
    : IAsyncDisposable
{
    private const int MaxResponseBytes = 16 << 20;

    /// <summary>
    /// How long to wait for records before checking the positions: the end of a range may no longer hold any record.
    /// </summary>
    private static readonly TimeSpan PositionCheckInterval = TimeSpan.FromMilliseconds(20);

    private readonly Consumer<byte[], byte[]> _consumer = client.CreateConsumer<byte[], byte[]>(
        options: new ConsumerOptions
        {
            MaxBytes = MaxResponseBytes,
            MaxPartitionBytes = Math.Clamp(MaxResponseBytes / Math.Max(1, partitions), 32 << 10, 1 << 20),
            MaxWaitingBytes = MaxResponseBytes,
            MaxWait = TimeSpan.FromMilliseconds(100),
            ReadCommitted = readCommitted,
            OffsetReset = reportsDeleted ? OffsetReset.None : OffsetReset.Earliest,
        });

    /// <summary>The exclusive end offset of each range that is still being read.</summary>
    private readonly Dictionary<int, long> _openRanges = [];

    /// <summary>
    /// How long a read may make no progress before it throws a <see cref="ClientException"/>. If null, it retries for
    /// as long as a partition cannot be read.
    /// </summary>
    internal TimeSpan? StallTimeout { get; init; }

    /// <summary>Reads the ranges and passes on each record, to be counted or searched.</summary>
    /// <param name="windows">The first offset and the exclusive end offset of each partition.</param>
    /// <param name="take">
    /// Gets the records of each partition in their order. Returns false when no more of this partition are wanted.
    /// </param>
    /// <param name="done">Called for each partition that was read to its end, or as far as it was wanted.</param>
    public async Task ReadAsync(
        IReadOnlyDictionary<int, (long From, long To)> windows,
        Func<RawRecord, ValueTask<bool>> take,
        Action<int> done,
        CancellationToken cancellation)
    {
        await foreach (var record in StreamAsync(windows, done, cancellation).ConfigureAwait(ServiceThreads.IsCurrent))
        {
            if (!await take(record).ConfigureAwait(ServiceThreads.IsCurrent))
            {
                CloseRange(record.Record.Partition, done);
            }
        }
    }

    /// <inheritdoc cref="ReadAsync"/>
    public async IAsyncEnumerable<RawRecord> StreamAsync(
        IReadOnlyDictionary<int, (long From, long To)> windows,
        Action<int> done,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        _openRanges.Clear();
        foreach (var (partition, (from, to)) in windows)
        {
            if (from < to)
            {
                _openRanges[partition] = to;
            }
            else
            {
                done(partition);
            }
        }

        _consumer.Assign(
            _openRanges.ToDictionary(pair => new TopicPartition(topic, pair.Key), pair => windows[pair.Key].From));
        while (_openRanges.Count > 0)
        {
            foreach (var record in await ReadNextBatchAsync(cancellation).ConfigureAwait(ServiceThreads.IsCurrent))
            {
                var partition = record.Record.Partition;
                var offset = record.Record.Offset;
                if (!_openRanges.TryGetValue(partition, out var to))
                {
                    continue;
                }

                if (offset < to)
                {
                    yield return record;
                }

                if (offset >= to - 1)
                {
                    CloseRange(partition, done);
                }
            }

            foreach (var partition in _openRanges.Where(pair => HasPassed(pair.Key, pair.Value))
                .Select(pair => pair.Key)
                .ToList())
            {
                CloseRange(partition, done);
            }
        }
    }

    public ValueTask DisposeAsync() => _consumer.DisposeAsync();

    private void CloseRange(int partition, Action<int> done)
    {
        if (_openRanges.Remove(partition))
        {
            _consumer.Unassign(new TopicPartition(topic, partition));
            done(partition);
        }
    }

    private bool HasPassed(int partition, long to) => _consumer.Position(new TopicPartition(topic, partition)) >= to;

    private bool HasPassedAll() => _openRanges.All(pair => HasPassed(pair.Key, pair.Value));

    private long SumPositions() =>
        _openRanges.Keys.Sum(partition => _consumer.Position(new TopicPartition(topic, partition)) ?? 0);

    private ClientException CreateStallError()
    {
        var unread = _openRanges.Where(pair => !HasPassed(pair.Key, pair.Value)).Select(pair => $"{topic}-{pair.Key}");
        return new ClientException(
            ErrorCode.RequestTimedOut,
            $"The brokers do not serve the remaining records of {string.Join(", ", unread)}. Run milena doctor.");
    }

    /// <returns>Empty when the ranges hold no more records.</returns>
    private async ValueTask<IReadOnlyList<RawRecord>> ReadNextBatchAsync(CancellationToken cancellation)
    {
        using var fetchCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var next = _consumer.NextBatchAsync(fetchCancellation.Token).AsTask();
        var positions = SumPositions();
        var stalled = Stopwatch.StartNew();
        while (!next.IsCompleted)
        {
            var completed = await Task.WhenAny(next, Task.Delay(PositionCheckInterval, fetchCancellation.Token))
                .ConfigureAwait(ServiceThreads.IsCurrent);
            if (completed == next)
            {
                break;
            }

            // Positions also advance without records, past aborted ones.
            if (SumPositions() != positions)
            {
                positions = SumPositions();
                stalled.Restart();
            }

            if (stalled.Elapsed > StallTimeout || HasPassedAll())
            {
                await fetchCancellation.CancelAsync().ConfigureAwait(ServiceThreads.IsCurrent);
            }
        }

        try
        {
            return [.. (await next.ConfigureAwait(ServiceThreads.IsCurrent)).Select(record => new RawRecord(record))];
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            if (stalled.Elapsed > StallTimeout && !HasPassedAll())
            {
                throw CreateStallError();
            }

            return [];
        }
        catch (OffsetLostException e)
        {
            return await ResumeAfterLostOffsetAsync(e, cancellation).ConfigureAwait(ServiceThreads.IsCurrent);
        }
        catch (UnreadableRecordException e)
        {
            // Skip the damaged batch, which would otherwise be fetched forever. Return a placeholder record for it,
            // which callers must report.
            _consumer.Seek(e.Partition, e.NextOffset);
            return
            [
                new RawRecord(
                    new ConsumedRecord<byte[], byte[]>(
                        topic, e.Partition.Partition, e.Offset, e.Timestamp ?? default, e.Key, e.Value, e.Headers),
                    e.Message)
            ];
        }
    }

    /// <summary>
    /// Resumes at the truncation point if the log was truncated, or else at the new log start offset.
    /// </summary>
    private async Task<IReadOnlyList<RawRecord>> ResumeAfterLostOffsetAsync(
        OffsetLostException lost, CancellationToken cancellation)
    {
        long next;
        if (lost.EndOffset is { } end)
        {
            // Seeking discards prefetched records, so do not seek beyond the current position.
            next = Math.Min(end, _consumer.Position(lost.Partition) ?? end);
        }
        else
        {
            next = await FindLogStartOffsetAsync(lost.Partition, cancellation).ConfigureAwait(ServiceThreads.IsCurrent);
        }

        _consumer.Seek(lost.Partition, next);
        if (lost.Offset is not { } from
            || from >= next
            || !_openRanges.TryGetValue(lost.Partition.Partition, out var to))
        {
            return [];
        }

        var record = new ConsumedRecord<byte[], byte[]>(topic, lost.Partition.Partition, from, default, null, null, []);
        var reason = $"{lost.Partition}: offsets {from} to {Math.Min(next, to) - 1} were deleted, by retention or on request, before they were read.";
        return [new RawRecord(record, reason) { DeletedOffsets = Math.Max(1, Math.Min(next, to) - from) }];
    }

    private async Task<long> FindLogStartOffsetAsync(TopicPartition partition, CancellationToken cancellation)
    {
        var wanted = new Dictionary<TopicPartition, OffsetSpec> { [partition] = OffsetSpec.Earliest };
        var starts = await client.Admin.ListOffsetsAsync(wanted, cancellation: cancellation).ConfigureAwait(false);
        return starts[partition].Offset ?? 0;
    }
}
