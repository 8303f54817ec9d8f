using System.Collections.Immutable;
using Milena.Host.Membership;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.MultiNode.Tests.Membership;

/// <summary>A cluster as far as <see cref="VoterPlanner"/> sees it. Only the image outlasts a step.</summary>
internal sealed class VoterModel
{
    private static readonly QuorumEndpoint Endpoint = new("CONTROLLER", "host", 1);

    private MetadataImage _settings = MetadataImage.Empty;
    private int _disks;
    private long _nowMs = 100_000;
    private long _leadingSinceMs;

    public VoterModel(int voters, int observers = 0)
    {
        for (var count = 0; count < voters + observers; count++)
        {
            AddNode();
        }

        Voters = [.. Nodes.Take(voters).Select(node => node.Key)];
        Nodes.Take(voters).ToList().ForEach(node => node.HasVoted = true);
    }

    public sealed class Node(int id)
    {
        public int Id => id;

        public ReplicaKey Key { get; set; }

        public string? Rack { get; set; }

        public bool IsRunning { get; set; } = true;

        public bool IsRegistered { get; set; } = true;

        public bool IsLagging { get; set; }

        public bool HasReplicas { get; set; } = true;

        public bool HasVoted { get; set; }

        public bool AutoJoins { get; set; } = true;

        public bool IsDecommissioned { get; set; }
    }

    public List<Node> Nodes { get; } = [];

    public List<ReplicaKey> Voters { get; }

    public int Leader { get; private set; } = 1;

    public IEnumerable<int> VoterIds => Voters.Select(voter => voter.Id).Order();

    public VoterLedger Ledger => VoterLedger.Of(_settings);

    public List<ReplicaKey> WorkingVoters => Voters.FindAll(key => this[key.Id].IsRunning && this[key.Id].Key == key);

    /// <summary>How many more voters may fail; negative without a majority.</summary>
    public int SpareVoters => WorkingVoters.Count - ((Voters.Count / 2) + 1);

    public Node this[int id] => Nodes[id - 1];

    public Node AddNode()
    {
        var node = new Node(Nodes.Count + 1);
        Nodes.Add(node);
        ReplaceDisk(node);
        return node;
    }

    public void ReplaceDisk(Node node)
    {
        node.Key = new ReplicaKey(node.Id, new Guid(++_disks, 0, 0, new byte[8]));
        node.HasVoted = false;
    }

    public void Forget(int id)
    {
        this[id].IsRunning = false;
        this[id].IsRegistered = false;
        this[id].IsDecommissioned = false;
    }

    public void Elect(int id)
    {
        Leader = id;
        _leadingSinceMs = _nowMs;
    }

    public void PassTime() => _nowMs += 60_000;

    public void ChooseVoterCount(int count) =>
        _settings = _settings.With([CreateSetting("", OwnBrokerSettings.Voters, $"{count}")]);

    /// <summary>Takes steps until there is none.</summary>
    /// <returns>The changes of voters, such as <c>-3 +4</c>.</returns>
    public string Settle()
    {
        var changes = new List<string>();
        for (var steps = 0; Step() is { } change; steps++)
        {
            Assert.True(steps < 100, "The voters never come to rest.");
            if (change is VoterChange.Add add)
            {
                changes.Add($"+{add.Node.NodeId}");
            }
            else if (change is VoterChange.Remove remove)
            {
                changes.Add($"-{remove.Voter.Id}");
            }
        }

        return string.Join(' ', changes);
    }

    public VoterChange? Step()
    {
        if (SpareVoters < 0)
        {
            return null;
        }

        if (!WorkingVoters.Exists(voter => voter.Id == Leader))
        {
            Elect(WorkingVoters[0].Id);
        }

        var planner = CreatePlanner();
        var change = planner.ChooseChange(planner.FindNodesToAsk().Select(broker => Respond(this[broker.Id])));
        switch (change)
        {
            case VoterChange.Store store:
                _settings = _settings.With(store.Ledger.CreateRecords(_settings));
                break;
            case VoterChange.Add add:
                Assert.DoesNotContain(add.Node.NodeId, VoterIds);
                Voters.Add(this[add.Node.NodeId].Key);
                this[add.Node.NodeId].HasVoted = true;
                break;
            case VoterChange.Remove remove:
                Assert.True(Voters.Remove(remove.Voter));
                break;
        }

        return change;
    }

    public VoterPlanner CreatePlanner(QuorumRole role = QuorumRole.Leader)
    {
        var observers = Nodes.Where(node => node.IsRunning && !Voters.Contains(node.Key)).Select(node => node.Key);
        List<ReplicaStatus> replicas = [.. Voters.OrderBy(voter => voter.Id).Concat(observers).Select(DescribeReplica)];
        var voters = VoterSet.Of(Voters.Select(key => new Voter(key, [Endpoint])));
        var status = new QuorumStatus(
            role, 1, Leader, null, HasLeaderContact: true, IsVoter: true, HasVoted: true, voters, 5, 0, 5, _nowMs,
            replicas)
        {
            Replaced = QuorumStatus.ReplacedAmong(replicas),
        };
        return new VoterPlanner(status, CreateImage(), _leadingSinceMs);
    }

    private static ConfigRecord CreateSetting(string broker, string name, string value) =>
        new() { ResourceType = (sbyte)ConfigResourceType.Broker, ResourceName = broker, Name = name, Value = value };

    private ReplicaStatus DescribeReplica(ReplicaKey key)
    {
        var node = this[key.Id];
        var lastFetchMs = node.IsRunning && node.Key == key ? _nowMs : -1;
        var isBehind = node.IsLagging && node.Id != Leader;
        return new ReplicaStatus(key, Voters.Contains(key), 5, lastFetchMs, isBehind ? -1 : lastFetchMs);
    }

    private HandshakeResponse Respond(Node node) => new(
        node.Id, node.Key.DirectoryId, "cluster", Endpoint, IsMember: true, KnowsAsker: true, Leader, VoterSet.Empty,
        WouldVote: node.HasVoted ? Ledger.Released.Contains(node.Key) : node.AutoJoins);

    private MetadataImage CreateImage()
    {
        var decommissions = Nodes.Where(node => node.IsDecommissioned)
            .Select(node => CreateSetting($"{node.Id}", OwnBrokerSettings.Decommission, "true"));
        var brokers = Nodes.Where(node => node.IsRegistered).ToImmutableSortedDictionary(
            node => node.Id,
            node => new BrokerRegistration(node.Id, 1, Guid.Empty, [], [], node.Rack, !node.IsRunning, false));
        ImmutableArray<int> holders = [.. Nodes.Where(node => node.HasReplicas).Select(node => node.Id)];
        var topic = new TopicImage("orders", Guid.Empty, [new(holders, [], holders, [], [], [], [], 1, 0, 0)]);
        var image = _settings.With([.. decommissions]);
        return image with { Brokers = brokers, TopicsById = image.TopicsById.Add(topic.Id, topic) };
    }
}
