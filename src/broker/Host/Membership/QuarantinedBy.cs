using Akka.Actor;

namespace Milena.Host.Membership;

/// <summary>The nodes that have downed and quarantined this node. Each rejects every new connection from it.</summary>
internal sealed class QuarantinedBy(TimeProvider time)
{
    /// <summary>How long a rejection counts. A node that has restarted since no longer refuses.</summary>
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);

    private readonly Dictionary<Address, long> _lastRejectionByNode = [];

    public void Add(Address by) => _lastRejectionByNode[by] = time.GetTimestamp();

    /// <summary>Whether more than half of the given nodes have rejected this node recently.</summary>
    public bool IsMajority(IReadOnlyCollection<Address> others) => 2 * others.Count(HasRejectedRecently) > others.Count;

    /// <summary>Whether one of the given nodes has rejected this node recently.</summary>
    public bool IsAny(IEnumerable<Address> others) => others.Any(HasRejectedRecently);

    private bool HasRejectedRecently(Address other) =>
        _lastRejectionByNode.TryGetValue(other, out var rejectedAt) && time.GetElapsedTime(rejectedAt) < TimeToLive;
}
