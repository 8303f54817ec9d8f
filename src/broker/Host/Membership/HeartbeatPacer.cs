using Akka.Cluster;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;

namespace Milena.Host.Membership;

/// <summary>
/// Pauses this node's Akka heartbeats while they cannot tell anything new: the cluster is large, this node does not
/// vote, and no member is fenced.
/// </summary>
/// <remarks>
/// In a large cluster, the leader fences a failed broker before gossip could report it. That resumes the heartbeats,
/// which Akka needs to remove the member. The node always responds to the heartbeats of others.
/// The pause outlasts the loss of the quorum's leader: no member is removed then, and overload may be the cause.
/// </remarks>
internal sealed class HeartbeatPacer(Cluster cluster, MetadataStore metadata, TimeProvider time)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly ClusterDaemon _daemon = new(cluster);
    private long _checkedAt;

    /// <summary>Whether every member of a large cluster is up, reachable, and a broker that is not fenced.</summary>
    public static bool IsLargeAndHealthy(
        ClusterEvent.CurrentClusterState state, IEnumerable<BrokerRegistration> brokers)
    {
        if (state.Members.Count <= ReachabilityChanges.SmallClusterMembers || state.Unreachable.Count > 0)
        {
            return false;
        }

        var serving = brokers.Where(broker => !broker.Fenced).Select(NodeAddress.Of).ToHashSet();
        return state.Members.All(member => member.Status == MemberStatus.Up && serving.Contains(member.Address));
    }

    public void PauseOrResumeIfDue(QuorumStatus status)
    {
        if (time.GetElapsedTime(_checkedAt) < CheckInterval)
        {
            return;
        }

        _checkedAt = time.GetTimestamp();
        if (status.IsVoter || !IsLargeAndHealthy(cluster.State, metadata.Current.Brokers.Values))
        {
            _daemon.ResumeHeartbeats();
            return;
        }

        _daemon.PauseHeartbeats();
        // The failure detector would take the pause for silence. A late response can add a member again at any time.
        cluster.FailureDetector.Reset();
    }
}
