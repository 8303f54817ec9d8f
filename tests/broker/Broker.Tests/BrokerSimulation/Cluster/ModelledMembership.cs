using Milena.Host.Membership;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Protocol;
using Milena.Replication;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// In place of Akka.Cluster and the membership actor. The quorum's leader has a broker fenced whose process has ended,
/// or whose heartbeats and quorum traffic have both stopped. No node is ever downed.
/// </summary>
internal sealed class ModelledMembership(
    SimulatedCluster cluster,
    SimulatedProcess process,
    MetadataReplica metadata,
    ControllerContact contact,
    ModelledRemoting remoting)
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan FencingTimeout = TimeSpan.FromSeconds(2);

    private readonly Dictionary<int, TimeSpan> _lastHeartbeats = [];
    private readonly HashSet<(int BrokerId, long Epoch)> _deadBrokers = [];
    private readonly HashSet<int> _fencing = [];
    private readonly BrokerSilences _silences = new(metadata.Controller.Timeouts);
    private bool _isVoter;

    private int NodeId => process.Machine.Id;

    public void Start()
    {
        process.Repeat(TickInterval, OnTick);
        process.Repeat(metadata.Controller.Timeouts.HeartbeatInterval, SendHeartbeats);

        // A killed process breaks its connections, and its machine refuses new ones.
        process.Killed += () => NotifyPeers(cluster.RunningBrokers, peer => peer.OnProcessEnded);
    }

    public bool IsReachable(BrokerRegistration broker)
    {
        if (broker.Id == NodeId)
        {
            return true;
        }

        var timeouts = metadata.Controller.Timeouts;
        return _lastHeartbeats.TryGetValue(broker.Id, out var last)
            && process.Loop.Now - last < timeouts.HeartbeatInterval + timeouts.Session;
    }

    /// <summary>Only a controller reads the heartbeats, so only the voters get them.</summary>
    private void SendHeartbeats() =>
        NotifyPeers(cluster.RunningBrokers.Where(peer => peer.Membership._isVoter), peer => peer.OnHeartbeat);

    private void NotifyPeers(IEnumerable<SimulatedBroker> brokers, Func<ModelledMembership, Action<int>> selectHandler)
    {
        var peers = brokers.Where(
            peer => peer.Process != process && cluster.Network.IsOpenBothWays(process.Machine, peer.Process.Machine));
        foreach (var peer in peers)
        {
            var handler = selectHandler(peer.Membership);
            cluster.Network.TrySendPacket(
                process.Machine, peer.Process.Machine, () => peer.Process.Post(() => handler(NodeId)));
        }
    }

    private void OnHeartbeat(int brokerId) => _lastHeartbeats[brokerId] = process.Loop.Now;

    private void OnProcessEnded(int brokerId)
    {
        var isStillDown = cluster.NodeOf(brokerId).Process is null;
        if (isStillDown && metadata.Store.Current.Brokers.TryGetValue(brokerId, out var broker))
        {
            _deadBrokers.Add((brokerId, broker.Epoch));
        }
    }

    private void OnTick()
    {
        var status = contact.ObserveQuorum(() => metadata.Quorum.Status);
        _isVoter = status.IsVoter;
        var isLeader = status.LeaderId == NodeId;
        remoting.SetRemoteController(isLeader ? null : status.LeaderId);
        if (isLeader && status.HasLeaderContact)
        {
            FenceAbsentBrokers(status);
        }
    }

    private void FenceAbsentBrokers(QuorumStatus status)
    {
        var others = metadata.Store.Current.Brokers.Values
            .Where(broker => !broker.Fenced && broker.Id != NodeId)
            .ToList();
        _silences.Observe(status, others.Select(broker => broker.Id).ToHashSet());
        foreach (var broker in others)
        {
            var isSilent = !IsReachable(broker) && _silences.FindOverdueTime(broker.Id, () => true) is not null;
            var isAbsent = isSilent || _deadBrokers.Contains((broker.Id, broker.Epoch));
            if (isAbsent && _fencing.Add(broker.Id))
            {
                process.Spawn(() => FenceBrokerAsync(broker));
            }
        }
    }

    private async Task FenceBrokerAsync(BrokerRegistration broker)
    {
        var request = new BrokerHeartbeatRequest { BrokerId = broker.Id, BrokerEpoch = broker.Epoch, WantFence = true };
        try
        {
            var response = await metadata.Controller.RequestAsync<BrokerHeartbeatResponse>(request, FencingTimeout);
            process.Log($"Has fenced broker {broker.Id}: {response.ErrorCode}");
        }
        catch (Exception error) when (ControllerClient.IsNoResponse(error))
        {
            process.Log($"Could not fence broker {broker.Id} yet: {error.Message}");
        }

        _fencing.Remove(broker.Id);
    }
}
