using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Host.Membership;

/// <summary>
/// Runs on the quorum's leader. Asks the controller to fence absent brokers, and later marks their nodes as Down in the
/// Akka cluster.
/// </summary>
/// <param name="owner">
/// The only actor that uses this class. It receives <see cref="Probed"/> and <see cref="FencingEnded"/>, and must pass
/// them to this class.
/// </param>
internal sealed class AbsentBrokers(
    MembershipActor.Dependencies node, ActorSystem system, IActorRef owner, ILoggingAdapter logger)
{
    /// <param name="IsGone">True if the machine refuses connections at that address.</param>
    public sealed record Probed(Address Address, bool IsGone) : INoSerializationVerificationNeeded;

    public sealed record FencingEnded(int BrokerId) : INoSerializationVerificationNeeded;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The time before an unreachable node is downed. An isolated quorum leader steps down sooner, so it cannot down
    /// the nodes that replace it.
    /// </summary>
    private static readonly TimeSpan DownAfter = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Replaces <see cref="DownAfter"/> for an unfenced broker whose quorum traffic still arrives. Akka's connection
    /// can stay silent long after a network link has recovered.
    /// </summary>
    private static readonly TimeSpan DownWithQuorumContactAfter = TimeSpan.FromSeconds(30);

    private readonly FailureTimeouts _timeouts = node.Configuration.Timeouts;
    private readonly DeadBrokers _deadBrokers = new(node.Time, node.Configuration.Timeouts);
    private readonly HashSet<int> _fencing = [];
    private readonly HashSet<Address> _probing = [];
    private readonly Dictionary<UniqueAddress, long> _unreachableSince = [];

    /// <summary>
    /// The members whose address has refused a connection. A later process at that address is another member.
    /// </summary>
    private readonly HashSet<UniqueAddress> _terminatedMembers = [];

    private IEnumerable<UniqueAddress> Members =>
        Cluster.Get(system).State.Members.Select(member => member.UniqueAddress);

    public void Check(QuorumStatus status)
    {
        var presence = Presence.SeenFrom(system, status);
        FenceAbsentBrokers(presence);
        DownUnreachable(presence, hasQuorumContact: broker => !presence.IsAbsent(broker, _timeouts.QuorumSilence));
    }

    /// <summary>Downs nodes on behalf of a leader that is not a member yet.</summary>
    /// <remarks>
    /// A follower cannot see other nodes' quorum traffic. It therefore assumes that every node is in contact with the
    /// leader, unless that node's process is known to have ended.
    /// </remarks>
    public void DownUnreachable(QuorumStatus status)
    {
        _terminatedMembers.IntersectWith(Members);
        DownUnreachable(
            Presence.SeenFrom(system, status),
            hasQuorumContact: broker => _terminatedMembers.All(ended => ended.Address != NodeAddress.Of(broker)));
    }

    /// <summary>Resets all downing timeouts. They run only while this node is allowed to down other nodes.</summary>
    public void ForgetUnreachable() => _unreachableSince.Clear();

    public void ForgetReachable(Presence presence)
    {
        foreach (var reachable in _unreachableSince.Keys.Except(presence.Unreachable).ToList())
        {
            _unreachableSince.Remove(reachable);
        }
    }

    /// <summary>
    /// Checks whether a broker's process is gone after its connection broke. A killed node's machine refuses new
    /// connections.
    /// </summary>
    public void Probe(Address address)
    {
        if (FindOtherBrokersAt(address).Any() && !_probing.Contains(address))
        {
            _probing.Add(address);
            ProbeAsync(address).PipeOrLog(owner, logger, otherwise: new Probed(address, IsGone: false));
        }
    }

    private async Task<Probed> ProbeAsync(Address address) =>
        new(address, await DeadBrokers.IsConnectionRefusedAsync(address, node.Time));

    public void OnProbed(Probed probed)
    {
        _probing.Remove(probed.Address);
        if (probed.IsGone)
        {
            _terminatedMembers.IntersectWith(Members);
            _terminatedMembers.UnionWith(Members.Where(member => member.Address == probed.Address));
            foreach (var broker in FindOtherBrokersAt(probed.Address))
            {
                _deadBrokers.Add(broker);
            }
        }
    }

    private void FenceAbsentBrokers(Presence presence)
    {
        var seenAddresses = new HashSet<Address>();
        foreach (var broker in node.Metadata.Current.Brokers.Values.OrderByDescending(broker => broker.Epoch))
        {
            // A node whose disk was wiped may have registered at the same address with a new id. The loop visits the
            // newest registration first, so any later one with that address has been replaced.
            var isReplaced = false;
            if (NodeAddress.Of(broker) is { } address)
            {
                isReplaced = !seenAddresses.Add(address);
            }

            var mayBeFenced = broker.Id != node.Configuration.NodeId && !broker.Fenced && !_fencing.Contains(broker.Id);
            if (!mayBeFenced)
            {
                continue;
            }

            if (_deadBrokers.Contains(broker) || presence.IsAbsent(broker, _timeouts.QuorumSilence, isReplaced))
            {
                _fencing.Add(broker.Id);
                FenceBrokerAsync(broker).PipeOrLog(owner, logger, otherwise: new FencingEnded(broker.Id));
            }
        }
    }

    private async Task<FencingEnded> FenceBrokerAsync(BrokerRegistration broker)
    {
        try
        {
            var heartbeat = new BrokerHeartbeatRequest
            {
                BrokerId = broker.Id,
                BrokerEpoch = broker.Epoch,
                WantFence = true,
            };
            var response = await node.Controller.RequestAsync<BrokerHeartbeatResponse>(
                heartbeat, _timeouts.ForResponse(RequestTimeout));
            if (response.ErrorCode == ErrorCode.None)
            {
                logger.Warning("Broker {0} is away: it leads nothing until it is back", broker.Id);
            }
        }
        catch (Exception e) when (ControllerClient.IsNoResponse(e))
        {
            // A new leader checks the brokers itself. If this node still leads, it retries at its next tick.
            logger.Info("Broker {0} is away and could not be shut out yet: {1}", broker.Id, e.Message);
        }

        return new FencingEnded(broker.Id);
    }

    public void OnFencingEnded(FencingEnded ended) => _fencing.Remove(ended.BrokerId);

    /// <summary>
    /// Downs members that stay unreachable, because they keep other nodes from joining. A downed node restarts its
    /// actor system when it returns.
    /// </summary>
    private void DownUnreachable(Presence presence, Func<BrokerRegistration, bool> hasQuorumContact)
    {
        ForgetReachable(presence);
        foreach (var member in presence.Unreachable)
        {
            if (!_unreachableSince.TryGetValue(member, out var since))
            {
                _unreachableSince.Add(member, node.Time.GetTimestamp());
                continue;
            }

            var address = member.Address;
            var mayServe = FindOtherBrokersAt(address).Any(broker => !broker.Fenced && hasQuorumContact(broker));
            // No session timeout is added here: it has already passed by the time Akka reports a node as unreachable.
            var timeout = _timeouts.ForResponse(mayServe ? DownWithQuorumContactAfter : DownAfter);
            if (node.Time.GetElapsedTime(since) > timeout)
            {
                _unreachableSince.Remove(member);
                logger.Warning(
                    "The node at {0} has been away for {1}: the cluster goes on without it", address, timeout);
                Cluster.Get(system).Down(address);
            }
        }
    }

    private IEnumerable<BrokerRegistration> FindOtherBrokersAt(Address address) =>
        node.Metadata.Current.Brokers.Values.Where(
            broker => broker.Id != node.Configuration.NodeId && NodeAddress.Of(broker) == address);
}
