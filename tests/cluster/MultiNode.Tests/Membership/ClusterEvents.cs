using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Cluster;
using Milena.Support;

namespace Milena.MultiNode.Tests.Membership;

/// <summary>Waits for conditions on one node's view of its Akka cluster.</summary>
internal static class ClusterEvents
{
    public static Task WhenUpAsync(this Cluster cluster, Cluster other) =>
        cluster.WhenAsync(state => state.HasUp(other));

    public static bool HasUp(this ClusterEvent.CurrentClusterState state, Cluster other) =>
        state.Members.Any(member => member.Address == other.SelfAddress && member.Status == MemberStatus.Up);

    /// <summary>Completes with the first state that matches the predicate, which may be the current state.</summary>
    public static Task<ClusterEvent.CurrentClusterState> WhenAsync(
        this Cluster cluster, Func<ClusterEvent.CurrentClusterState, bool> isExpected,
        [CallerArgumentExpression(nameof(isExpected))] string? expected = null)
    {
        var seen = new TaskCompletionSource<ClusterEvent.CurrentClusterState>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        var watcher = cluster.System.ActorOf(Props.Create(() => new Watcher(cluster, isExpected, seen)));
        cluster.Subscribe(watcher, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));
        return seen.Task.InTime(expected);
    }

    /// <summary>
    /// Asks for the state after each event, because <see cref="Cluster.State"/> may lag behind the event.
    /// </summary>
    private sealed class Watcher : ReceiveActor
    {
        public Watcher(
            Cluster cluster,
            Func<ClusterEvent.CurrentClusterState, bool> isExpected,
            TaskCompletionSource<ClusterEvent.CurrentClusterState> seen)
        {
            Receive<ClusterEvent.CurrentClusterState>(state =>
            {
                if (isExpected(state))
                {
                    seen.SetResult(state);
                    Context.Stop(Self);
                }
            });
            Receive<ClusterEvent.IClusterDomainEvent>(_ => cluster.SendCurrentClusterState(Self));
        }
    }
}
