using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>
/// Supervises the moves that the balancer of any controller has started. All other moves are an operator's and are left
/// alone.
/// </summary>
/// <remarks>
/// The moves are in the metadata, and only their times are here: a new controller begins each wait again. A move is
/// cancelled if its new broker is unregistered, decommissioned, out of room, or absent for <see cref="Timeout"/>.
/// </remarks>
/// <param name="log">Receives messages for the operator, one sentence each.</param>
internal sealed class BalancerMoves(Action<string> log)
{
    /// <summary>How long a partition is left alone after an operator changed its move.</summary>
    public static readonly TimeSpan HoldDuration = TimeSpan.FromMinutes(15);

    /// <summary>How long a move waits for an absent broker. Longer than a restart takes.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    /// <summary>How long a finished move is remembered, so that its partition does not move back.</summary>
    private static readonly TimeSpan MemoryDuration = TimeSpan.FromHours(1);

    /// <summary>How long a broker may need to delete the files of a replica that has moved away.</summary>
    private static readonly TimeSpan DeletionDuration = TimeSpan.FromMinutes(2);

    private Dictionary<(Guid TopicId, int Partition), Tracked> _tracked = [];

    private sealed class Tracked(StoredMove? move)
    {
        /// <summary>Null if an operator has taken the partition over.</summary>
        public StoredMove? Move => move;

        /// <summary>When this controller first saw the move finished or taken over; null while it runs.</summary>
        public TimeSpan? EndedAt { get; set; }

        /// <summary>Since when one of the new brokers has been fenced; null if none is.</summary>
        public TimeSpan? AwaySince { get; set; }
    }

    public bool AreRunning => _tracked.Values.Any(tracked => tracked.EndedAt is null);

    public bool IsRunning(Guid topicId, int partition) =>
        _tracked.GetValueOrDefault((topicId, partition)) is { EndedAt: null };

    /// <summary>Whether an operator recently cancelled or redirected this partition's move.</summary>
    public bool IsHeld(Guid topicId, int partition) =>
        _tracked.GetValueOrDefault((topicId, partition)) is { Move: null };

    /// <summary>Whether the balancer recently moved the partition off this broker.</summary>
    public bool HasLeft(Guid topicId, int partition, int brokerId) =>
        _tracked.GetValueOrDefault((topicId, partition))?.Move?.Left.Contains(brokerId) == true;

    /// <summary>Whether the broker's disks may still hold files of replicas that have moved away.</summary>
    public bool MayBeDeleting(int brokerId, TimeSpan now) => _tracked.Values.Any(
        tracked => now - tracked.EndedAt < DeletionDuration && tracked.Move?.Left.Contains(brokerId) == true);

    /// <summary>The record that marks a move as the balancer's. It must be written with the move's start.</summary>
    public IMessage RecordStart(MetadataImage image, PartitionMove move)
    {
        var key = (move.TopicId, move.Partition);
        var leftEarlier = _tracked.GetValueOrDefault(key)?.Move?.Left ?? [];
        // A broker that was to be emptied may get its replicas back at once if it stays after all.
        var leftNow = move.From.Where(id => !BalancerSettings.IsGoneOrLeaving(image, id));
        var stored = new StoredMove(
            move.To, Adding: [.. move.To.Except(move.From)], Left: [.. leftEarlier.Union(leftNow).Except(move.To)]);
        return BalancerRecords.WriteMove(key, stored);
    }

    /// <summary>Reads the stored moves. The other members reflect the image of the last call.</summary>
    /// <returns>The records that remove the entries that have expired, or no longer match their partition.</returns>
    public List<IMessage> Load(MetadataImage image, TimeSpan now)
    {
        var removals = new List<IMessage>();
        var loaded = new Dictionary<(Guid TopicId, int Partition), Tracked>();
        foreach (var (key, move) in image.Bookkeeping.Moves.OrderBy(entry => entry.Key))
        {
            var known = _tracked.GetValueOrDefault(key);
            var tracked = known is not null && known.Move == move ? known : new Tracked(move);
            if (image.FindTopic(key.TopicId) is { } topic && UpdateState(tracked, topic, key.Partition, now))
            {
                loaded[key] = tracked;
            }
            else
            {
                removals.Add(BalancerRecords.ForgetMove(key));
            }
        }

        _tracked = loaded;
        return removals;
    }

    /// <summary>The records that cancel the moves that cannot finish.</summary>
    /// <param name="isOverbooked">Whether a broker lacks the room for the replicas that it copies.</param>
    public List<IMessage> CancelStuckMoves(
        MetadataImage image, PartitionChanges changes, Func<int, bool> isOverbooked, TimeSpan now)
    {
        var records = new List<IMessage>();
        foreach (var (key, tracked) in _tracked.Where(entry => entry.Value.EndedAt is null))
        {
            var topic = image.TopicsById[key.TopicId];
            var partition = topic.Partitions[key.Partition];
            if (FindReasonToCancel(image, tracked, isOverbooked, now) is { } reason
                && Reassignment.Cancel(partition) is { } reverted
                && changes.ChangePartition(topic, key.Partition, partition, reverted) is { } record)
            {
                records.Add(record);
                records.Add(BalancerRecords.ForgetMove(key));
                var brokers = string.Join(',', partition.AddingReplicas);
                log($"{topic.Name}-{key.Partition}: called off, since one of the brokers {brokers} {reason}");
            }
        }

        return records;
    }

    /// <returns>False if the entry is no longer needed.</returns>
    private bool UpdateState(Tracked tracked, TopicImage topic, int index, TimeSpan now)
    {
        if (tracked.Move is not { } move)
        {
            if (tracked.EndedAt is null)
            {
                tracked.EndedAt = now;
                log($"{topic.Name}-{index}: somebody else called the move off, or sent it elsewhere; "
                    + $"it stays so for {HoldDuration.TotalMinutes} minutes");
            }

            return now - tracked.EndedAt < HoldDuration;
        }

        var partition = topic.Partitions[index];
        if (move.HasEnded(partition))
        {
            tracked.EndedAt ??= now;
            return now - tracked.EndedAt < MemoryDuration;
        }

        return tracked.EndedAt is null && move.IsRunning(partition);
    }

    private static string? FindReasonToCancel(
        MetadataImage image, Tracked tracked, Func<int, bool> isOverbooked, TimeSpan now)
    {
        var adding = tracked.Move!.Adding;
        if (adding.Any(id => BalancerSettings.IsGoneOrLeaving(image, id)))
        {
            return "is gone, or is to be emptied";
        }

        if (adding.Any(isOverbooked))
        {
            return "has no room for it any more";
        }

        if (!adding.Any(id => image.Brokers[id].Fenced))
        {
            tracked.AwaySince = null;
            return null;
        }

        tracked.AwaySince ??= now;
        return now - tracked.AwaySince >= Timeout ? "has been away for too long" : null;
    }
}
