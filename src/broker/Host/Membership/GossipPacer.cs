using Akka.Cluster;

namespace Milena.Host.Membership;

/// <summary>
/// Adds rounds of Akka's gossip and leader actions while a change of membership spreads. At rest, only the rare rounds
/// of Akka's own timers remain.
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

    /// <summary>The pause between rounds while a change spreads or waits for Akka's leader; null at rest.</summary>
    public TimeSpan? FindInterval()
    {
        var state = cluster.State;
        return IsSeenByAll(state) && !HasPendingMember(state) ? null : ChooseInterval(state.Members.Count);
    }

    public void StartRoundsIfDue()
    {
        var state = cluster.State;
        if (NeedsLeaderActions(state))
        {
            _daemon.RunLeaderActions();
        }

        if (!IsSeenByAll(state) && time.GetElapsedTime(_lastRoundAt) >= ChooseInterval(state.Members.Count))
        {
            _lastRoundAt = time.GetTimestamp();
            _daemon.StartGossipRound();
        }
    }

    private static bool IsSeenByAll(ClusterEvent.CurrentClusterState state) =>
        state.SeenBy.Count >= state.Members.Count;

    private static bool HasPendingMember(ClusterEvent.CurrentClusterState state) =>
        state.Members.Any(member => member.Status != MemberStatus.Up);

    private bool NeedsLeaderActions(ClusterEvent.CurrentClusterState state)
    {
        if (state.Leader == cluster.SelfAddress)
        {
            return HasPendingMember(state);
        }

        return state.Members.Any(member => member.Status == MemberStatus.Down && member.Address == cluster.SelfAddress);
    }

    private static TimeSpan ChooseInterval(int members)
    {
        var interval = IntervalPerMember * members;
        return interval > MinInterval ? interval : MinInterval;
    }
}
