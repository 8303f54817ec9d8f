using Akka.Cluster;

namespace Milena.Host.Membership;

/// <summary>Has Akka mark members as unreachable, and as reachable again, in place of Akka's own timer.</summary>
/// <param name="hasEnded">Whether a member's process is known to have ended.</param>
internal sealed class ReachabilityPublisher(Cluster cluster, Func<UniqueAddress, bool> hasEnded, TimeProvider time)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly ClusterDaemon _daemon = new(cluster);
    private readonly ReachabilityChanges _changes = new(time);

    /// <summary>The members that this node monitors or has monitored. Only they can have a mark of this node.</summary>
    private readonly HashSet<UniqueAddress> _monitored = [];

    private long _checkedAt;

    public void PublishIfDue()
    {
        if (time.GetElapsedTime(_checkedAt) < CheckInterval)
        {
            return;
        }

        _checkedAt = time.GetTimestamp();
        var state = cluster.State;
        var members = state.Members.Select(member => member.UniqueAddress).ToList();
        _monitored.IntersectWith(members);
        _monitored.UnionWith(members.Where(member => cluster.FailureDetector.IsMonitoring(member.Address)));

        // Akka removes a member only with a mark, and its state can list a mark that the gossip has lost. So for
        // members that wait for their removal, the list does not count.
        var marked = state.Unreachable
            .Where(member => member.Status is not (MemberStatus.Down or MemberStatus.Exiting))
            .Select(member => member.UniqueAddress)
            .ToHashSet();
        var changed = _monitored.Where(member => IsSilent(member) != marked.Contains(member));
        if (_changes.Observe(changed, members.Count, hasEnded))
        {
            _daemon.PublishReachability();
        }
    }

    private bool IsSilent(UniqueAddress member) => !cluster.FailureDetector.IsAvailable(member.Address);
}
