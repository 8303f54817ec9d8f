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
/// False while the replica tries to get them from another one; true once it has gone on without them.
/// </param>
public sealed record ReplicaDamage(TopicPartition Partition, DamagedRange Range, bool IsLost, bool HasOtherReplicas)
{
    /// <summary>The range is readable, but has a transaction whose marker is lost.</summary>
    public bool LacksMarker { get; init; }

    /// <summary>The replica had the records, and has cut them to follow a leader that lacks them.</summary>
    public bool IsCutByFollower { get; init; }

    /// <summary>The log and tiered storage differ, and the broker keeps both.</summary>
    public bool ConflictsWithTier { get; init; }
}

/// <summary>
/// The resources that all repairs on this broker share: the background scrubber, a disk thread, and the list of damaged
/// or lost offset ranges.
/// </summary>
/// <remarks>Thread-safe.</remarks>
public sealed class ReplicaRepairs : IDisposable
{
    private enum DamageKind
    {
        Unreadable,
        LostRecords,
        LostMarker,
        CutByFollower,
        TierGap,
        TierConflict,
    }

    private sealed record Loss(ReplicaId Id, DamagedRange Range, DamageKind Kind, LostMarker? Marker = null);

    private readonly RepairSettings _settings;
    private readonly ReplicaMetadata _metadata;
    private readonly ReplicaDirectory _replicas;
    private readonly ILogger _logger;
    private readonly IWorkThread _thread;
    private readonly CancellationTokenSource _stopping = new();
    private ImmutableArray<Loss> _losses = [];
    private long _repairedSegmentCount;

    internal ReplicaRepairs(
        RepairSettings settings,
        ReplicaMetadata metadata,
        ReplicaDirectory replicas,
        ReplicaLogs logs,
        PeerReplicas peers,
        TimeProvider time,
        ILogger logger)
    {
        _settings = settings;
        _metadata = metadata;
        _replicas = replicas;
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

    /// <summary>The ranges that are damaged now, and those accepted as lost since the node started.</summary>
    public IEnumerable<ReplicaDamage> Damage
    {
        get
        {
            var damaged = _replicas.All.SelectMany(
                replica => GetDamagedRanges(replica.Log),
                (replica, range) => new Loss(replica.Id, range, DamageKind.Unreadable));
            foreach (var (id, range, kind, _) in damaged.Concat(_losses))
            {
                if (_metadata.PartitionOf(id) is { } partition)
                {
                    var hasOtherReplicas = _metadata.RegistrationOf(id) is { Replicas.Length: > 1 };
                    var isLost = kind != DamageKind.Unreadable;
                    yield return new ReplicaDamage(partition, range, isLost, hasOtherReplicas)
                    {
                        LacksMarker = kind == DamageKind.LostMarker,
                        IsCutByFollower = kind == DamageKind.CutByFollower,
                        ConflictsWithTier = kind == DamageKind.TierConflict,
                    };
                }
            }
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
        AddLoss(new Loss(replica.Id, range, DamageKind.LostRecords));
        ReplicationEvents.RecordsLost(_logger, replica.TopicPartition, range.From, range.To - 1, range.Reason);
    }

    /// <summary>Reports a loss of unknown size once, as an empty range at the offset where the log continues.</summary>
    internal void OnTailLost(Replica replica, long offset, string reason) =>
        TryAddLossAt(replica, offset, reason, DamageKind.LostRecords);

    /// <summary>Reports once that neither the disk nor tiered storage has some offsets.</summary>
    internal void OnTierGap(Replica replica, long from, long to)
    {
        const string reason = "tiered storage has no object for them, so its older records are unreadable too. "
            + "If a deletion of these records was interrupted, repeat it";
        var loss = new Loss(replica.Id, new DamagedRange(from, to, reason), DamageKind.TierGap);
        if (!_losses.Contains(loss))
        {
            AddLoss(loss);
            ReplicationEvents.RecordsLost(_logger, replica.TopicPartition, from, to - 1, reason);
        }
    }

    internal void WithdrawTierGaps(Replica replica) => WithdrawLosses(replica, DamageKind.TierGap);

    internal void WithdrawTierConflicts(Replica replica) => WithdrawLosses(replica, DamageKind.TierConflict);

    internal void OnTierConflict(Replica replica, long offset)
    {
        const string reason = "tiered storage has records that this disk lacks, as after a start from an old copy. "
            + "The broker keeps both, and stops copying the partition";
        ReportTierDifference(replica, offset, reason, DamageKind.TierConflict);
    }

    internal void OnTieredRecordsReplaced(Replica replica, long offset)
    {
        const string reason = "tiered storage has other records than this log, though the first ones may be the same. "
            + "An unclean election or a setting has given them up, so the log replaces them";
        ReportTierDifference(replica, offset, reason, DamageKind.LostRecords);
    }

    /// <summary>Reports committed records that a follower has cut, as an empty range at the first of them.</summary>
    internal void OnCommittedRecordsCut(Replica replica, long offset, string reason) =>
        TryAddLossAt(replica, offset, reason, DamageKind.CutByFollower);

    /// <summary>Reports a transaction that is still open where its producer's next one begins.</summary>
    internal void OnMarkerLost(Replica replica, LostMarker marker, long nextFirstOffset)
    {
        var reason = $"producer {marker.ProducerId} has begun its next transaction, whose outcome now applies to both";
        var range = new DamagedRange(marker.FirstOffset, nextFirstOffset, reason);
        AddLoss(new Loss(replica.Id, range, DamageKind.LostMarker, marker));
        ReplicationEvents.MarkerLost(_logger, replica.TopicPartition, marker.FirstOffset, reason);
    }

    /// <summary>Withdraws the reports of the markers that a follower is about to copy.</summary>
    internal void WithdrawFoundMarkers(Replica replica, ReadOnlySpan<byte> batches)
    {
        foreach (var loss in _losses)
        {
            if (loss.Id == replica.Id && loss.Marker is { } marker && marker.IsFoundIn(batches, replica.Log))
            {
                ImmutableInterlocked.Update(ref _losses, losses => losses.Remove(loss));
                ReplicationEvents.MarkerFound(_logger, replica.TopicPartition, loss.Range.From);
            }
        }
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
        var expectedEnd = log.ExpectedEndOffset;
        var end = log.LogEndOffset;
        if (expectedEnd <= end)
        {
            return null;
        }

        var reason = $"the log in {log.Folder} ends before records that it or another replica has had";
        return new DamagedRange(end, expectedEnd, reason);
    }

    private void ReportTierDifference(Replica replica, long offset, string reason, DamageKind kind)
    {
        if (TryAddLossAt(replica, offset, reason, kind))
        {
            ReplicationEvents.DiffersFromTier(_logger, replica.TopicPartition, offset, reason);
        }
    }

    /// <returns>False if the loss is already reported.</returns>
    private bool TryAddLossAt(Replica replica, long offset, string reason, DamageKind kind)
    {
        var loss = new Loss(replica.Id, new DamagedRange(offset, offset, reason), kind);
        if (_losses.Contains(loss))
        {
            return false;
        }

        AddLoss(loss);
        return true;
    }

    private void WithdrawLosses(Replica replica, DamageKind kind) => ImmutableInterlocked.Update(
        ref _losses, losses => losses.RemoveAll(loss => loss.Id == replica.Id && loss.Kind == kind));

    private void AddLoss(Loss loss) => ImmutableInterlocked.Update(ref _losses, losses => losses.Add(loss));

    private static IEnumerable<DamagedRange> GetDamagedRanges(Log log)
    {
        if (FindLostEnd(log) is not { } lostEnd)
        {
            return log.Damage;
        }

        var hint = log.Settings.RemoteStorageEnable
            ? ". If tiered storage fails, repair it first: it may have these records, and the partition waits for it"
            : "";
        return log.Damage.Append(lostEnd with { Reason = lostEnd.Reason + hint });
    }
}
