using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>Offsets whose records are given up if no replica that responds has them.</summary>
/// <param name="Last">Inclusive.</param>
public sealed record AcceptedLoss(TopicPartition Partition, long First, long Last);

/// <param name="AcceptsLoss">The partitions in which any loss is accepted, at whichever offsets.</param>
public sealed record RepairSettings(ScrubSettings Scrub, IReadOnlySet<TopicPartition> AcceptsLoss)
{
    public static RepairSettings Default { get; } = new(ScrubSettings.Default, new HashSet<TopicPartition>());

    public IReadOnlyList<AcceptedLoss> AcceptedRanges { get; init; } = [];
}

/// <summary>Records that a replica of this broker cannot serve.</summary>
/// <param name="IsLost">
/// False while the replica tries to get them from another one. True once it has gone on without them, until the
/// metadata has that loss.
/// </param>
public sealed record ReplicaDamage(TopicPartition Partition, DamagedRange Range, bool IsLost, bool HasOtherReplicas)
{
    /// <summary>Neither the disk nor tiered storage has the range.</summary>
    public bool IsMissingFromTier { get; init; }

    /// <summary>The log and tiered storage differ, and the broker keeps both.</summary>
    public bool ConflictsWithTier { get; init; }
}

/// <summary>
/// The resources that all repairs on this broker share: the background scrubber, a disk thread, and the list of damaged
/// offset ranges.
/// </summary>
/// <remarks>Thread-safe. The methods that report a loss block on the disk.</remarks>
public sealed class ReplicaRepairs : IDisposable
{
    /// <summary>A gap or conflict in tiered storage. Each leader finds it again for as long as it lasts.</summary>
    private sealed record TierFault(ReplicaId Id, DamagedRange Range, bool IsConflict);

    private readonly RepairSettings _settings;
    private readonly ReplicaMetadata _metadata;
    private readonly ReplicaDirectory _replicas;
    private readonly LossReporter _losses;
    private readonly ILogger _logger;
    private readonly IWorkThread _thread;
    private readonly CancellationTokenSource _stopping = new();
    private ImmutableArray<TierFault> _tierFaults = [];
    private long _repairedSegmentCount;

    internal ReplicaRepairs(
        RepairSettings settings,
        ReplicaMetadata metadata,
        ReplicaDirectory replicas,
        ReplicaLogs logs,
        PeerReplicas peers,
        LossReporter losses,
        TimeProvider time,
        ILogger logger)
    {
        _settings = settings;
        _metadata = metadata;
        _replicas = replicas;
        _losses = losses;
        _logger = logger;
        _thread = logs.Threads.StartWorkThread("milena.repair");
        Peers = peers;
        Scrubber = new LogScrubber(() => logs.All, settings.Scrub, time, logger);
        foreach (var partition in settings.AcceptsLoss)
        {
            ReplicationEvents.AcceptsLoss(logger, partition);
        }
    }

    public LogScrubber Scrubber { get; }

    public IReadOnlySet<TopicPartition> PartitionsAcceptingAnyLoss => _settings.AcceptsLoss;

    /// <summary>How many segments were replaced since the start.</summary>
    public long Repaired => Interlocked.Read(ref _repairedSegmentCount);

    /// <summary>The ranges that are damaged now, and the losses that the metadata does not have yet.</summary>
    public IEnumerable<ReplicaDamage> Damage
    {
        get
        {
            var unreadable = _replicas.All.SelectMany(
                replica => GetDamagedRanges(replica.Log),
                (replica, range) => DescribeDamage(replica.Id, range, isLost: false));
            var unrecorded = _losses.Unrecorded.Select(
                report => DescribeDamage(report.Id, ToRange(report.Loss), isLost: true));
            return unreadable.Concat(_tierFaults.Select(DescribeTierFault)).Concat(unrecorded).OfType<ReplicaDamage>();
        }
    }

    internal PeerReplicas Peers { get; }

    internal CancellationToken Stopping => _stopping.Token;

    /// <summary>Ends the requests to other brokers. No further step of a repair begins.</summary>
    internal void Stop() => _stopping.Cancel();

    public void Dispose()
    {
        Stop();
        Scrubber.Dispose();
        _thread.Dispose();
    }

    /// <summary>Reports records that a mirror's source has deleted before they were copied.</summary>
    /// <param name="to">Exclusive.</param>
    public void OnSkippedByMirror(Replica replica, long from, long to, string reason) =>
        _losses.Report(replica.Id, LossKind.SkippedByMirror, from, to, reason);

    /// <param name="to">Exclusive.</param>
    internal bool AcceptsLoss(TopicPartition partition, long from, long to) =>
        _settings.AcceptsLoss.Contains(partition)
        || _settings.AcceptedRanges.Any(
            range => range.Partition == partition && range.First <= from && to - 1 <= range.Last);

    /// <summary>Whether the replica may lead without the records that other replicas have beyond its end.</summary>
    internal bool AcceptsLostEnd(Log log)
    {
        if (FindLostEnd(log) is { } lost)
        {
            return AcceptsLoss(log.TopicPartition, lost.From, lost.To);
        }

        return _settings.AcceptsLoss.Contains(log.TopicPartition);
    }

    /// <summary>
    /// Runs blocking disk work. All repairs share one thread, so that they leave most disk bandwidth to clients.
    /// </summary>
    internal Task<T> RunOnDiskThreadAsync<T>(Func<T> work)
    {
        var task = new Task<T>(work, TaskCreationOptions.RunContinuationsAsynchronously);
        var isQueued = _thread.Enqueue(task.RunSynchronously);
        return isQueued ? task : Task.FromCanceled<T>(Stopping);
    }

    internal void OnRepaired(Replica replica, long baseOffset)
    {
        Interlocked.Increment(ref _repairedSegmentCount);
        ReplicationEvents.Repaired(_logger, replica.TopicPartition, baseOffset);
    }

    internal void OnCaughtUp(Replica replica, int source, long from) =>
        ReplicationEvents.CaughtUp(_logger, replica.TopicPartition, from, replica.Log.LogEndOffset - 1, source);

    internal void OnLost(Replica replica, DamagedRange range)
    {
        _losses.Report(replica.Id, LossKind.Records, range.From, range.To, range.Reason);
        ReplicationEvents.RecordsLost(_logger, replica.TopicPartition, range.From, range.To - 1, range.Reason);
    }

    /// <summary>Reports a loss of unknown size, at the offset where the log continues.</summary>
    internal void OnTailLost(Replica replica, long offset, string reason)
    {
        _losses.Report(replica.Id, LossKind.LogEnd, offset, PartitionLoss.UnknownOffset, reason);
        ReplicationEvents.EndLost(_logger, replica.TopicPartition, offset, reason);
    }

    /// <summary>Reports once that neither the disk nor tiered storage has some offsets.</summary>
    internal void OnTierGap(Replica replica, long from, long to)
    {
        const string reason = "tiered storage has no object for them, so its older records are unreadable too. "
            + "If a deletion of these records was interrupted, repeat it";
        if (TryAddTierFault(new TierFault(replica.Id, new DamagedRange(from, to, reason), IsConflict: false)))
        {
            ReplicationEvents.RecordsLost(_logger, replica.TopicPartition, from, to - 1, reason);
        }
    }

    internal void WithdrawTierGaps(Replica replica) => WithdrawTierFaults(replica, isConflict: false);

    internal void WithdrawTierConflicts(Replica replica) => WithdrawTierFaults(replica, isConflict: true);

    internal void OnTierConflict(Replica replica, long offset)
    {
        const string reason = "tiered storage has records that this disk lacks, as after a start from an old copy. "
            + "The broker keeps both, and stops copying the partition";
        if (TryAddTierFault(new TierFault(replica.Id, new DamagedRange(offset, offset, reason), IsConflict: true)))
        {
            ReplicationEvents.DiffersFromTier(_logger, replica.TopicPartition, offset, reason);
        }
    }

    internal void OnTieredRecordsReplaced(Replica replica, long offset)
    {
        const string reason = "tiered storage has other records than this log, though the first ones may be the same. "
            + "An unclean election or a setting has given them up, so the log replaces them";
        OnTailLost(replica, offset, reason);
    }

    /// <summary>Reports committed records that a follower is about to cut, from an offset to its log's end.</summary>
    internal void OnCommittedRecordsCut(Replica replica, long offset, string reason) =>
        _losses.Report(replica.Id, LossKind.CutByFollower, offset, replica.Log.LogEndOffset, reason);

    /// <summary>Reports a transaction that is still open where its producer's next one begins.</summary>
    internal void OnMarkerLost(Replica replica, LostMarker marker)
    {
        var reason = $"producer {marker.ProducerId} has begun its next transaction, whose outcome now applies to both";
        _losses.Report(replica.Id, LossKind.TransactionMarker, marker.FirstOffset, marker.NextFirstOffset, reason);
        ReplicationEvents.MarkerLost(_logger, replica.TopicPartition, marker.FirstOffset, reason);
    }

    /// <summary>An addition to the reason of a loss at the log's end; empty if no transaction is open.</summary>
    internal static string DescribeOpenTransactions(Log log)
    {
        var producerIds = log.DescribeProducers()
            .Where(producer => producer.TransactionFirstOffset >= 0)
            .Select(producer => producer.ProducerId)
            .ToList();
        if (producerIds.Count == 0)
        {
            return "";
        }

        var producerList = string.Join(", ", producerIds);
        return $"; the outcome of a transaction may be lost with them, for the producers {producerList}";
    }

    /// <summary>The range at its end that a log is known to have lost; null if there is none.</summary>
    internal static DamagedRange? FindLostEnd(Log log)
    {
        var expectedEnd = log.Completeness.ExpectedEndOffset;
        var end = log.LogEndOffset;
        if (expectedEnd <= end)
        {
            return null;
        }

        var reason = $"the log in {log.Folder} ends before records that it or another replica has had";
        return new DamagedRange(end, expectedEnd, reason);
    }

    /// <returns>False if the fault is already reported.</returns>
    private bool TryAddTierFault(TierFault fault) =>
        ImmutableInterlocked.Update(ref _tierFaults, faults => faults.Contains(fault) ? faults : faults.Add(fault));

    private void WithdrawTierFaults(Replica replica, bool isConflict) => ImmutableInterlocked.Update(
        ref _tierFaults, faults => faults.RemoveAll(fault => fault.Id == replica.Id && fault.IsConflict == isConflict));

    /// <returns>Null if the topic is deleted.</returns>
    private ReplicaDamage? DescribeDamage(ReplicaId id, DamagedRange range, bool isLost)
    {
        if (_metadata.PartitionOf(id) is not { } partition)
        {
            return null;
        }

        return new ReplicaDamage(partition, range, isLost, _metadata.RegistrationOf(id) is { Replicas.Length: > 1 });
    }

    private ReplicaDamage? DescribeTierFault(TierFault fault)
    {
        if (DescribeDamage(fault.Id, fault.Range, isLost: true) is not { } damage)
        {
            return null;
        }

        return damage with { ConflictsWithTier = fault.IsConflict, IsMissingFromTier = !fault.IsConflict };
    }

    /// <summary>The range is empty if the loss has no known end.</summary>
    private static DamagedRange ToRange(PartitionLoss loss) =>
        new(loss.FirstOffset, Math.Max(loss.FirstOffset, loss.EndOffset), loss.Reason);

    private static IEnumerable<DamagedRange> GetDamagedRanges(Log log)
    {
        if (FindLostEnd(log) is not { } lostEnd)
        {
            return log.Repair.Damage;
        }

        var hint = log.Settings.RemoteStorageEnable
            ? ". If tiered storage fails, repair it first: it may have these records, and the partition waits for it"
            : "";
        return log.Repair.Damage.Append(lostEnd with { Reason = lostEnd.Reason + hint });
    }
}
