using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Host.Membership;

/// <summary>
/// Runs on the quorum's leader, and asks the controller to fence brokers that are dead, or that neither Akka's
/// heartbeats nor quorum traffic reach.
/// </summary>
/// <remarks>One of the two is not enough, because a fault may be limited to one connection.</remarks>
/// <param name="owner">
/// The only actor that uses this class. It receives <see cref="FencingEnded"/>, and must pass it to this class.
/// </param>
internal sealed class AbsentBrokers(
    MembershipActor.Dependencies node, DeadBrokers deadBrokers, IActorRef owner, ILoggingAdapter logger)
{
    public sealed record FencingEnded(int BrokerId, bool IsFenced = false) : INoSerializationVerificationNeeded;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How much longer a silent broker stays while gossip calls it reachable. The news of its failure may take much
    /// longer to arrive.
    /// </summary>
    private static readonly TimeSpan GossipTrust = TimeSpan.FromSeconds(2);

    private readonly FailureTimeouts _timeouts = node.Configuration.Timeouts;
    private readonly BrokerSilences _silences = new(node.Configuration.Timeouts);
    private readonly HashSet<int> _fencing = [];

    public void FenceAbsent(QuorumStatus status, Presence presence)
    {
        var unfenced = node.Metadata.Current.Brokers.Values
            .Where(broker => broker.Id != node.Configuration.NodeId && !broker.Fenced)
            .ToList();
        _silences.Observe(
            status, unfenced.Where(broker => !deadBrokers.Contains(broker)).Select(broker => broker.Id).ToHashSet());
        foreach (var broker in unfenced.Where(broker => !_fencing.Contains(broker.Id)))
        {
            if (deadBrokers.Contains(broker) || IsAbsent(broker, presence))
            {
                _fencing.Add(broker.Id);
                FenceBrokerAsync(broker).PipeOrLog(owner, logger, otherwise: new FencingEnded(broker.Id));
            }
            else if (_silences.IsUnheard(broker.Id) && NodeAddress.Of(broker) is { } address)
            {
                // After a restart of all nodes, no broken connection shows which of them have not returned.
                deadBrokers.ProbeAgain(address);
            }
        }
    }

    public void OnFencingEnded(FencingEnded ended)
    {
        _fencing.Remove(ended.BrokerId);
        if (ended.IsFenced)
        {
            // If the broker returns with the same epoch, it is alive: a firewall has refused in its place.
            deadBrokers.Forget(ended.BrokerId);
        }
    }

    private bool IsAbsent(BrokerRegistration broker, Presence presence)
    {
        if (_silences.FindOverdueTime(broker.Id, () => presence.IsLost(broker)) is not { } overdue)
        {
            return false;
        }

        if (!presence.IsReachable(broker) || IsReplaced(broker))
        {
            return true;
        }

        return !presence.IsHeardDirectly(broker) && overdue > _timeouts.ForSilence(GossipTrust);
    }

    /// <summary>
    /// A node whose disk was wiped may have registered at the same address with a new id. The heartbeats from that
    /// address are then not this broker's.
    /// </summary>
    private bool IsReplaced(BrokerRegistration broker)
    {
        var address = NodeAddress.Of(broker);
        return node.Metadata.Current.Brokers.Values.Any(
            other => other.Epoch > broker.Epoch && NodeAddress.Of(other) == address);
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
                return new FencingEnded(broker.Id, IsFenced: true);
            }
        }
        catch (Exception e) when (ControllerClient.IsNoResponse(e))
        {
            // A new leader checks the brokers itself. If this node still leads, it retries at its next tick.
            logger.Info("Broker {0} is away and could not be shut out yet: {1}", broker.Id, e.Message);
        }

        return new FencingEnded(broker.Id);
    }
}
