using Akka.Cluster;

namespace Milena.Host.Membership;

/// <summary>
/// Adds rounds of Akka's gossip while a change of membership spreads. At rest, only the rare rounds of
/// <c>akka.cluster.gossip-interval</c> remain.
/// </summary>
/// <remarks>
/// No fixed interval suits all clusters. A node of a small one should leave within a second. In a large one, gossip at
/// that pace takes all CPU time, because each message lists every member.
/// </remarks>
internal sealed class GossipPacer(Cluster cluster, TimeProvider time)
{
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(150);
    private static readonly TimeSpan IntervalPerMember = TimeSpan.FromMilliseconds(50);

    private readonly ClusterDaemon _daemon = new(cluster);
    private long _lastRoundAt;

    /// <summary>How long a change may take to reach every member.</summary>
    public static TimeSpan EstimateSpreadTime(Cluster cluster)
    {
        var members = Math.Max(cluster.State.Members.Count, 2);
        // The informed members about double in each round. The factor allows for the last few, and for slow ones.
        return ChooseInterval(members) * (4 * Math.Log2(members));
    }

    public void GossipIfDue()
    {
        var state = cluster.State;
        var isSeenByAll = state.SeenBy.Count >= state.Members.Count;
        if (!isSeenByAll && time.GetElapsedTime(_lastRoundAt) >= ChooseInterval(state.Members.Count))
        {
            _lastRoundAt = time.GetTimestamp();
            _daemon.StartGossipRound();
        }
    }

    private static TimeSpan ChooseInterval(int members)
    {
        var interval = IntervalPerMember * members;
        return interval > MinInterval ? interval : MinInterval;
    }
}
