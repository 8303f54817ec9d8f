using System.Globalization;
using Milena.Broker.Tests.Metadata.Controller;
using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Settings;

namespace Milena.Broker.Tests.Replication;

/// <summary>One partition of a model cluster that keeps eligible leader replicas, step by step.</summary>
internal sealed class EligibleLeadersRun
{
    private const string MinInSync = "min.insync.replicas";
    private const string Topic = "orders";
    private static readonly Guid TopicId = new("11111111-0000-0000-0000-000000000001");

    private readonly Random _random;
    private readonly ControllerContext _context;
    private readonly ConfigResolver _configs = new(StaticSettings.Defaults, brokerId: -1);
    private readonly List<MetadataImage> _history = [MetadataImage.Empty];
    private readonly Dictionary<int, ModelBroker> _brokers = Enumerable.Range(1, 4)
        .ToDictionary(id => id, id => new ModelBroker(id));
    private readonly Dictionary<int, int> _appliedImageIndex = [];
    private readonly Queue<(ModelBroker Leader, long BrokerEpoch, IsrProposal Proposal)> _proposals = new();
    private readonly List<(ModelBroker Leader, IsrProposal Proposal, IsrResponse Response, int Heard)> _responses = [];
    private readonly List<(int Epoch, int Number)> _committed = [];
    private readonly List<string> _stepLog = [];
    private int _uncleanEpoch;
    private int _lastRecordNumber;
    private long _nowMs;

    public EligibleLeadersRun(Random random)
    {
        _random = random;
        _context = new ControllerContext(StaticSettings.Defaults, random, Guid.NewGuid);
        foreach (var broker in _brokers.Values)
        {
            _appliedImageIndex[broker.Id] = 0;
            Register(broker);
            SendHeartbeat(broker, new());
        }

        Commit([
            new TopicRecord { Name = Topic, TopicId = TopicId },
            new PartitionRecord
            {
                TopicId = TopicId, PartitionId = 0, LeaderEpoch = 0, PartitionEpoch = 0, Replicas = [1, 2, 3],
                Isr = [1, 2, 3], Leader = 1,
                Directories = [Guid.Empty, Guid.Empty, Guid.Empty]
            },
        ]);
        SetMinInSync("2");
    }

    public PartitionRegistration Partition => Image.FindTopic(Topic)!.Partitions[0];

    public int ElectionsOfEligible { get; private set; }

    /// <summary>The number of records ever committed, including those later lost in unclean elections.</summary>
    public int EverCommitted { get; private set; }

    private MetadataImage Image => _history[^1];

    private IEnumerable<ModelBroker> Running => _brokers.Values.Where(broker => broker.IsRunning);

    public void Step()
    {
        _nowMs += _random.Next(3);
        var broker = _brokers[_random.Next(1, 5)];
        var leaders = Running.Where(modelBroker => modelBroker.Leader is not null).ToList();
        var leader = leaders.Count > 0 ? leaders[_random.Next(leaders.Count)] : broker;
        switch (_random.Next(72))
        {
            case < 12:
                Append(leader);
                break;
            case < 30:
                Fetch(broker);
                break;
            case < 46:
                DeliverMetadata(broker, _random.Next(1, 8));
                break;
            case < 50:
                ProposeIsr(leader);
                break;
            case < 54:
                DecideNextProposal();
                break;
            case < 57:
                DeliverIsrResponse();
                break;
            case 57:
                RunStep($"{broker.Id} is fenced", () => SendHeartbeat(broker, new() { WantFence = true }));
                break;
            case < 69:
                RegisterOrUnfence(broker);
                break;
            case 69:
                Stop(broker);
                break;
            case 70:
                SetMinInSync(_random.Next(1, 4).ToString(CultureInfo.InvariantCulture));
                break;
            default:
                Reassign();
                break;
        }
    }

    public void Check(string when)
    {
        foreach (var leader in Running.Where(broker => broker.Leader?.LeaderEpoch >= _uncleanEpoch))
        {
            var shared = ModelBroker.CountCommonPrefix(_committed, leader.Log);
            if (shared < Math.Min(_committed.Count, leader.HighWatermark))
            {
                Assert.Fail(
                    $"{when}: {leader.Id} leads and shows other records than were committed, after\n{RecentSteps}");
            }

            var before = _committed.Count;
            _committed.AddRange(leader.Log.Take((int)leader.HighWatermark).Skip(before));
            EverCommitted += _committed.Count - before;
        }

        foreach (var member in Partition.Isr.Union(Partition.EligibleLeaderReplicas)
            .Select(id => _brokers[id])
            .Where(broker => !broker.MayHaveLostData))
        {
            if (ModelBroker.CountCommonPrefix(_committed, member.Log) != _committed.Count)
            {
                Assert.Fail(
                    $"{when}: {member.Id} lacks some of {_committed.Count} committed records, with {member.Log.Count} of its own, after\n{RecentSteps}");
            }
        }

        Assert.All(Partition.EligibleLeaderReplicas, eligible => Assert.DoesNotContain(eligible, Partition.Isr));
        Assert.All(Partition.EligibleLeaderReplicas, eligible => Assert.Contains(eligible, Partition.Replicas));
    }

    private string RecentSteps => string.Join('\n', _stepLog.TakeLast(40));

    private void RunStep(string what, Action action)
    {
        var before = Partition;
        action();
        if (ReferenceEquals(before, Partition))
        {
            _stepLog.Add(what);
            return;
        }

        var replicas = string.Join(',', Partition.Replicas);
        var isr = string.Join(',', Partition.Isr);
        var eligible = string.Join(',', Partition.EligibleLeaderReplicas);
        _stepLog.Add($"{what}: replicas {replicas}, in sync {isr}, eligible {eligible}, "
            + $"leader {Partition.Leader} in epoch {Partition.LeaderEpoch}");
    }

    private void Append(ModelBroker broker)
    {
        if (broker.Leader is { } leader)
        {
            broker.Log.Add((leader.LeaderEpoch, ++_lastRecordNumber));
            leader.Appended(broker.Log.Count);
            broker.LearnHighWatermark();
        }
    }

    private void Fetch(ModelBroker follower)
    {
        if (!follower.IsRunning || !follower.IsRegistered || FindPartition(follower.AppliedImage) is not { } known)
        {
            return;
        }

        if (_brokers.GetValueOrDefault(known.Leader) is not { Leader: { } leader } from || from == follower)
        {
            return;
        }

        // The leader accepts a fetch only with its own leader epoch and the broker epoch that it knows.
        if (leader.LeaderEpoch == known.LeaderEpoch
            && known.Replicas.Contains(follower.Id)
            && from.AppliedImage.Brokers.GetValueOrDefault(follower.Id)?.Epoch == follower.BrokerEpoch)
        {
            RunStep($"{follower.Id} fetches from {from.Id}", () => follower.Fetch(from, _random.Next(4), _nowMs));
        }
    }

    private void DeliverMetadata(ModelBroker broker, int images)
    {
        for (; broker.IsRunning && images > 0 && _appliedImageIndex[broker.Id] < _history.Count - 1; images--)
        {
            var image = _history[++_appliedImageIndex[broker.Id]];
            if (FindPartition(image) is { } partition)
            {
                RunStep(
                    $"{broker.Id} hears of {_appliedImageIndex[broker.Id]}",
                    () => broker.ApplyMetadata(image, partition, GetMinInSync(image), _nowMs));
            }
        }
    }

    private void ProposeIsr(ModelBroker broker)
    {
        if (broker.Leader?.Propose(_nowMs) is { } proposal)
        {
            _proposals.Enqueue((broker, broker.BrokerEpoch, proposal));
            broker.LearnHighWatermark();
        }
    }

    private void DecideNextProposal()
    {
        if (!_proposals.TryDequeue(out var pending))
        {
            return;
        }

        var request = new AlterPartitionRequest
        {
            BrokerId = pending.Leader.Id,
            BrokerEpoch = pending.BrokerEpoch,
            Topics = [new() { TopicId = TopicId, Partitions = [new()
            {
                LeaderEpoch = pending.Proposal.LeaderEpoch,
                PartitionEpoch = pending.Proposal.PartitionEpoch,
                NewIsrWithEpochs =
                [
                    .. pending.Proposal.Isr.Select(
                        member => new AlterPartitionRequest.BrokerState
                        {
                            BrokerId = member.BrokerId,
                            BrokerEpoch = member.BrokerEpoch,
                        })
                ],
            }] }],
        };
        RunStep(
            $"{pending.Leader.Id} asks for {string.Join(',', pending.Proposal.Isr.Select(member => member.BrokerId))}",
            () =>
            {
                var decision = AlterPartitionDecision.Decide(Image, request, _context);
                Commit(decision.Records);
                if (decision.Response is AlterPartitionResponse { ErrorCode: ErrorCode.None } response)
                {
                    var partition = response.Topics[0].Partitions[0];
                    _responses.Add(
                        (pending.Leader, pending.Proposal,
                            new IsrResponse(
                                partition.ErrorCode,
                                partition.LeaderEpoch,
                                partition.PartitionEpoch,
                                [.. partition.Isr]),
                            _history.Count - 1));
                }
            });
    }

    /// <summary>
    /// Delivers a random pending response. It may reach the replica before the matching metadata update does.
    /// </summary>
    private void DeliverIsrResponse()
    {
        if (_responses.Count == 0)
        {
            return;
        }

        var (broker, proposal, response, heard) = _responses[_random.Next(_responses.Count)];
        _responses.RemoveAll(entry => ReferenceEquals(entry.Proposal, proposal));
        if (broker.Leader is { } leader)
        {
            RunStep($"{broker.Id} is answered {response.Error}", () =>
            {
                leader.RaiseMinInSyncReplicas(
                    GetMinInSync(
                        _history[_random.Next(Math.Max(heard, _appliedImageIndex[broker.Id]), _history.Count)]));
                leader.OnResponse(proposal, response, _nowMs);
                broker.LearnHighWatermark();
            });
        }
    }

    private void RegisterOrUnfence(ModelBroker broker)
    {
        var stoppedBroker = _brokers.Values.FirstOrDefault(candidate => !candidate.IsRunning);
        if (stoppedBroker is not null && _random.Next(2) == 0)
        {
            broker = stoppedBroker;
        }

        if (!broker.IsRunning)
        {
            RunStep($"{broker.Id} registers, after {broker.CleanEpoch}", () => Register(broker));
        }
        else
        {
            RunStep($"{broker.Id} comes", () => SendHeartbeat(broker, new()));
        }
    }

    private void Stop(ModelBroker broker)
    {
        if (!broker.IsRunning)
        {
            return;
        }

        var isClean = _random.Next(2) == 0;
        if (isClean && _random.Next(3) > 0)
        {
            RunStep($"{broker.Id} leaves", () => SendHeartbeat(broker, new() { WantShutDown = true }));
        }

        broker.Stop(isClean);
        if (!isClean && _random.Next(2) == 0)
        {
            var kept = _random.Next(broker.Log.Count + 1);
            broker.Log.RemoveRange(kept, broker.Log.Count - kept);
            broker.HighWatermark = Math.Min(broker.HighWatermark, kept);
        }

        _stepLog.Add($"{broker.Id} stops{(isClean ? "" : ", uncleanly")}, with {broker.Log.Count} records");
    }

    private void Register(ModelBroker broker)
    {
        var request = new BrokerRegistrationRequest
        {
            BrokerId = broker.Id,
            ClusterId = "cluster",
            IncarnationId = Guid.NewGuid(),
            PreviousBrokerEpoch = broker.CleanEpoch,
            LogDirs = [new Guid(broker.Id, 0, 0, new byte[8])],
            Features = Decisions.BrokerFeatures(),
        };
        var decision = RegisterBrokerDecision.Decide(Image, request, _context, _history.Count, "cluster");
        Assert.Equal(ErrorCode.None, ((BrokerRegistrationResponse)decision.Response).ErrorCode);
        broker.IsRunning = true;
        broker.BrokerEpoch = ((BrokerRegistrationResponse)decision.Response).BrokerEpoch;
        broker.CleanEpoch = -1;
        broker.MayHaveLostData = false;
        Commit(decision.Records);
    }

    private void SendHeartbeat(ModelBroker broker, BrokerHeartbeatRequest request)
    {
        request.BrokerId = broker.Id;
        request.BrokerEpoch = broker.BrokerEpoch;
        request.CurrentMetadataOffset = _history.Count;
        Commit(BrokerHeartbeatDecision.Decide(Image, request, _context).Records);
    }

    private void SetMinInSync(string minInSync) => RunStep($"{minInSync} have to be in sync", () =>
    {
        var resource = _random.Next(3) == 0 ? ConfigResource.AllBrokers : ConfigResource.Topic(Topic);
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)resource.Type,
                    ResourceName = resource.Name,
                    Configs = [new() { Name = MinInSync, Value = minInSync }],
                }
            ],
        };
        Commit(AlterConfigsDecision.Decide(Image, request, _context).Records);
    });

    private void Reassign()
    {
        List<int>? target = _random.Next(5) == 0
            ? null
            : [.. Enumerable.Range(1, 4).OrderBy(_ => _random.Next()).Take(_random.Next(1, 5))];
        RunStep(
            $"moved to {(target is null ? "where it was" : string.Join(',', target))}",
            () => Commit(AlterPartitionReassignmentsDecision.Decide(
                Image,
                new() { Topics = [new() { Name = Topic, Partitions = [new() { Replicas = target }] }] },
                _context).Records));
    }

    private void Commit(IReadOnlyCollection<IMessage> records)
    {
        if (records.Count == 0)
        {
            return;
        }

        var previous = FindPartition(Image);
        var delta = new MetadataDelta(Image);
        foreach (var record in records)
        {
            delta.Replay(record);
        }

        _history.Add(delta.Apply(_history.Count, epoch: 1));
        if (previous is not null
            && Partition.Leader != previous.Leader
            && Partition.Leader != PartitionRegistration.NoLeader)
        {
            RecordElection(previous);
        }
    }

    private void RecordElection(PartitionRegistration previous)
    {
        if (previous.EligibleLeaderReplicas.Contains(Partition.Leader))
        {
            ElectionsOfEligible++;
        }
        else if (!previous.Isr.Contains(Partition.Leader))
        {
            // An unclean election: committed records that the new leader lacks are lost.
            var shared = ModelBroker.CountCommonPrefix(_committed, _brokers[Partition.Leader].Log);
            _committed.RemoveRange(shared, _committed.Count - shared);
            _uncleanEpoch = Partition.LeaderEpoch;
        }
    }

    private int GetMinInSync(MetadataImage image) =>
        int.Parse(_configs.TopicValue(image, Topic, MinInSync)!, CultureInfo.InvariantCulture);

    private static PartitionRegistration? FindPartition(MetadataImage image) => image.FindTopic(Topic)?.Partitions[0];
}
