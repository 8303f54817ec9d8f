using Akka.Actor;

namespace Milena.Host.Membership;

/// <summary>The nodes that have downed and quarantined this node. Each rejects every new connection from it.</summary>
internal sealed class QuarantinedBy(TimeProvider time)
{
    /// <summary>Rejections expire, because a node that restarts forgets its quarantines.</summary>
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);

    private readonly Dictionary<Address, long> _lastRejectionByNode = [];

    public void Add(Address node) => _lastRejectionByNode[node] = time.GetTimestamp();

    /// <summary>Whether more than half of the given nodes have rejected this node recently.</summary>
    public bool IsRejectedByMajority(IReadOnlyCollection<Address> nodes) =>
        2 * nodes.Count(HasRejectedRecently) > nodes.Count;

    /// <summary>Whether one of the given nodes has rejected this node recently.</summary>
    public bool IsRejectedByAny(IEnumerable<Address> nodes) => nodes.Any(HasRejectedRecently);

    private bool HasRejectedRecently(Address other) =>
        _lastRejectionByNode.TryGetValue(other, out var rejectedAt) && time.GetElapsedTime(rejectedAt) < TimeToLive;
}
