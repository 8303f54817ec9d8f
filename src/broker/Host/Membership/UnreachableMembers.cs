using Akka.Actor;
using Akka.Cluster;
using Akka.Event;

namespace Milena.Host.Membership;

/// <summary>
/// Downs members that stay unreachable, because Akka neither admits nor removes a node while one is. A downed node
/// restarts its actor system when it returns.
/// </summary>
/// <remarks>
/// Nothing waits for this: brokers are fenced before, and a node serves its partitions without being admitted. So a
/// node that may be alive gets much time.
/// </remarks>
internal sealed class UnreachableMembers(
    MembershipActor.Dependencies node, Cluster cluster, DeadBrokers deadBrokers, ILoggingAdapter logger)
{
    /// <summary>For a member whose process has ended.</summary>
    private static readonly TimeSpan DownEndedAfter = TimeSpan.FromSeconds(4);

    /// <summary>Akka's connection can stay silent long after a network link has recovered.</summary>
    private static readonly TimeSpan DownSilentAfter = TimeSpan.FromSeconds(30);

    private readonly Dictionary<UniqueAddress, long> _unreachableSince = [];

    /// <summary>Downs members as the quorum's leader.</summary>
    /// <remarks>A serving broker stays if only other nodes have lost it.</remarks>
    public void DownAsLeader(Presence presence) =>
        DownOverdue(presence, mayDownSilent: address => presence.IsMonitored(address) || !IsServing(address));

    /// <summary>Downs members on behalf of a leader that is not a member yet.</summary>
    /// <remarks>
    /// A follower cannot tell whether the other node or the link to it has failed. It therefore waits until the leader
    /// has fenced that node. Otherwise two followers that lose only each other would down each other.
    /// </remarks>
    public void DownAsFollower(Presence presence) =>
        DownOverdue(presence, mayDownSilent: address => !IsServing(address));

    /// <summary>Resets all timeouts. They run only while this node is allowed to down other nodes.</summary>
    public void ForgetAll() => _unreachableSince.Clear();

    public void ForgetReachable(Presence presence)
    {
        foreach (var reachable in _unreachableSince.Keys.Except(presence.Unreachable).ToList())
        {
            _unreachableSince.Remove(reachable);
        }
    }

    private void DownOverdue(Presence presence, Func<Address, bool> mayDownSilent)
    {
        ForgetReachable(presence);
        foreach (var member in presence.Unreachable)
        {
            _unreachableSince.TryAdd(member, node.Time.GetTimestamp());
            var unreachableFor = node.Time.GetElapsedTime(_unreachableSince[member]);
            // No session timeout is added here: it has already passed by the time Akka reports a node as unreachable.
            if (unreachableFor <= node.Configuration.Timeouts.ForResponse(DownEndedAfter))
            {
                continue;
            }

            var isSilentTooLong = unreachableFor > node.Configuration.Timeouts.ForResponse(DownSilentAfter);
            if (deadBrokers.HasEnded(member) || (isSilentTooLong && mayDownSilent(member.Address)))
            {
                DownMember(member, unreachableFor);
            }
            else
            {
                deadBrokers.ProbeAgain(member.Address);
            }
        }
    }

    private void DownMember(UniqueAddress member, TimeSpan unreachableFor)
    {
        _unreachableSince.Remove(member);
        logger.Warning(
            "The node at {0} has been away for {1} s: the cluster goes on without it",
            member.Address,
            (int)unreachableFor.TotalSeconds);
        cluster.Down(member.Address);
    }

    private bool IsServing(Address address) => node.Metadata.Current.Brokers.Values.Any(
        broker => !broker.Fenced && NodeAddress.Of(broker) == address);
}
