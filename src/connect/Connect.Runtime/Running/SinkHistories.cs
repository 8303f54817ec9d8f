using System.Collections.Concurrent;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// Knows the <see cref="PartitionHistory"/> of each partition of a sink task. Only the indexer is thread-safe.
/// </summary>
/// <remarks>
/// Every fork starts a new leader epoch, and a topic that is restored or created again has a new id. So a history is
/// reloaded whenever the records' epoch or topic id changes.
/// </remarks>
internal sealed class SinkHistories(
    TaskSetup setup, AdminClient admin, Consumer<byte[], byte[]> consumer, SinkPositions positions, IPluginContext task)
{
    /// <summary>How far a task may read past <see cref="PartitionHistory.KnownEndOffset"/> before a reload.</summary>
    private const long MaxRecordsPastKnownEnd = SinkLog.ShiftPerId / 10;

    private readonly ConcurrentDictionary<SinkPartition, SinkPartitionLog> _logs = [];
    private readonly SinkLogStore _store = new(setup.Parts.Offsets, setup.Connector);
    private readonly SinkPositionAudit _audit = new(task, admin, SinkGroup.Of(setup.Connector, setup.AllSettings));

    private DateTimeOffset Now => setup.Parts.Time.GetUtcNow();

    public PartitionHistory this[SinkPartition partition] =>
        _logs.GetValueOrDefault(partition)?.History ?? PartitionHistory.Unforked;

    /// <summary>
    /// Loads the histories of newly assigned partitions, so that the plug-in's first seeks can be mapped to log
    /// offsets. This works even if a partition has no leader.
    /// </summary>
    /// <exception cref="ClientException">No broker has responded.</exception>
    public async Task OpenAsync(IReadOnlyCollection<SinkPartition> partitions, CancellationToken cancellation)
    {
        var topics = await admin.DescribeLogHistoriesAsync(
            partitions.Select(partition => partition.Topic).Distinct(), cancellation);
        if (topics.Errors.Values.Any(error => error.Code != ErrorCode.UnknownTopicOrPartition))
        {
            topics.ThrowIfFailed();
        }

        // Read the sink's own logs last: another of its tasks stores a log before it commits an offset.
        var inherited = await FindInheritedLogsAsync(topics.Values, cancellation);
        var stored = await _store.ReadLogsAsync(cancellation);
        var storedByTopic = stored.ToLookup(entry => entry.Key.Topic, entry => entry.Value);
        foreach (var partition in partitions)
        {
            // A new partition is shifted like the others, because their keys may move to it.
            var own = stored.GetValueOrDefault(partition);
            var known = own
                ?? SelectMostShifted(storedByTopic[partition.Topic])
                ?? inherited.GetValueOrDefault(partition.Topic);
            var log = new SinkPartitionLog(partition, known, IsStored: own is not null);
            _logs[partition] = topics.Values.TryGetValue(partition.Topic, out var topic)
                ? log.AdvanceTo(topic, Now)
                : log;
        }
    }

    /// <summary>
    /// Stores the logs of opened partitions. Offsets that the sink stored without a log are taken to belong to the
    /// present one, unless they lie beyond its end.
    /// </summary>
    /// <param name="seeks">The sink offsets at which the plug-in has asked to continue.</param>
    /// <exception cref="ClientException">No broker has responded.</exception>
    public async Task AdoptLogsAsync(
        IReadOnlyCollection<SinkPartition> partitions,
        IReadOnlyDictionary<SinkPartition, long> seeks,
        CancellationToken cancellation)
    {
        var logs = partitions.Select(partition => _logs[partition])
            .Where(log => log is { Topic: not null, IsReplaced: false })
            .ToList();
        logs = await LoadEndOffsetsAsync(logs, MaySeekIntoNewerFork, cancellation);
        var recreatedTopics = await FindRecreatedTopicsAsync(
            logs.FindAll(log => !log.IsStored && seeks.ContainsKey(log.Partition)), seeks, cancellation);
        logs = logs.ConvertAll(ForkIfRecreated);
        await _audit.CheckOpenedLogsAsync(logs, seeks, cancellation);
        await StoreLogsAsync(logs, cancellation);

        bool MaySeekIntoNewerFork(SinkPartitionLog log) =>
            log.History.Forks is [.., var last]
            && seeks.GetValueOrDefault(log.Partition) >= last.Shift + SinkLog.ShiftPerId;

        SinkPartitionLog ForkIfRecreated(SinkPartitionLog log) =>
            !log.IsStored && recreatedTopics.Contains(log.Partition.Topic) ? log.AddOwnFork(Now) : log;
    }

    /// <summary>Whether the task's offsets belong to the topic that the consumer reads, not to a namesake.</summary>
    public bool MatchesReadTopic(SinkPartition partition)
    {
        var readTopicId = consumer.GetReadTopicId(ToTopicPartition(partition));
        return readTopicId == Guid.Empty || readTopicId == _logs.GetValueOrDefault(partition)?.Topic?.TopicId;
    }

    /// <summary>Selects all records of the partitions whose history must be reloaded before a delivery.</summary>
    public List<ConsumedRecord<byte[], byte[]>> SelectUnchecked(
        IReadOnlyList<ConsumedRecord<byte[], byte[]>> records) =>
        [.. records.GroupBy(GetPartition).Where(NeedsReload).SelectMany(partitionRecords => partitionRecords)];

    /// <summary>Reloads and stores the histories of the records' partitions. A failed call changes none.</summary>
    /// <returns>
    /// The partitions whose records must not be delivered, each with the offset from which to read it instead.
    /// </returns>
    public async Task<Dictionary<SinkPartition, long>> UpdateAsync(
        IReadOnlyList<ConsumedRecord<byte[], byte[]>> records, CancellationToken cancellation)
    {
        var resumeOffsets = new Dictionary<SinkPartition, long>();
        var updatedLogs = new List<SinkPartitionLog>();
        var topics = await admin.DescribeLogHistoriesAtLeadersAsync(
            records.Select(record => record.TopicPartition).Distinct(), cancellation);
        foreach (var partitionRecords in records.GroupBy(GetPartition))
        {
            var partition = partitionRecords.Key;
            var first = partitionRecords.First();
            if (!topics.Values.TryGetValue(first.TopicPartition, out var topic))
            {
                if (topics.Errors[first.TopicPartition] is { IsRetriable: false } error)
                {
                    throw error;
                }

                resumeOffsets[partition] = first.Offset;
                continue;
            }

            var log = _logs[partition].AdvanceTo(topic, Now);
            if (topic.TopicId == _logs[partition].Topic?.TopicId)
            {
                // A restored topic has another id, and its fork is never late.
                _audit.CheckNewFork(log, positions.FindNextOffset(partition));
            }

            var readTopicId = consumer.GetReadTopicId(first.TopicPartition);
            if (log.FindResumeOffset(this[partition], first.Offset, positions.FindNextOffset(partition)) is { } offset)
            {
                resumeOffsets[partition] = offset;
            }
            else if (readTopicId != Guid.Empty && readTopicId != topic.TopicId)
            {
                // The topic was replaced after the fetch, so this is not the history of these records.
                resumeOffsets[partition] = first.Offset;
            }

            updatedLogs.Add(log with { LeaderEpoch = partitionRecords.Last().LeaderEpoch });
        }

        updatedLogs = await LoadEndOffsetsAsync(updatedLogs, log => log.History.Forks.Count > 0, cancellation);
        await StoreLogsAsync(updatedLogs, cancellation);
        return resumeOffsets;
    }

    /// <summary>Where a record is in the log, for messages.</summary>
    public RecordOrigin ToLogOrigin(RecordOrigin origin) =>
        origin with { Offset = this[new SinkPartition(origin.Topic, origin.Partition)].ToLogOffset(origin.Offset) };

    /// <summary>
    /// Maps next-to-read log offsets to sink offsets. Each is mapped through the preceding record, so that a sink sees
    /// its last record's offset plus one even where a fork starts.
    /// </summary>
    public Dictionary<SinkPartition, long> ToSinkOffsets(IReadOnlyDictionary<SinkPartition, long> next) =>
        next.ToDictionary(entry => entry.Key, entry => this[entry.Key].ToSinkOffset(entry.Value - 1) + 1);

    public Dictionary<SinkPartition, long> ToLogOffsets(IReadOnlyDictionary<SinkPartition, long> offsets) =>
        offsets.ToDictionary(entry => entry.Key, entry => this[entry.Key].ToLogOffset(entry.Value));

    /// <inheritdoc cref="SinkPartitionLog.ResolveSeekOffset"/>
    public long ResolveSeekOffset(SinkPartition partition, long offset) =>
        _logs.GetValueOrDefault(partition)?.ResolveSeekOffset(offset) ?? offset;

    private bool NeedsReload(IGrouping<SinkPartition, ConsumedRecord<byte[], byte[]>> records)
    {
        var partition = records.Key;
        if (!positions.Partitions.Contains(partition))
        {
            // The partition was revoked after its records were read, so they are not delivered.
            return false;
        }

        if (records.Last().Offset - this[partition].KnownEndOffset > MaxRecordsPastKnownEnd)
        {
            return true;
        }

        var epoch = _logs[partition].LeaderEpoch;
        var wasReset = records.First().Offset < positions.FindNextOffset(partition);
        return wasReset || !MatchesReadTopic(partition) || records.Any(record => record.LeaderEpoch != epoch);
    }

    /// <summary>
    /// A new sink may write to the table, index or folder of an earlier connector. So it takes over what the other
    /// connectors know of recreated topics.
    /// </summary>
    private async Task<Dictionary<string, SinkLog>> FindInheritedLogsAsync(
        IReadOnlyDictionary<string, LogHistory> topics, CancellationToken cancellation)
    {
        var inherited = new Dictionary<string, SinkLog>();
        var otherLogs = await _store.ReadLogsOfOtherSinksAsync(cancellation);
        foreach (var (name, topic) in topics)
        {
            var shiftingLogs = otherLogs[name].Where(other => other.OwnForkId != 0 || !topic.Continues(other.LogId));
            if (SelectMostShifted(shiftingLogs) is { } log)
            {
                inherited[name] = log;
            }
        }

        if (inherited.Count == 0)
        {
            return inherited;
        }

        // A sink that has progress but no log ran on another worker, such as Kafka's. A shift would repeat its records.
        var group = SinkGroup.Of(setup.Connector, setup.AllSettings);
        var committed = await admin.ListGroupOffsetsAsync(group, cancellation);
        foreach (var (partition, _) in committed.Where(entry => entry.Value.Offset > 0))
        {
            inherited.Remove(partition.Topic);
        }

        return inherited;
    }

    /// <summary>Finds the topics that end before an offset which the sink has stored.</summary>
    private async Task<HashSet<string>> FindRecreatedTopicsAsync(
        List<SinkPartitionLog> logs, IReadOnlyDictionary<SinkPartition, long> seeks, CancellationToken cancellation)
    {
        var recreated = new HashSet<string>();
        if (logs.Count == 0)
        {
            return recreated;
        }

        var sites = await admin.DescribeStandbyAsync(
            logs.Select(log => log.Partition.Topic), brokerId: null, cancellation);
        var ends = await admin.ListOffsetsAsync(
            logs.ToDictionary(log => ToTopicPartition(log.Partition), _ => OffsetSpec.Latest),
            cancellation: cancellation);
        foreach (var log in logs)
        {
            var sinkOffset = seeks[log.Partition];
            var role = sites.GetValueOrDefault(log.Partition.Topic).Role;
            var mayCatchUp = role is SiteRole.Mirrored or SiteRole.Restoring;
            var isBeyondEnd = ends.Values.TryGetValue(ToTopicPartition(log.Partition), out var end)
                && log.ResolveSeekOffset(sinkOffset) > end.Offset;
            if (mayCatchUp || !isBeyondEnd)
            {
                continue;
            }

            if (SinkPartitionLog.IsShifted(sinkOffset))
            {
                throw log.CreateUnknownForkError(sinkOffset);
            }

            recreated.Add(log.Partition.Topic);
        }

        return recreated;
    }

    private async Task<List<SinkPartitionLog>> LoadEndOffsetsAsync(
        List<SinkPartitionLog> logs, Func<SinkPartitionLog, bool> needsEnd, CancellationToken cancellation)
    {
        var queries = logs.Where(needsEnd).ToDictionary(log => ToTopicPartition(log.Partition), _ => OffsetSpec.Latest);
        if (queries.Count == 0)
        {
            return logs;
        }

        var ends = await admin.ListOffsetsAsync(queries, cancellation: cancellation);
        ends.ThrowIfFailed();
        return logs.ConvertAll(
            log => needsEnd(log) ? log.WithEndOffset(ends.Values[ToTopicPartition(log.Partition)].Offset) : log);
    }

    private async Task StoreLogsAsync(List<SinkPartitionLog> logs, CancellationToken cancellation)
    {
        var changes = logs.Where(log => log.HasUnstoredChange).ToDictionary(log => log.Partition, log => log.Current!);
        await _store.WriteLogsAsync(changes, cancellation);
        foreach (var log in logs)
        {
            _logs[log.Partition] = log with { Known = log.Current, IsStored = true };
        }
    }

    private static SinkLog? SelectMostShifted(IEnumerable<SinkLog> logs) =>
        logs.MaxBy(log => (log.LastForkId, log.OwnForkId));

    private static TopicPartition ToTopicPartition(SinkPartition partition) =>
        new(partition.Topic, partition.Partition);

    private static SinkPartition GetPartition(ConsumedRecord<byte[], byte[]> record) =>
        new(record.Topic, record.Partition);
}
