using System.Collections.Immutable;
using Milena.Broker.Tests.Metadata.Controller;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Releases;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;
using Milena.Support;
using Milena.Wire;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// The real controller logic without a quorum. The test sets when it decides and when each broker is notified.
/// </summary>
internal sealed class TestController
{
    private const string ClusterId = "cluster";

    private readonly Lock _gate = new();
    private readonly MetadataStore _store = new();
    private readonly List<(IMessage[] Records, int Epoch)> _log = [];
    private readonly Dictionary<int, Listener> _listeners = [];
    private readonly TestSignal _changes = new();
    private readonly ControllerContext _context;
    private short _brokerLevel = ReleaseLevels.Release05;
    private int _quorumEpoch = 1;

    /// <param name="keepsEligibleLeaders">
    /// Whether replicas that left an ISR below the minimum are remembered (KIP-966).
    /// </param>
    public TestController(StaticSettings settings, bool keepsEligibleLeaders = false)
    {
        _context = new ControllerContext(settings, new Random(1), Guid.NewGuid);
        if (!keepsEligibleLeaders)
        {
            // Without this record, the first registration would enable the latest level of every feature.
            Commit(
            [
                new FeatureLevelRecord { Name = Features.MetadataVersionName, FeatureLevel = Features.MetadataVersion },
            ]);
        }
    }

    private sealed class Listener(MetadataStore store)
    {
        public MetadataStore Store => store;
        public int Applied { get; set; }
        public bool IsHeld { get; set; }
    }

    public MetadataImage Image => _store.Current;

    /// <summary>
    /// Completes when the brokers have been notified of a commit, or when <see cref="Hold"/> resumes a broker.
    /// </summary>
    public Task NextChange() => _changes.Next();

    public PartitionRegistration Find(TopicPartition partition) =>
        Image.FindTopic(partition.Topic)!.Find(partition.Partition)!;

    public void CreateTopic(string name, int partitions, int[] replicas)
    {
        var id = Guid.NewGuid();
        Commit([
            new TopicRecord { Name = name, TopicId = id },
            .. Enumerable.Range(0, partitions).Select(index => new PartitionRecord
            {
                PartitionId = index,
                TopicId = id,
                Replicas = [.. replicas],
                Isr = [.. replicas],
                Directories = [.. replicas.Select(broker => Image.Brokers[broker].OnlyDirectory)],
                Leader = replicas[index % replicas.Length],
                LeaderEpoch = 0,
                PartitionEpoch = 0,
            }),
        ]);
    }

    public void Configure(string topic, string name, string value) =>
        Commit(
        [
            new ConfigRecord
            {
                ResourceType = (sbyte)ConfigResourceType.Topic,
                ResourceName = topic,
                Name = name,
                Value = value,
            },
        ]);

    public void ConfigureBroker(int broker, string name, string value) =>
        Commit(
            [
                new ConfigRecord
                {
                    ResourceType = (sbyte)ConfigResourceType.Broker,
                    ResourceName = ConfigResource.Broker(broker).Name,
                    Name = name,
                    Value = value
                }
            ]);

    /// <summary>Sets the default quota for all users.</summary>
    public void SetQuota(string key, double value) =>
        Commit(
        [
            new ClientQuotaRecord
            {
                Entity = [new() { EntityType = "user", EntityName = null }],
                Key = key,
                Value = value,
            },
        ]);

    /// <summary>Makes a topic a mirror's read-only copy. Nothing fetches its records.</summary>
    public void MarkAsMirrored(string name)
    {
        var topic = new MirroredTopic(
            Image.FindTopic(name)!.Id, "mirror", Guid.NewGuid(), MirrorState.Following, Epoch: 0, IsForced: false,
            IsPaused: false);
        Commit([.. MirrorRecords.Write(Image, topic)]);
    }

    public void DeleteTopic(string name) => Commit([new RemoveTopicRecord { TopicId = Image.FindTopic(name)!.Id }]);

    public void Reassign(TopicPartition partition, int[] replicas) =>
        Commit(
        [
            new PartitionChangeRecord
            {
                TopicId = GetTopicId(partition),
                PartitionId = partition.Partition,
                Replicas = [.. replicas],
            },
        ]);

    /// <summary>
    /// Starts a reassignment like <c>kafka-reassign-partitions</c>: old replicas are removed once the new are in sync.
    /// </summary>
    public void BeginReassignment(TopicPartition partition, int[] replicas) =>
        Decide<AlterPartitionReassignmentsResponse>(
            context => AlterPartitionReassignmentsDecision.Decide(
                Image,
                new AlterPartitionReassignmentsRequest
                {
                    Topics =
                    [
                        new()
                        {
                            Name = partition.Topic,
                            Partitions = [new() { PartitionIndex = partition.Partition, Replicas = [.. replicas] }],
                        },
                    ],
                },
                context));

    /// <summary>Registers and unfences a new incarnation of a broker, which may have lost data.</summary>
    public void Register(int broker, MetadataStore store, IReadOnlyList<Guid> directories, long previousEpoch = -1)
    {
        var request = new BrokerRegistrationRequest
        {
            BrokerId = broker,
            ClusterId = ClusterId,
            IncarnationId = Guid.NewGuid(),
            PreviousBrokerEpoch = previousEpoch,
            Listeners = [new() { Name = "PLAINTEXT", Host = "memory", Port = (ushort)broker }],
            Features = Decisions.BrokerFeatures(_brokerLevel),
            LogDirs = [.. directories],
        };
        lock (_gate)
        {
            var response = Decide<BrokerRegistrationResponse>(
                context => RegisterBrokerDecision.Decide(Image, request, context, _log.Count, ClusterId));
            Assert.Equal(ErrorCode.None, response.ErrorCode);
            _listeners[broker] = new Listener(store);
            NotifyListeners();
            Unfence(broker);
        }
    }

    /// <summary>
    /// Gives all brokers this release's level. Until then they keep their losses, as in a rolling upgrade.
    /// </summary>
    public void FinishUpgrade()
    {
        lock (_gate)
        {
            _brokerLevel = ReleaseFeatures.Current;
            var ranges = Features.Supported.Concat(ReleaseFeatures.Registered)
                .Select(feature => new FeatureRange(feature.Name, feature.Min, feature.Max));
            var brokers = Image.Brokers.Values.Select(
                broker => ImageRecords.Of(broker with { Features = [.. ranges] }));
            Commit([.. brokers, .. ReleaseFeatures.RaiseLevel(Image)]);
        }
    }

    public ReportLossesResponse Report(ReportLossesRequest request) =>
        Decide<ReportLossesResponse>(_ => LossDecisions.Report(Image, request));

    public void RemoveListener(int broker)
    {
        lock (_gate)
        {
            _listeners.Remove(broker);
        }
    }

    /// <summary>Continues the metadata log in a new epoch, as a new leader of the quorum does.</summary>
    public void BeginQuorumEpoch()
    {
        lock (_gate)
        {
            _quorumEpoch++;
            Commit([new NoOpRecord()]);
        }
    }

    /// <summary>Hands over a broker's leaderships, as its controlled shutdown does.</summary>
    public void BeginShutdown(int broker) => SendHeartbeat(broker, beat => beat.WantShutDown = true);

    /// <summary>Fences a broker, as if its heartbeats had stopped.</summary>
    public void Fence(int broker) => SendHeartbeat(broker, beat => beat.WantFence = true);

    public void Unfence(int broker) => SendHeartbeat(broker, beat => beat.CurrentMetadataOffset = long.MaxValue);

    /// <summary>Elects a leader. Electing the current leader again starts a new epoch.</summary>
    public void Elect(TopicPartition partition, int leader, bool unclean = false)
    {
        lock (_gate)
        {
            Commit(
                [CreatePartitionChange(GetTopicId(partition), partition.Partition, leader, unclean ? [leader] : null)]);
        }
    }

    /// <summary>Makes a broker the leader if it is in sync.</summary>
    public bool TryElect(TopicPartition partition, int leader)
    {
        lock (_gate)
        {
            var registration = Find(partition);
            if (registration.Isr.Contains(leader) && registration.Leader != leader)
            {
                Elect(partition, leader);
            }

            return registration.Isr.Contains(leader);
        }
    }

    /// <summary>Requests an election like <c>kafka-leader-election --election-type unclean</c>.</summary>
    public void ElectUncleanly(TopicPartition partition) =>
        Decide<ElectLeadersResponse>(context => ElectLeadersDecision.Decide(
            Image,
            new ElectLeadersRequest
            {
                ElectionType = 1,
                TopicPartitions = [new() { Topic = partition.Topic, Partitions = [partition.Partition] }],
            },
            context));

    /// <summary>Pauses or resumes the delivery of metadata changes to a broker.</summary>
    public void Hold(int broker, bool isHeld)
    {
        lock (_gate)
        {
            if (_listeners.TryGetValue(broker, out var listener))
            {
                listener.IsHeld = isHeld;
                NotifyListeners();
            }
        }
    }

    public AlterPartitionResponse Alter(AlterPartitionRequest request) =>
        Decide<AlterPartitionResponse>(context => AlterPartitionDecision.Decide(Image, request, context));

    /// <summary>
    /// Records a broker's replica-to-directory assignments. A replica in an offline directory loses its leadership
    /// and leaves the ISR.
    /// </summary>
    public AssignReplicasToDirsResponse Assign(AssignReplicasToDirsRequest request) =>
        Decide<AssignReplicasToDirsResponse>(
            context => AssignReplicasToDirsDecision.Decide(Image, request, context));

    public BrokerHeartbeatResponse DirectoriesFailed(int broker, IReadOnlyList<Guid> offline) =>
        SendHeartbeat(broker, beat => beat.OfflineLogDirs = [.. offline]);

    private BrokerHeartbeatResponse SendHeartbeat(int broker, Action<BrokerHeartbeatRequest> configure) =>
        Decide<BrokerHeartbeatResponse>(context =>
        {
            var beat = new BrokerHeartbeatRequest { BrokerId = broker, BrokerEpoch = Image.Brokers[broker].Epoch };
            configure(beat);
            return BrokerHeartbeatDecision.Decide(Image, beat, context);
        });

    private TResponse Decide<TResponse>(Func<ControllerContext, Decision> decide)
    {
        lock (_gate)
        {
            var decision = decide(_context);
            Commit([.. decision.Records]);
            return (TResponse)decision.Response;
        }
    }

    private static PartitionChangeRecord CreatePartitionChange(
        Guid topicId, int index, int? leader = null, ImmutableArray<int>? isr = null)
    {
        var record = new PartitionChangeRecord { TopicId = topicId, PartitionId = index };
        if (leader is { } elected)
        {
            record.Leader = elected;
        }

        if (isr is { } members)
        {
            record.Isr = [.. members];
        }

        return record;
    }

    private Guid GetTopicId(TopicPartition partition) => Image.FindTopic(partition.Topic)!.Id;

    private void Commit(IMessage[] records)
    {
        lock (_gate)
        {
            if (records.Length == 0)
            {
                return;
            }

            _store.Apply(records, _log.Count, _quorumEpoch, isSnapshot: false);
            _log.Add((records, _quorumEpoch));
            NotifyListeners();
        }
    }

    private void NotifyListeners()
    {
        foreach (var listener in _listeners.Values.Where(listener => !listener.IsHeld))
        {
            for (; listener.Applied < _log.Count; listener.Applied++)
            {
                var (records, epoch) = _log[listener.Applied];
                listener.Store.Apply(records, listener.Applied, epoch, isSnapshot: false);
            }
        }

        _changes.Notify();
    }
}
