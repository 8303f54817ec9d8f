using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>Another partition in which the key of a new record needs a tombstone.</summary>
/// <param name="TimestampMs">
/// Below the new record's, and not above that of the record that the tombstone replaces. So the tombstone cannot hide
/// a later row whose writer's clock is behind.
/// </param>
internal sealed record TombstoneTarget(int Partition, long TimestampMs);

/// <summary>A record for a table, with the timestamp and the tombstones that make it the only one of its key.</summary>
internal sealed record RowWithTombstones(
    InsertedRecord Row, long TimestampMs, IReadOnlyList<TombstoneTarget> Tombstones)
{
    /// <param name="partition">Where the row will be written.</param>
    /// <param name="others">The latest records of the key in the other partitions.</param>
    public static RowWithTombstones Of(InsertedRecord row, int partition, long nowMs, IEnumerable<StoredRecord> others)
    {
        var record = new StoredRecord(row.Key, row.Value, row.TimestampMs ?? nowMs) { Partition = partition };

        // Every other row needs a tombstone: an older one would come back when compaction removes a later tombstone of
        // the key. So does a tombstone that would hide the new row.
        var replaced = others.Where(other => other.Value is not null || LatestRecords.Beats(other, record)).ToList();

        // The tombstones need an earlier timestamp, and none is below 0.
        var timestampMs = replaced.Count == 0 ? record.TimestampMs : Math.Max(record.TimestampMs, 1);
        var tombstones = replaced.ConvertAll(
            other => new TombstoneTarget(other.Partition, Math.Clamp(other.TimestampMs, 0, timestampMs - 1)));
        return new RowWithTombstones(row, timestampMs, tombstones);
    }
}

/// <summary>Finds the records that other partitioners have written for the keys of new rows. Thread-safe.</summary>
/// <remarks>
/// A topic that cannot be read in time does not stop writes. Of the rows with one key, the latest then counts.
/// </remarks>
/// <param name="timeout">How long a write waits for the topic to be read.</param>
internal sealed partial class MisplacedKeyFinder(
    MilenaClient client, PullQueryReader reader, TimeSpan timeout, ILogger logger, CancellationToken stopping)
{
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromSeconds(10);

    /// <summary>For each topic whose last lookup was slow or failed, completes when the next one is due.</summary>
    private readonly ConcurrentDictionary<string, Task> _pauses = [];

    /// <param name="rows">Rows or tombstones of one table, which the default partitioner will place.</param>
    /// <returns>One result for each row, in their order.</returns>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<IReadOnlyList<RowWithTombstones>> FindTombstonesAsync(
        string topic, IReadOnlyList<InsertedRecord> rows)
    {
        stopping.ThrowIfCancellationRequested();
        var view = await client.Cluster.GetTopicUnlessDeletedAsync(topic, stopping);
        IReadOnlyList<LatestRecords?>? found = null;
        if (view is { Partitions.Length: > 1, KeyPartitioning: KeyPartitioning.None } && !IsPaused(topic))
        {
            var keys = rows.Select(row => row.Key!).ToList();
            found = await WaitForLookupAsync(
                topic, reader.FindMisplacedAsync(topic, view.Partitions.Length, keys, stopping));
        }

        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        return [.. rows.Select(AddTombstones)];

        RowWithTombstones AddTombstones(InsertedRecord row, int index)
        {
            if (found?[index] is not { } latest)
            {
                return new RowWithTombstones(row, row.TimestampMs ?? nowMs, []);
            }

            return RowWithTombstones.Of(row, view!.FindPartitionOfKey(row.Key), nowMs, latest.All);
        }
    }

    private bool IsPaused(string topic)
    {
        if (_pauses.GetValueOrDefault(topic) is { IsCompleted: false })
        {
            return true;
        }

        _pauses.TryRemove(topic, out _);
        return false;
    }

    private async Task<IReadOnlyList<LatestRecords?>?> WaitForLookupAsync(
        string topic, Task<IReadOnlyList<LatestRecords?>> lookup)
    {
        try
        {
            return await lookup.WaitAsync(timeout, stopping);
        }
        catch (Exception e) when (e is TimeoutException or ClientException or SqlException)
        {
            LookupFailed(logger, topic, e is TimeoutException ? "It is still being read." : e.Message);
            _pauses[topic] = PauseAfterAsync(lookup);
            return null;
        }
    }

    private async Task PauseAfterAsync(Task lookup)
    {
        await lookup.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (lookup.IsFaulted)
        {
            await Task.Delay(RetryBackoff, stopping);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "For now, SQL writes rows to {Topic} without deleting their keys from other partitions: {Reason}")]
    private static partial void LookupFailed(ILogger log, string topic, string reason);
}
