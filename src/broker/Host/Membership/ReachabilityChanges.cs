using Akka.Cluster;

namespace Milena.Host.Membership;

/// <summary>Decides when the results of this node's failure detector enter Akka's gossip. No I/O.</summary>
/// <remarks>
/// Each change is a new version of the gossip, which all members must merge. In a large cluster under load, that work
/// delays further heartbeats, until gossip takes most of the CPU time. So the more members there are, the longer a
/// change must last. Fencing does not wait for it: see <see cref="AbsentBrokers"/>.
/// </remarks>
internal sealed class ReachabilityChanges(TimeProvider time)
{
    /// <summary>Up to this size, a cluster can afford every change.</summary>
    public const int SmallClusterMembers = 8;

    private static readonly TimeSpan DelayPerMember = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(30);

    private Dictionary<UniqueAddress, long> _changedSince = [];

    /// <param name="changed">The members about which the failure detector and the gossip disagree now.</param>
    /// <param name="hasEnded">Whether a member's process is known to have ended. That news is not delayed.</param>
    /// <returns>Whether to publish now. The delays of all changes then start again.</returns>
    public bool Observe(IEnumerable<UniqueAddress> changed, int memberCount, Func<UniqueAddress, bool> hasEnded)
    {
        var now = time.GetTimestamp();
        _changedSince = changed.ToDictionary(member => member, member => _changedSince.GetValueOrDefault(member, now));
        var delay = ChooseDelay(memberCount);
        var isDue = _changedSince.Any(change => hasEnded(change.Key) || time.GetElapsedTime(change.Value) >= delay);
        if (isDue)
        {
            _changedSince.Clear();
        }

        return isDue;
    }

    private static TimeSpan ChooseDelay(int memberCount)
    {
        var delay = DelayPerMember * Math.Max(0, memberCount - SmallClusterMembers);
        return delay < MaxDelay ? delay : MaxDelay;
    }
}
