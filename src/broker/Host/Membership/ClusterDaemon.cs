using System.Reflection;
using Akka.Actor;
using Akka.Cluster;

namespace Milena.Host.Membership;

/// <summary>Starts periodic tasks of Akka's cluster daemon, for which Akka has no public way.</summary>
internal sealed class ClusterDaemon(Cluster cluster)
{
    private static readonly object GossipTick = FindTimerMessage("GossipTick");
    private static readonly object ReapUnreachableTick = FindTimerMessage("ReapUnreachableTick");

    private readonly ActorSelection _daemon = cluster.System.ActorSelection("/system/cluster/core/daemon");

    public void StartGossipRound() => _daemon.Tell(GossipTick, ActorRefs.NoSender);

    /// <summary>Puts the present results of this node's failure detector into the gossip.</summary>
    public void PublishReachability() => _daemon.Tell(ReapUnreachableTick, ActorRefs.NoSender);

    private static object FindTimerMessage(string name) => typeof(Cluster).Assembly
        .GetType($"Akka.Cluster.InternalClusterAction+{name}", throwOnError: true)!
        .GetProperty("Instance", BindingFlags.Public | BindingFlags.Static)!
        .GetValue(null)!;
}
