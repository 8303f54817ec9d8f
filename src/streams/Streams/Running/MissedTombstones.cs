using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Compaction has removed tombstones that a task may not have read. The thread restarts, and its tasks repair their
/// tables.
/// </summary>
internal sealed class MissedTombstonesException(TopicPartition partition)
    : StreamsException(
        $"Compaction has removed tombstones of {partition} that may be unread. The table is compared with its topic.");

/// <summary>
/// Deletes stale rows from the <see cref="StreamsOptions.Tables"/> of one task. A row is stale if compaction removed
/// its tombstone before the task read it.
/// </summary>
/// <remarks>
/// The "purged offset" of a partition is the offset below which compaction may have removed tombstones.
/// Before the task opens, a tombstone is queued for each stored key that is no longer in the topic. These tombstones
/// precede all other records, so no offset is committed without the repair. Before each commit, the purged offset is
/// checked again. A false positive costs a restart and a full read of the partition, and also deletes rows whose
/// records have expired from the topic. Where no leader reports that offset, a <see cref="TombstoneDeadline"/> decides.
/// </remarks>
internal sealed partial class MissedTombstones(ApplicationSetup setup, StreamTask task)
{
    /// <summary>This instance marks a record that stands for a removed tombstone, whose time is unknown.</summary>
    public static readonly IReadOnlyList<KeyValuePair<string, byte[]?>> PurgeHeaders =
        new List<KeyValuePair<string, byte[]?>>();

    /// <summary>
    /// For each partition, the offset below which the task needs no more tombstones. A partition has no entry if its
    /// leader does not report a purged offset.
    /// </summary>
    private readonly Dictionary<TopicPartition, long> _verifiedOffsets = [];
    private readonly List<(TopicPartition Partition, long Committed, List<byte[]> Keys)> _missed = [];

    /// <summary>The offsets at which the task would continue after a restart.</summary>
    private Dictionary<TopicPartition, long> _committed = [];
    private readonly List<TombstoneDeadline> _deadlines = [];

    /// <summary>
    /// Checks that no tombstone was missed. Call it after the records were fetched, and before they are committed.
    /// That order is safe, because a broker raises the purged offset before it removes a tombstone.
    /// </summary>
    /// <param name="tasks">The open tasks of a thread, also if they have nothing to commit.</param>
    /// <exception cref="StreamsException">The work must not be committed.</exception>
    public static async Task CheckAsync(
        ApplicationSetup setup,
        IEnumerable<RunningTask> tasks,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> positions)
    {
        var checks = tasks.Select(running => running.Tombstones).OfType<MissedTombstones>().ToList();
        foreach (var check in checks)
        {
            await check.CheckDeadlinesAsync();
        }

        await CheckPurgedOffsetsAsync(setup, checks, positions);
        foreach (var check in checks)
        {
            foreach (var partition in check._committed.Keys.Where(positions.ContainsKey).ToList())
            {
                check._committed[partition] = positions[partition].Offset;
            }
        }
    }

    private static async Task CheckPurgedOffsetsAsync(
        ApplicationSetup setup,
        List<MissedTombstones> checks,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> positions)
    {
        var owners = new Dictionary<TopicPartition, MissedTombstones>();
        foreach (var owner in checks)
        {
            foreach (var partition in owner._verifiedOffsets.Keys.Where(positions.ContainsKey))
            {
                owners.Add(partition, owner);
            }
        }

        if (owners.Count == 0)
        {
            return;
        }

        foreach (var (partition, purged) in await PurgedOffsets.FindAsync(
            setup.Client, owners.Keys, CancellationToken.None))
        {
            // Do not commit even an offset below the purged offset. The next leader may report a lower purged offset,
            // and a restarted task would then not notice that it needs a repair.
            var verified = owners[partition]._verifiedOffsets;
            if (purged > verified[partition])
            {
                throw setup.RepairAttempts.CountFailure(partition, owners[partition]._committed[partition]);
            }

            verified[partition] = Math.Max(verified[partition], positions[partition].Offset);
        }
    }

    /// <summary>
    /// Finds the keys whose tombstones were missed. Call it, on any thread, after the stores are restored and before
    /// the task's first fetch.
    /// </summary>
    /// <param name="committed">The offset at which the task continues in each of its partitions; 0 for none.</param>
    /// <exception cref="ClientException">The topics cannot be read.</exception>
    public async Task FindAsync(IReadOnlyDictionary<TopicPartition, long> committed, CancellationToken cancellation)
    {
        var tables = setup.Options.Tables!;
        var partitions = committed.Keys.Where(partition => tables.Contains(partition.Topic)).ToList();
        var purgedOffsets = await PurgedOffsets.FindAsync(setup.Client, partitions, cancellation);
        _committed = partitions.ToDictionary(partition => partition, partition => committed[partition]);
        AddDeadlines(partitions.Except(purgedOffsets.Keys));
        var suspects = new List<SuspectPartition>();
        foreach (var partition in partitions)
        {
            var offset = committed[partition];
            var hasPurgedOffset = purgedOffsets.TryGetValue(partition, out var purged);
            if (hasPurgedOffset)
            {
                _verifiedOffsets[partition] = Math.Max(purged, offset);
            }

            if (offset <= 0)
            {
                continue;
            }

            var mayHaveMissed = hasPurgedOffset ? purged > offset : await MayBeCompactedAsync(partition, cancellation);
            if (mayHaveMissed)
            {
                suspects.Add(new SuspectPartition(partition, offset, purged));
            }
        }

        foreach (var topic in suspects.GroupBy(suspect => suspect.Partition.Topic))
        {
            var staleKeys = await new StaleKeyFinder(setup, task).FindAsync(topic.Key, [.. topic], cancellation);
            foreach (var (partition, offset, _) in topic)
            {
                _missed.Add((partition, offset, [.. staleKeys[partition.Partition]]));
            }
        }
    }

    /// <summary>
    /// Queues the tombstones that <see cref="FindAsync"/> has found missing. They take the offset of the last committed
    /// record.
    /// </summary>
    public void Repair()
    {
        foreach (var (partition, committed, keys) in _missed)
        {
            if (keys.Count == 0 || !task.Partitions.Contains(partition))
            {
                continue;
            }

            var queue = task.GetQueue(partition);
            var time = DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(0, queue.MaxProcessedTimeMs));
            foreach (var key in keys)
            {
                queue.Add(new(partition.Topic, partition.Partition, committed - 1, time, key, null, PurgeHeaders));
            }

            Repaired(setup.Logger, setup.ApplicationId, keys.Count, partition);
        }

        _missed.Clear();
    }

    private void AddDeadlines(IEnumerable<TopicPartition> partitions) =>
        _deadlines.AddRange(TombstoneDeadline.CreateAll(setup.Client.Admin, setup.Options.Time, partitions));

    private async Task CheckDeadlinesAsync()
    {
        // A single task also gets the partitions that are added to its topics while it runs.
        var added = task.Partitions.Where(partition => setup.Options.Tables!.Contains(partition.Topic))
            .Except(_committed.Keys)
            .ToList();
        added.ForEach(partition => _committed[partition] = 0);
        AddDeadlines(added);
        _deadlines.RemoveAll(deadline => !deadline.Partitions.All(task.Partitions.Contains));
        foreach (var deadline in _deadlines)
        {
            if (await deadline.HasPassedAsync(GetFetchedOffset, CancellationToken.None))
            {
                var committed = deadline.Partitions.Sum(partition => _committed[partition]);
                throw setup.RepairAttempts.CountFailure(deadline.Partitions[0], committed);
            }
        }
    }

    private long GetFetchedOffset(TopicPartition partition) =>
        task.GetQueue(partition).ReadEndOffset ?? _committed[partition];

    private async Task<bool> MayBeCompactedAsync(TopicPartition partition, CancellationToken cancellation)
    {
        try
        {
            var configs =
                await setup.Client.Admin.DescribeConfigsAsync(ConfigResource.Topic(partition.Topic), cancellation);
            var policy = configs.GetValueOrDefault("cleanup.policy")?.Value;
            return policy is null || policy.Contains("compact", StringComparison.OrdinalIgnoreCase);
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAuthorizationFailed)
        {
            // The cleanup policy cannot be read. If retention has removed a key, its row must stay. A start offset of 0
            // proves that retention has removed nothing, so only then is the comparison safe.
            var starts = await setup.Client.Admin.ListOffsetsAsync(
                new Dictionary<TopicPartition, OffsetSpec> { [partition] = OffsetSpec.Earliest },
                cancellation: cancellation);
            if (starts[partition].Offset == 0)
            {
                return true;
            }

            NotCompared(setup.Logger, setup.ApplicationId, partition);
            return false;
        }
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "The application {Application} has lagged behind compaction, and deletes {Count} keys that {Partition} no longer has")]
    private static partial void Repaired(ILogger logger, string application, int count, TopicPartition partition);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "The application {Application} cannot tell whether it has missed tombstones of {Partition}. Allow it DescribeConfigs on the topic")]
    private static partial void NotCompared(ILogger logger, string application, TopicPartition partition);
}
