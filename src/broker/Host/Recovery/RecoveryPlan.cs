using Milena.Host.Configuration;
using Milena.Host.Membership;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Quorum;
using Milena.Metadata.Releases;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Tier;

namespace Milena.Host.Recovery;

/// <summary>The snapshot from which a cluster continues without its lost nodes. No I/O.</summary>
/// <remarks>
/// Every survivor computes the same plan from the same exports, so the nodes need not reach each other. Each counter
/// jumps beyond what the lost end of the metadata can have given out.
/// </remarks>
internal sealed class RecoveryPlan
{
    private const int MaxVoters = 3;

    /// <summary>Offsets are also broker epochs.</summary>
    private const long OffsetMargin = 1_000_000;

    /// <summary>Retires all earlier producer ids, because the transactions' log may be older than the others.</summary>
    private const long ProducerIdMargin = ProducerIdRanges.Size;

    /// <summary>A producer id that is this far above the cluster's own was mirrored from another cluster.</summary>
    private const long MaxProducerIdDistance = 100 * ProducerIdMargin;

    /// <param name="survivors">Nodes of one cluster, with distinct ids, in any order.</param>
    /// <param name="tieredTopics">The topics of tiered storage to adopt, as far as the metadata lacks them.</param>
    /// <exception cref="InvalidDataException">The metadata of a survivor cannot be read.</exception>
    public RecoveryPlan(
        IEnumerable<Survivor> survivors, bool forgetsLostNodes, IReadOnlyList<TierTopic>? tieredTopics = null)
    {
        Survivors = [.. survivors.OrderBy(survivor => survivor.NodeId)];
        ForgetsLostNodes = forgetsLostNodes;
        Source = Survivors.MaxBy(survivor => (survivor.Metadata.End.Epoch, survivor.Metadata.End.EndOffset))!;
        SourceImage = Source.Metadata.DecodeImage();

        var previousVoters = Survivors.SelectMany(survivor => survivor.Metadata.DecodeVoters().All).ToList();
        var members = Survivors.Select(survivor => survivor.ToVoter()).ToList();
        LostVoters = [.. previousVoters.ExceptBy(members.Select(member => member.Key), voter => voter.Key)];

        // Former voters come first, because the operator or the cluster has chosen them.
        var ranked = members.OrderByDescending(member => previousVoters.Exists(voter => voter.Key == member.Key));
        Voters = VoterSet.Of(ranked.Take(MaxVoters));
        var nodeIds = SourceImage.Brokers.Keys.Union(Source.Metadata.DecodeVoters().All.Select(voter => voter.Key.Id));
        LostNodeIds = [.. nodeIds.Except(members.Select(member => member.Key.Id)).Order()];

        TieredTopics = tieredTopics ?? [];
        var image = UnlistedTopics.AddTo(
            AdoptedTopics.AddTo(SourceImage, TieredTopics), Source.Metadata.DecodeLineage(), Survivors);
        Partitions = RecoverPartitions(image);
        var offsetsEpoch = AlignOffsetsEpochs();
        Image = image.With(
        [
            // The survivors run this release, and no other node can return with its metadata.
            .. ReleaseFeatures.RaiseLevel(image),
            .. Partitions.Select(partition => partition.Record),
            .. SourceImage.Brokers.Values.SelectMany(CreateBrokerRecords),
            .. Survivors.Select(survivor => AwaitedSurvivors.CreateAwaitRecord(survivor.NodeId)),
            .. LostNodeIds.SelectMany(id => AwaitedSurvivors.EndWait(image, id)),
            .. UpdateLedger(previousVoters).CreateRecords(image),
            SkipProducerIds(),
            .. RecordLosses(image),
            .. ForkIncompleteTopics(image, offsetsEpoch),
        ]);
        Snapshot = ChooseSnapshotId();
        Voters = Voters.WithRecoveryEpoch(Snapshot.Epoch);
    }

    /// <summary>In the order of their ids.</summary>
    public IReadOnlyList<Survivor> Survivors { get; }

    public bool ForgetsLostNodes { get; }

    /// <summary>The survivor with the most current metadata, by Raft's election rule.</summary>
    public Survivor Source { get; }

    public MetadataImage SourceImage { get; }

    public VoterSet Voters { get; }

    public IReadOnlyList<Voter> LostVoters { get; }

    public IEnumerable<HostPort> LostVoterAddresses =>
        LostVoters.Select(voter => new HostPort(voter.Peer.Host, voter.Peer.Port));

    public IReadOnlyList<int> LostNodeIds { get; }

    /// <summary>
    /// The survivors that an earlier recovery has left out. Their logs and the others' have different records at the
    /// same offsets, so one side would be lost.
    /// </summary>
    public IEnumerable<Survivor> FormerMembers => Survivors.Where(
        survivor => survivor.Metadata.DecodeLineage().IsLeftOutBy(Source.Metadata.DecodeLineage())
            && !AwaitedSurvivors.IsAwaited(SourceImage, survivor.NodeId));

    /// <summary>The lost nodes without a vote. The metadata does not name their directories, so any matches.</summary>
    public IEnumerable<Voter> LostObservers => SourceImage.Brokers.Values
        .IntersectBy(LostNodeIds.Except(LostVoters.Select(voter => voter.Key.Id)), broker => broker.Id)
        .SelectMany(ListPossibleReplicas);

    public IReadOnlyList<TierTopic> TieredTopics { get; }

    public IReadOnlyList<RecoveredPartition> Partitions { get; }

    public MetadataImage Image { get; }

    public SnapshotId Snapshot { get; }

    private static IEnumerable<Voter> ListPossibleReplicas(BrokerRegistration broker)
    {
        if (broker.EndPoint(BrokerEndPoint.ClusterListener) is not { } cluster)
        {
            return [];
        }

        // By convention the quorum listens one port above the cluster.
        var quorum = new QuorumEndpoint(VoterList.EndpointName, cluster.Host, (ushort)(cluster.Port + 1));
        return [new Voter(new ReplicaKey(broker.Id, Guid.Empty), [quorum])];
    }

    private List<RecoveredPartition> RecoverPartitions(MetadataImage image)
    {
        var recovery = new PartitionRecovery(Survivors, ForgetsLostNodes);
        return
        [
            .. from topic in image.TopicsById.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal)
               from index in Enumerable.Range(0, topic.Partitions.Length)
               select recovery.Recover(topic, index),
        ];
    }

    /// <summary>Gives the partitions of the groups' offsets one leader epoch, which is above that of each commit.</summary>
    private int AlignOffsetsEpochs()
    {
        var records = Partitions.Where(partition => partition.Partition.Topic == TopicNames.ConsumerOffsets)
            .Select(partition => partition.Record)
            .ToList();
        var epoch = records.Select(record => record.LeaderEpoch).DefaultIfEmpty().Max();
        foreach (var record in records)
        {
            record.LeaderEpoch = epoch;
        }

        return epoch;
    }

    private IReadOnlyList<IMessage> ForkIncompleteTopics(MetadataImage image, int offsetsEpoch)
    {
        var endOffsets = Partitions.GroupBy(partition => partition.Partition.Topic)
            .Where(topic => topic.Any(partition => partition.Outcome != PartitionOutcome.InSync))
            .Where(topic => !TopicNames.IsInternal(topic.Key) && !IsMirrored(topic.First().Record.TopicId))
            .ToDictionary(topic => topic.Key, topic => topic.Select(partition => partition.EndOffset).ToList());
        return RecoveryForks.CreateRecords(image, endOffsets, offsetsEpoch, Source.Metadata.TimestampMs);

        // A mirror fetches the same records again.
        bool IsMirrored(Guid topicId) => image.Mirrors.Find(topicId) is { IsReadOnly: true };
    }

    private IReadOnlyList<IMessage> RecordLosses(MetadataImage image)
    {
        var losses = new ForcedQuorumLosses(image, Source.Metadata.TimestampMs);
        foreach (var (_, outcome, record) in Partitions)
        {
            if (outcome == PartitionOutcome.Empty)
            {
                losses.AddEmptyPartition(record);
            }
            else if (outcome == PartitionOutcome.OutOfSync)
            {
                losses.AddOutOfSyncPartition(record);
            }
        }

        return losses.CreateRecords();
    }

    /// <summary>No broker runs, so all are fenced. Each registers again when it starts.</summary>
    private IEnumerable<IMessage> CreateBrokerRecords(BrokerRegistration broker) =>
        ForgetsLostNodes && LostNodeIds.Contains(broker.Id)
            ? UnregisterBrokerDecision.CreateRemovalRecords(SourceImage, broker)
            : [new BrokerRegistrationChangeRecord { BrokerId = broker.Id, BrokerEpoch = broker.Epoch, Fenced = 1 }];

    /// <summary>Lets the quorum return to its size, also with the survivors whose vote this plan takes.</summary>
    private VoterLedger UpdateLedger(List<Voter> previousVoters)
    {
        var released = previousVoters.Select(voter => voter.Key)
            .Intersect(Survivors.Select(survivor => survivor.ToVoter().Key))
            .Where(key => !Voters.Contains(key));
        var ledger = VoterLedger.Of(SourceImage).Release(released);
        var previousCount = Source.Metadata.DecodeVoters().Count;
        if (ledger.Count is not null || previousCount <= Voters.Count)
        {
            return ledger;
        }

        return ledger with { Count = Math.Max(MaxVoters, previousCount) };
    }

    private ProducerIdsRecord SkipProducerIds()
    {
        var next = SourceImage.NextProducerId;
        var highest = Survivors.SelectMany(survivor => survivor.Logs, (_, log) => log.MaxProducerId)
            .Where(id => id < next + MaxProducerIdDistance)
            .Append(next)
            .Max();
        return new ProducerIdsRecord { BrokerId = -1, BrokerEpoch = -1, NextProducerId = highest + ProducerIdMargin };
    }

    private SnapshotId ChooseSnapshotId()
    {
        var ends = Survivors.SelectMany(survivor => new[] { survivor.Metadata.End, survivor.Metadata.AcknowledgedEnd })
            .ToList();
        byte[] content =
        [
            .. ImageRecords.Of(Image).SelectMany(MetadataRecords.Encode),
            .. Voters.All.SelectMany(voter => voter.Key.DirectoryId.ToByteArray()),
        ];
        var epoch = LogLineage.ChooseRecoveryEpoch(ends.Max(end => end.Epoch), Crc32C.Compute(content));
        return new SnapshotId(ends.Max(end => end.EndOffset) + OffsetMargin, epoch);
    }
}
