using System.Reflection;
using Akka.Actor;
using Akka.Cluster;

namespace Milena.Host.Membership;

/// <summary>Starts and pauses periodic tasks of Akka's cluster daemon, for which Akka has no public way.</summary>
internal sealed class ClusterDaemon(Cluster cluster)
{
    private static readonly object GossipTick = FindTimerMessage("GossipTick");
    private static readonly object ReapUnreachableTick = FindTimerMessage("ReapUnreachableTick");
    private static readonly object LeaderActionsTick = FindTimerMessage("LeaderActionsTick");
    private static readonly Type HeartbeatTick = FindType("ClusterHeartbeatSender+HeartbeatTick");

    private readonly ActorSelection _daemon = cluster.System.ActorSelection("/system/cluster/core/daemon");

    private NodeScheduler? Scheduler => cluster.System.Scheduler as NodeScheduler;

    public void StartGossipRound() => _daemon.Tell(GossipTick, ActorRefs.NoSender);

    /// <summary>Puts the present results of this node's failure detector into the gossip.</summary>
    public void PublishReachability() => _daemon.Tell(ReapUnreachableTick, ActorRefs.NoSender);

    /// <summary>Lets Akka's leader admit and remove members, and a downed member end.</summary>
    public void RunLeaderActions() => _daemon.Tell(LeaderActionsTick, ActorRefs.NoSender);

    /// <summary>Does nothing if the user has configured another scheduler.</summary>
    public void PauseHeartbeats() => Scheduler?.PausedMessage = HeartbeatTick;

    public void ResumeHeartbeats() => Scheduler?.PausedMessage = null;

    private static Type FindType(string name) =>
        typeof(Cluster).Assembly.GetType($"Akka.Cluster.{name}", throwOnError: true)!;

    private static object FindTimerMessage(string name) => FindType($"InternalClusterAction+{name}")
        .GetProperty("Instance", BindingFlags.Public | BindingFlags.Static)!
        .GetValue(null)!;
}
