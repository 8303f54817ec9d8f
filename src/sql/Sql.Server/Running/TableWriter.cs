using Milena.Client;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>Writes rows to tables, and deletes their keys from the other partitions. Thread-safe.</summary>
/// <remarks>
/// A key that has to move is written in three steps: the row, the tombstones, and the row again. The first step keeps
/// the old row if the new one is rejected. The last step is for readers that go by arrival, as a push query does, and
/// for topics whose broker sets the timestamps.
/// </remarks>
internal sealed class TableWriter(MilenaClient client, MisplacedKeyFinder finder)
{
    /// <summary>Gives the repeated row a later timestamp than its tombstones, if the broker sets them.</summary>
    private static readonly TimeSpan ClockTick = TimeSpan.FromMilliseconds(2);

    private readonly Lock _lock = new();

    /// <summary>The next batch of each topic for which a batch is being written.</summary>
    private readonly Dictionary<string, List<PendingRow>> _nextBatches = [];

    /// <summary>Sends a row. The rows of a topic are written in the order of the calls.</summary>
    /// <returns>Completes when the row is written.</returns>
    public Task WriteAsync(InsertedRecord row, CancellationToken cancellation)
    {
        var pending = new PendingRow(row, cancellation);
        bool isFirst;
        lock (_lock)
        {
            isFirst = _nextBatches.TryAdd(row.Topic, []);
            _nextBatches[row.Topic].Add(pending);
        }

        if (isFirst)
        {
            // The loop passes every error to the rows.
            _ = WriteBatchesAsync(row.Topic);
        }

        return pending.Sent.Task.Unwrap().WaitAsync(cancellation);
    }

    private async Task WriteBatchesAsync(string topic)
    {
        while (TakeBatch(topic) is { } batch)
        {
            var writing = WriteBatchAsync(topic, batch);
            await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            batch.ForEach(pending => pending.Sent.TrySetResult(writing));
        }
    }

    /// <returns>Null if no row waits. The next row then starts a new loop.</returns>
    private List<PendingRow>? TakeBatch(string topic)
    {
        lock (_lock)
        {
            _nextBatches.Remove(topic, out var batch);
            if (batch!.Count == 0)
            {
                return null;
            }

            _nextBatches[topic] = [];
            return batch;
        }
    }

    /// <summary>Completes when the next batch may be sent. Unless a key moves, that needs no acknowledgement.</summary>
    private async Task WriteBatchAsync(string topic, List<PendingRow> batch)
    {
        var rows = await finder.FindTombstonesAsync(topic, batch.ConvertAll(pending => pending.Row));
        var writes = rows.Select((row, index) => SendRowAsync(row, batch[index].Cancellation)).ToArray();
        if (rows.Any(row => row.Tombstones.Count > 0))
        {
            await Task.WhenAll(writes).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var lastOfEachKey = Enumerable.Range(0, rows.Count)
                .Reverse()
                .Where(index => writes[index].IsCompletedSuccessfully)
                .DistinctBy(index => rows[index].Row.Key!, RecordKeyComparer.Instance)
                .ToList();
            foreach (var index in lastOfEachKey.Where(index => rows[index].Tombstones.Count > 0))
            {
                writes[index] = DeleteMisplacedKeyAsync(rows[index]);
            }

            await Task.WhenAll(writes).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        foreach (var (pending, write) in batch.Zip(writes))
        {
            pending.Sent.SetResult(write);
        }
    }

    private async Task DeleteMisplacedKeyAsync(RowWithTombstones row)
    {
        await Task.WhenAll(row.Tombstones.Select(target => SendTombstoneAsync(row, target)));
        await Task.Delay(ClockTick);
        await SendRowAsync(row, CancellationToken.None);
    }

    private async Task SendRowAsync(RowWithTombstones row, CancellationToken cancellation)
    {
        var (topic, key, value, _) = row.Row;
        var time = DateTimeOffset.FromUnixTimeMilliseconds(row.TimestampMs);
        await client.SendAsync(topic, key, value, timestamp: time, cancellation: cancellation);
    }

    private async Task SendTombstoneAsync(RowWithTombstones row, TombstoneTarget target)
    {
        try
        {
            await SendAtAsync(target.TimestampMs);
        }
        catch (ClientException e) when (e.Code == Model.ErrorCode.InvalidTimestamp)
        {
            // The topic limits the age of timestamps. It has just accepted the row's.
            await SendAtAsync(row.TimestampMs - 1);
        }

        async Task SendAtAsync(long timestampMs) => await client.Producer.SendAsync(
            row.Row.Topic,
            row.Row.Key,
            value: null,
            partition: target.Partition,
            timestamp: DateTimeOffset.FromUnixTimeMilliseconds(timestampMs));
    }

    private sealed record PendingRow(InsertedRecord Row, CancellationToken Cancellation)
    {
        /// <summary>Its result completes when the row is written.</summary>
        public TaskCompletionSource<Task> Sent { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
