using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Broker.Tests.Metadata.Controller;

/// <summary>Seeded requests, valid or not, that change four brokers and the partitions of one topic.</summary>
internal sealed class RandomRequests(int seed)
{
    private const int Brokers = 4;
    private const string Topic = "orders";

    private readonly Random _random = new(seed);
    private readonly ControllerContext _context = Decisions.Context();

    public static MetadataImage CreateCluster()
    {
        var brokers = Enumerable.Range(1, Brokers).Select(id => Images.Broker(id)).ToList();
        brokers.ForEach(
            broker => broker.Features = [new() { Name = Features.EligibleLeadersName, MaxSupportedVersion = 1 }]);
        return Images.Of(
        [
            .. brokers,
            new FeatureLevelRecord { Name = Features.MetadataVersionName, FeatureLevel = Features.MetadataVersion },
            Images.Topic(Topic, Images.Orders),
            Images.Partition(Images.Orders, 0, 1, 2, 3),
        ]);
    }

    public Decision DecideNext(MetadataImage image)
    {
        var brokerId = NextBrokerId();
        var partition = _random.Next(image.FindTopic(Topic)!.Partitions.Length);
        return _random.Next(40) switch
        {
            0 => UnregisterBrokerDecision.Decide(image, new() { BrokerId = brokerId }, _context),
            1 => CreatePartitionsDecision.Decide(
                image, new() { Topics = [new() { Name = Topic, Count = 2, Assignments = null }] }, _context),
            < 5 => RegisterBroker(image, brokerId),
            < 18 => SendHeartbeat(image, brokerId),
            < 24 => ProposeIsr(image, partition),
            < 29 => ReassignPartition(image, partition),
            < 32 => AssignDirectory(image, brokerId, partition),
            < 35 => ElectLeadersDecision.Decide(
                image, new() { ElectionType = (sbyte)_random.Next(3), TopicPartitions = null }, _context),
            < 37 => SetTopicConfig(image, "min.insync.replicas", Pick("0", "1", "2", "3")),
            37 => SetTopicConfig(image, "unclean.leader.election.enable", Pick("true", "false", "false")),
            _ => ToggleEligibleLeaders(image),
        };
    }

    private Decision RegisterBroker(MetadataImage image, int brokerId)
    {
        var request = new BrokerRegistrationRequest
        {
            BrokerId = brokerId,
            ClusterId = "",
            IncarnationId = _context.NewId(),
            PreviousBrokerEpoch = Pick(-1, EpochOf(image, brokerId)),
            LogDirs = [.. new[] { NextDirectory(brokerId), NextDirectory(brokerId) }.Distinct()],
            Features = Decisions.BrokerFeatures(),
        };
        return RegisterBrokerDecision.Decide(image, request, _context, image.Offset + 1, clusterId: "");
    }

    private Decision SendHeartbeat(MetadataImage image, int brokerId)
    {
        var kind = _random.Next(10);
        var request = new BrokerHeartbeatRequest
        {
            BrokerId = brokerId,
            BrokerEpoch = EpochOf(image, brokerId),
            CurrentMetadataOffset = image.Offset,
            WantFence = kind == 0,
            WantShutDown = kind == 1,
            OfflineLogDirs = kind == 2 ? [NextDirectory(brokerId)] : [],
        };
        return BrokerHeartbeatDecision.Decide(image, request, _context);
    }

    private Decision ProposeIsr(MetadataImage image, int index)
    {
        var partition = image.FindTopic(Topic)!.Partitions[index];
        var proposal = new AlterPartitionRequest.PartitionData
        {
            PartitionIndex = index,
            LeaderEpoch = partition.LeaderEpoch,
            PartitionEpoch = partition.PartitionEpoch,
            NewIsr =
            [
                .. Pick(partition.Replicas, partition.Isr.Add(NextBrokerId()), partition.Isr.Remove(NextBrokerId())),
            ],
        };
        var request = new AlterPartitionRequest
        {
            BrokerId = partition.Leader,
            BrokerEpoch = EpochOf(image, partition.Leader),
            Topics = [new() { TopicId = Images.Orders, Partitions = [proposal] }],
        };
        return AlterPartitionDecision.Decide(image, request, _context);
    }

    private Decision ReassignPartition(MetadataImage image, int index)
    {
        var target = Enumerable.Range(0, _random.Next(4)).Select(_ => NextBrokerId()).ToList();
        var cancels = _random.Next(4) == 0;
        var request = new AlterPartitionReassignmentsRequest
        {
            AllowReplicationFactorChange = true,
            Topics =
            [
                new()
                {
                    Name = Topic,
                    Partitions = [new() { PartitionIndex = index, Replicas = cancels ? null : target }],
                },
            ],
        };
        return AlterPartitionReassignmentsDecision.Decide(image, request, _context);
    }

    private Decision AssignDirectory(MetadataImage image, int brokerId, int index)
    {
        var directory = Pick(NextDirectory(brokerId), NextDirectory(brokerId), DirectoryIds.Lost, DirectoryIds.NoSpace);
        var request = new AssignReplicasToDirsRequest
        {
            BrokerId = brokerId,
            BrokerEpoch = EpochOf(image, brokerId),
            Directories =
            [
                new()
                {
                    Id = directory,
                    Topics = [new() { TopicId = Images.Orders, Partitions = [new() { PartitionIndex = index }] }],
                },
            ],
        };
        return AssignReplicasToDirsDecision.Decide(image, request, _context);
    }

    private Decision SetTopicConfig(MetadataImage image, string name, string value)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)ConfigResourceType.Topic,
                    ResourceName = Topic,
                    Configs = [new() { Name = name, Value = value }],
                },
            ],
        };
        return AlterConfigsDecision.Decide(image, request, _context);
    }

    private Decision ToggleEligibleLeaders(MetadataImage image)
    {
        const sbyte upgrade = 1;
        const sbyte downgrade = 2;
        UpdateFeaturesRequest.FeatureUpdateKey update = Features.KeepsEligibleLeaders(image)
            ? new() { Feature = Features.EligibleLeadersName, MaxVersionLevel = 0, UpgradeType = downgrade }
            : new() { Feature = Features.EligibleLeadersName, MaxVersionLevel = 1, UpgradeType = upgrade };
        return UpdateFeaturesDecision.Decide(image, new() { FeatureUpdates = [update] }, _context);
    }

    private static long EpochOf(MetadataImage image, int brokerId) =>
        image.Brokers.GetValueOrDefault(brokerId)?.Epoch ?? -1;

    private int NextBrokerId() => _random.Next(1, Brokers + 1);

    private Guid NextDirectory(int brokerId) => new(brokerId, (short)_random.Next(1, 3), 0, new byte[8]);

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];
}
