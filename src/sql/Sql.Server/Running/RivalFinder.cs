using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>Another partition in which the key of a new record needs a tombstone.</summary>
/// <param name="TombstoneTimestampMs">
/// Below the new record's, and not above that of the record that the tombstone replaces. So the tombstone cannot hide
/// a later row whose writer's clock is behind.
/// </param>
internal sealed record Rival(int Partition, long TombstoneTimestampMs);

/// <summary>A record for a table, with the timestamp and the tombstones that make it the only one of its key.</summary>
internal sealed record ContestedRow(InsertedRecord Row, long TimestampMs, IReadOnlyList<Rival> Rivals)
{
    /// <param name="partition">Where the row will be written.</param>
    /// <param name="others">The latest records of the key in the other partitions.</param>
    public static ContestedRow Of(InsertedRecord row, int partition, long nowMs, IEnumerable<StoredRecord> others)
    {
        var record = new StoredRecord(row.Key, row.Value, row.TimestampMs ?? nowMs) { Partition = partition };

        // A row that loses now would come back when compaction removes a later tombstone of the key.
        var rivals = others.Where(other => other.Value is not null || LatestRecords.Beats(other, record)).ToList();

        // The tombstones need an earlier timestamp, and none is below 0.
        var timestampMs = rivals.Count == 0 ? record.TimestampMs : Math.Max(record.TimestampMs, 1);
        return new ContestedRow(
            row,
            timestampMs,
            rivals.ConvertAll(other => new Rival(other.Partition, Math.Clamp(other.TimestampMs, 0, timestampMs - 1))));
    }
}

/// <summary>Finds the records that other partitioners have written for the keys of new rows. Thread-safe.</summary>
/// <remarks>
/// A topic that cannot be read in time does not stop writes. Its rows then compete by their timestamps alone.
/// </remarks>
/// <param name="timeout">How long a write waits for the topic to be read.</param>
internal sealed partial class RivalFinder(
    MilenaClient client, PullQueryReader reader, TimeSpan timeout, ILogger logger, CancellationToken stopping)
{
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromSeconds(10);

    /// <summary>For each topic whose last lookup was slow or failed, completes when the next one is due.</summary>
    private readonly ConcurrentDictionary<string, Task> _pauses = [];

    /// <param name="rows">Rows or tombstones of one table, which the default partitioner will place.</param>
    /// <returns>One result for each row, in their order.</returns>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<IReadOnlyList<ContestedRow>> FindRivalsAsync(string topic, IReadOnlyList<InsertedRecord> rows)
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
        return [.. rows.Select(Contest)];

        ContestedRow Contest(InsertedRecord row, int index)
        {
            if (found?[index] is not { } latest)
            {
                return new ContestedRow(row, row.TimestampMs ?? nowMs, []);
            }

            return ContestedRow.Of(row, view!.FindPartitionOfKey(row.Key), nowMs, latest.All);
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
            NotRead(logger, topic, e is TimeoutException ? "It is still being read." : e.Message);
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
    private static partial void NotRead(ILogger log, string topic, string reason);
}
