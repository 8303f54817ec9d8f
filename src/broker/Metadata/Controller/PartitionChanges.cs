using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// Computes the ISR, the eligible leader replicas and the leader of partitions when brokers join, leave or hand over
/// leadership.
/// </summary>
/// <param name="mayLead">
/// Whether a broker may lead after this decision: it is registered, unfenced and not shutting down.
/// </param>
/// <param name="mayElectUncleanly">
/// Whether a partition of a topic, by name, accepts a leader that may lack records rather than have none
/// (<c>unclean.leader.election.enable</c>).
/// </param>
/// <param name="eligible">Computes the eligible leader replicas.</param>
/// <remarks>
/// The rules are KRaft's. Without eligible leader replicas an ISR never becomes empty: its last member stays in it even
/// while absent, because only that replica has all records. With them the ISR can become empty, and its last members
/// are remembered as eligible.
/// </remarks>
internal sealed class PartitionChanges(
    MetadataImage image,
    Func<int, bool> mayLead,
    Func<string, PartitionRegistration, bool> mayElectUncleanly,
    EligibleLeaders eligible)
{
    private const int NoReplica = -1;
    private const sbyte LeaderRecovering = 1;

    /// <summary>
    /// The broker has left or is leaving, with its data intact. It loses all leaderships and leaves each ISR, unless
    /// the ISR must keep its last member.
    /// </summary>
    public IEnumerable<IMessage> BrokerLeft(int brokerId) =>
        from entry in EnumeratePartitions()
        where entry.Partition.Isr.Contains(brokerId) || entry.Partition.Leader == brokerId
        let change = ChangePartition(
            entry.Topic,
            entry.Index,
            entry.Partition,
            entry.Partition with { Isr = RemoveFromIsr(entry.Partition.Isr, brokerId) })
        where change is not null
        select change;

    /// <summary>
    /// The broker may have lost records. It is eligible nowhere and leaves each ISR, unless the ISR must keep its last
    /// member.
    /// </summary>
    public IEnumerable<IMessage> BrokerLostRecords(int brokerId) =>
        from entry in EnumeratePartitions()
        where entry.Partition.Isr.Contains(brokerId)
            || entry.Partition.Leader == brokerId
            || entry.Partition.EligibleLeaderReplicas.Contains(brokerId)
        let wanted = entry.Partition with { Isr = RemoveFromIsr(entry.Partition.Isr, brokerId) }
        let change = ChangePartition(entry.Topic, entry.Index, entry.Partition, wanted, mayLack: brokerId)
        where change is not null
        select change;

    /// <summary>
    /// Some of the broker's log directories are offline. The replicas in them lose leadership and leave the ISR, unless
    /// it must keep its last member.
    /// </summary>
    public IEnumerable<IMessage> DirectoriesFailed(int brokerId) =>
        from entry in EnumeratePartitions()
        where entry.Partition.Isr.Contains(brokerId) || entry.Partition.Leader == brokerId
        where !image.HasOnlineReplica(entry.Partition, brokerId)
        let change = ReplicaFailed(entry.Topic, entry.Index, entry.Partition, brokerId)
        where change is not null
        select change;

    /// <summary>The directory of a broker's replica is offline.</summary>
    /// <returns>Null when nothing changes.</returns>
    public PartitionChangeRecord? ReplicaFailed(
        TopicImage topic, int index, PartitionRegistration partition, int brokerId) =>
        ChangeIsr(topic, index, partition, RemoveFromIsr(partition.Isr, brokerId));

    /// <summary>The broker may lead again: elects leaders for its partitions that have none.</summary>
    public IEnumerable<IMessage> OnBrokerActive(int brokerId) =>
        from entry in EnumeratePartitions()
        where entry.Partition.Leader == PartitionRegistration.NoLeader && entry.Partition.Replicas.Contains(brokerId)
        let change = ChangeIsr(entry.Topic, entry.Index, entry.Partition, entry.Partition.Isr)
        where change is not null
        select change;

    /// <summary>Elects leaders for the partitions that have none, after unclean elections were allowed.</summary>
    public IEnumerable<IMessage> ElectMissingLeaders() =>
        from entry in EnumeratePartitions()
        where entry.Partition.Leader == PartitionRegistration.NoLeader
        let change = ChangeIsr(entry.Topic, entry.Index, entry.Partition, entry.Partition.Isr)
        where change is not null
        select change;

    /// <summary>
    /// Recomputes the eligible replicas after a setting or feature level changed. If the feature was turned off, an
    /// empty ISR is refilled with the formerly eligible replicas.
    /// </summary>
    public IEnumerable<IMessage> EligibilityChanged() =>
        from entry in EnumeratePartitions()
        where !entry.Partition.EligibleLeaderReplicas.IsEmpty || !entry.Partition.LastKnownElr.IsEmpty
        let wanted = entry.Partition with
        {
            Isr = eligible.IsEnabled || !entry.Partition.Isr.IsEmpty ? entry.Partition.Isr : entry.Partition.Holders,
        }
        let change = ChangePartition(entry.Topic, entry.Index, entry.Partition, wanted)
        where change is not null
        select change;

    /// <summary>
    /// Sets a partition's ISR and elects a leader if necessary. Completes a reassignment whose new replicas are all in
    /// sync.
    /// </summary>
    /// <returns>Null when nothing changes.</returns>
    public PartitionChangeRecord? ChangeIsr(
        TopicImage topic, int index, PartitionRegistration previous, ImmutableArray<int> isr) =>
        ChangePartition(topic, index, previous, previous with { Isr = isr });

    /// <summary>Sets a partition's replicas, ISR or both, and elects a leader if necessary.</summary>
    /// <param name="wanted">
    /// Differs from <paramref name="previous"/> only in the replicas (also adding and removing), the ISR and the leader
    /// recovery state.
    /// </param>
    /// <param name="mayLack">A replica that may have lost records.</param>
    /// <returns>Null when nothing changes.</returns>
    public PartitionChangeRecord? ChangePartition(
        TopicImage topic,
        int index,
        PartitionRegistration previous,
        PartitionRegistration wanted,
        int mayLack = NoReplica)
    {
        var withEligibleReplicas = eligible.UpdateEligibleReplicas(
            topic.Name, previous, Reassignment.EndIfDone(wanted), mayLack);
        var withLeader = ElectLeader(topic, previous, withEligibleReplicas, mayLack);
        return CreateChangeRecord(topic, index, previous, withLeader);
    }

    /// <summary>
    /// Keeps the leader if it can. Otherwise tries the ISR, the eligible replicas, and an unclean election.
    /// </summary>
    private PartitionRegistration ElectLeader(
        TopicImage topic, PartitionRegistration previous, PartitionRegistration wanted, int mayLack)
    {
        if (wanted.Isr.Contains(previous.Leader) && MayLead(previous, previous.Leader))
        {
            return wanted with { Leader = previous.Leader };
        }

        var inSyncLeader = FindFirstElectableReplica(previous, wanted, wanted.Isr.Contains);
        if (inSyncLeader != PartitionRegistration.NoLeader)
        {
            return wanted with { Leader = inSyncLeader };
        }

        var eligibleLeader = FindFirstElectableReplica(previous, wanted, wanted.EligibleLeaderReplicas.Contains);
        if (eligibleLeader != PartitionRegistration.NoLeader)
        {
            // An eligible replica holds all committed records. Later records on other replicas were never acknowledged
            // to an acks=all producer.
            return eligible.UpdateEligibleReplicas(
                topic.Name, previous, wanted with { Leader = eligibleLeader, Isr = [eligibleLeader] }, mayLack);
        }

        // An unclean election loses the records that only the absent ISR members have, so the topic must allow it.
        var uncleanLeader = FindFirstElectableReplica(
            previous, wanted, replica => MayLeadUncleanly(topic, wanted, replica));
        if (uncleanLeader == PartitionRegistration.NoLeader)
        {
            return wanted with { Leader = PartitionRegistration.NoLeader };
        }

        return wanted with
        {
            Leader = uncleanLeader,
            Isr = [uncleanLeader],
            EligibleLeaderReplicas = [],
            LastKnownElr = [],
            LeaderRecoveryState = LeaderRecovering,
        };
    }

    /// <summary>
    /// Gives up the records of a partition whose replicas were all in log directories that their brokers no longer
    /// have. The first replica starts empty in a working directory.
    /// </summary>
    /// <returns>Null if a replica may still have records: its directory works, or its broker is absent.</returns>
    public PartitionChangeRecord? AcceptLoss(TopicImage topic, int index, PartitionRegistration previous)
    {
        if (!previous.Replicas.All(
            replica => mayLead(replica)
                && !image.HasOnlineReplica(previous, replica)
                && !image.Brokers[replica].LogDirectories.IsEmpty))
        {
            return null;
        }

        var first = previous.Replicas[0];
        var placed =
            previous with { Directories = previous.Directories.SetItem(0, image.Brokers[first].LogDirectories[0]) };
        var record = ChangePartition(topic, index, placed, placed with { Isr = [first] });
        record?.Directories = [.. placed.Directories];
        return record;
    }

    /// <summary>Makes the preferred replica the leader, if it can lead and does not yet.</summary>
    public PartitionChangeRecord? ElectPreferredLeader(TopicImage topic, int index, PartitionRegistration previous)
    {
        var preferred = previous.Replicas[0];
        if (preferred != previous.Leader && previous.Isr.Contains(preferred) && MayLead(previous, preferred))
        {
            return CreateChangeRecord(topic, index, previous, previous with { Leader = preferred });
        }

        return null;
    }

    /// <summary>
    /// Handles a replica whose disk is full. A leader stays in the ISR and hands over to the next in-sync replica. The
    /// order is round-robin, so that all replicas get a turn if the new leader's disk is full too. A follower leaves
    /// the ISR at once, because its leader would remove it only after <c>replica.lag.time.max.ms</c>.
    /// </summary>
    /// <returns>Null if no other replica can take over.</returns>
    public PartitionChangeRecord? OnDiskFull(TopicImage topic, int index, PartitionRegistration previous, int replica)
    {
        if (previous.Leader != replica)
        {
            if (previous.Leader != PartitionRegistration.NoLeader && previous.Isr.Contains(previous.Leader))
            {
                return ChangeIsr(topic, index, previous, previous.Isr.Remove(replica));
            }

            return null;
        }

        var leaderPosition = previous.Replicas.IndexOf(replica);
        var next = previous.Replicas.Skip(leaderPosition + 1)
            .Concat(previous.Replicas.Take(leaderPosition))
            .Where(other => previous.Isr.Contains(other) && MayLead(previous, other))
            .Append(PartitionRegistration.NoLeader).First();
        return next != PartitionRegistration.NoLeader
            ? CreateChangeRecord(topic, index, previous, previous with { Leader = next })
            : null;
    }

    private IEnumerable<(TopicImage Topic, int Index, PartitionRegistration Partition)> EnumeratePartitions() =>
        from topic in image.TopicsById.Values
        from index in Enumerable.Range(0, topic.Partitions.Length)
        select (topic, index, topic.Partitions[index]);

    /// <summary>
    /// Whether a replica may win an unclean election. Normally the topic must allow that. If no replica is known to
    /// have all records, the last known leader is allowed anyway, because it may still have them.
    /// </summary>
    private bool MayLeadUncleanly(TopicImage topic, PartitionRegistration partition, int replica) =>
        mayElectUncleanly(topic.Name, partition)
        || (partition.Isr.IsEmpty
            && partition.EligibleLeaderReplicas.IsEmpty
            && partition.LastKnownElr.Contains(replica));

    private ImmutableArray<int> RemoveFromIsr(ImmutableArray<int> isr, int brokerId)
    {
        var remainingIsr = isr.Remove(brokerId);
        return remainingIsr.IsEmpty && !eligible.IsEnabled ? isr : remainingIsr;
    }

    /// <summary>Whether the broker may lead and its replica's log directory is online.</summary>
    private bool MayLead(PartitionRegistration previous, int brokerId) =>
        mayLead(brokerId) && image.HasOnlineReplica(previous, brokerId);

    private int FindFirstElectableReplica(
        PartitionRegistration previous, PartitionRegistration wanted, Func<int, bool> isCandidate)
    {
        foreach (var replica in wanted.Replicas)
        {
            if (isCandidate(replica) && MayLead(previous, replica))
            {
                return replica;
            }
        }

        return PartitionRegistration.NoLeader;
    }

    private PartitionChangeRecord? CreateChangeRecord(
        TopicImage topic, int index, PartitionRegistration previous, PartitionRegistration wanted)
    {
        var record = new PartitionChangeRecord
        {
            TopicId = topic.Id,
            PartitionId = index,
            Isr = ToListIfChanged(previous.Isr, wanted.Isr),
            Replicas = ToListIfChanged(previous.Replicas, wanted.Replicas),
            AddingReplicas = ToListIfChanged(previous.AddingReplicas, wanted.AddingReplicas),
            RemovingReplicas = ToListIfChanged(previous.RemovingReplicas, wanted.RemovingReplicas),
            EligibleLeaderReplicas = ToListIfChanged(previous.EligibleLeaderReplicas, wanted.EligibleLeaderReplicas),
            LastKnownElr = ToListIfChanged(previous.LastKnownElr, wanted.LastKnownElr),
        };
        if (record.Replicas is { } replicas)
        {
            record.Directories = replicas.ConvertAll(
                id => previous.Replicas.Contains(id) ? previous.DirectoryOf(id) : GetOnlyDirectory(id));
        }

        // Setting the leader, even to the same broker, starts a new leader epoch. Do that also when a replica is
        // removed, so that the new epoch fences the removed replica.
        if (wanted.Leader != previous.Leader || previous.Replicas.Any(replica => !wanted.Replicas.Contains(replica)))
        {
            record.Leader = wanted.Leader;
        }
        else if (
            record is { Isr: null, Replicas: null, AddingReplicas: null, RemovingReplicas: null, EligibleLeaderReplicas: null, LastKnownElr: null }
            && wanted.LeaderRecoveryState == previous.LeaderRecoveryState)
        {
            return null;
        }

        if (wanted.LeaderRecoveryState != previous.LeaderRecoveryState)
        {
            record.LeaderRecoveryState = wanted.LeaderRecoveryState;
        }

        return record;
    }

    private Guid GetOnlyDirectory(int brokerId) =>
        image.Brokers.GetValueOrDefault(brokerId)?.OnlyDirectory ?? DirectoryIds.Unassigned;

    private static List<int>? ToListIfChanged(ImmutableArray<int> previous, ImmutableArray<int> wanted) =>
        wanted.AsSpan().SequenceEqual(previous.AsSpan()) ? null : [.. wanted];
}
