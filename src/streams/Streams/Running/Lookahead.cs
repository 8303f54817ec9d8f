using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Reads ahead of a task, to find the earliest timestamp among the task's unread records.</summary>
/// <remarks>
/// Upstream tasks report only their current time, which says nothing about the backlog. Without the lookahead, a task
/// that is far behind would keep all windows open until it has caught up.
/// </remarks>
internal sealed class Lookahead : IAsyncDisposable
{
    /// <summary>With a smaller lag, the task catches up soon enough without a lookahead.</summary>
    private const int MinLag = 20_000;

    /// <summary>If the lookahead has more records to read, the task pauses until it is done.</summary>
    private const int MaxRecordsWithoutPause = 200_000;

    /// <summary>
    /// Reading gives up after this many empty polls in a row, since an open transaction may block it.
    /// </summary>
    private const int MaxEmptyPolls = 20;

    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(100);

    private readonly BorrowedBytes _bytes = new();
    private readonly Consumer<ArraySegment<byte>, ArraySegment<byte>> _consumer;

    /// <summary>The timestamps read so far. The keys are weak, so an entry is collected after its task ends.</summary>
    private readonly ConditionalWeakTable<Watermark, EarliestTimes> _times = [];

    public Lookahead(MilenaClient client, ConsumerOptions reading) =>
        _consumer = client.CreateConsumer(group: null, reading, _bytes, _bytes);

    /// <summary>Reads up to the given end offsets, skipping the records that earlier calls have read.</summary>
    /// <returns>The earliest unprocessed timestamp for each watermark whose task lags far behind.</returns>
    public async Task<Dictionary<Watermark, long>> FindEarliestAsync(
        IEnumerable<(HeldWatermark Held, long EndOffset)> ranges, CancellationToken cancellation)
    {
        var lagging = ranges.Where(range => range.EndOffset - range.Held.DoneOffset >= MinLag)
            .Select(
                range => (range.Held, range.EndOffset,
                    Times: _times.GetValue(range.Held.Watermark, _ => new EarliestTimes())))
            .ToList();
        try
        {
            foreach (var (stalled, end, times) in lagging)
            {
                times.RemoveBelow(stalled.DoneOffset);
                stalled.Watermark.AwaitsLookahead = end - times.EndOffset > MaxRecordsWithoutPause;
            }

            foreach (var (stalled, end, times) in lagging.Where(range => range.Times.EndOffset < range.EndOffset))
            {
                await ReadTimestampsAsync(stalled.Watermark.Partition, times, end, cancellation);
            }
        }
        finally
        {
            lagging.ForEach(range => range.Held.Watermark.AwaitsLookahead = false);
        }

        return lagging.Where(range => range.Times.EndOffset >= range.EndOffset)
            .ToDictionary(range => range.Held.Watermark, range => range.Times.EarliestMs);
    }

    public ValueTask DisposeAsync() => _consumer.DisposeAsync();

    private async Task ReadTimestampsAsync(
        TopicPartition partition, EarliestTimes times, long endOffset, CancellationToken cancellation)
    {
        var startOffsets = await _consumer.BeginningOffsetsAsync([partition], cancellation);
        times.SkipTo(startOffsets[partition]);
        _consumer.Assign(new Dictionary<TopicPartition, long> { [partition] = times.EndOffset });
        var emptyPolls = 0;
        while (times.EndOffset < endOffset && emptyPolls < MaxEmptyPolls)
        {
            _bytes.Reuse();
            var records = await _consumer.NextBatchAsync(PollTimeout, cancellation);
            emptyPolls = records.Count == 0 ? emptyPolls + 1 : 0;
            foreach (var record in records)
            {
                times.Add(record.Offset, record.Timestamp.ToUnixTimeMilliseconds());
            }

            times.SkipTo(_consumer.Position(partition) ?? 0);
        }

        _consumer.Unassign(partition);
    }
}
