using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Nodes;

/// <summary>A registered broker.</summary>
internal sealed record NodeLayout(int Id, string? Rack = null)
{
    /// <summary>The controller does not hear it. A node that only this client cannot reach is not fenced.</summary>
    public bool IsFenced { get; init; }

    /// <summary>Whether it has responded to this client.</summary>
    public bool Responds { get; init; } = true;

    public bool IsCordoned { get; init; }

    /// <inheritdoc cref="MembershipFacts.CanBecomeVoter"/>
    public bool CanBecomeVoter { get; init; }

    /// <summary>The log directories that take new replicas, as far as their space is known.</summary>
    public IReadOnlyList<DiskLayout> Disks { get; init; } = [];
}

/// <param name="Bytes">The size of its logs.</param>
/// <param name="Capacity">What its logs may grow to: their size and the free space, less the reserve.</param>
internal sealed record DiskLayout(long Bytes, long Capacity);

/// <param name="Replicas">The replicas that it has when its move, if any, is done. The preferred leader first.</param>
/// <param name="InSync">Empty if it has no leader.</param>
internal sealed record PartitionLayout(TopicPartition Name, IReadOnlyList<int> Replicas, IReadOnlyList<int> InSync)
{
    public IReadOnlyList<int> Adding { get; init; } = [];

    public IReadOnlyList<int> Removing { get; init; } = [];

    /// <summary>Null if <c>min.insync.replicas</c> is not set, and so follows the number of replicas.</summary>
    public int? MinInSync { get; init; }

    /// <summary>The size of its largest replica.</summary>
    public long Bytes { get; init; }

    public bool IsMoving => Adding.Count + Removing.Count > 0;

    public bool HasLeader => InSync.Count > 0;

    public bool IsOn(int node) => Replicas.Contains(node) || Removing.Contains(node);
}

/// <summary>Where a cluster has its replicas and votes at one moment.</summary>
/// <param name="Membership">As the quorum's leader reports it.</param>
internal sealed record ClusterLayout(
    IReadOnlyList<NodeLayout> Nodes, IReadOnlyList<PartitionLayout> Partitions, MembershipFacts Membership)
{
    private const int DefaultVoterCount = 3;

    public IReadOnlyList<int> Voters => [.. Membership.Voters.Select(voter => voter.Id)];

    /// <summary>The voters that are fenced, forgotten, or have lost the disk that votes.</summary>
    public IReadOnlyList<int> AbsentVoters =>
    [
        .. Membership.Voters.Where(voter => voter.HasNewDisk || FindNode(voter.Id) is not { IsFenced: false })
            .Select(voter => voter.Id),
    ];

    /// <summary>The nodes that could get a vote.</summary>
    public IReadOnlyList<int> Candidates =>
    [
        .. Nodes.Where(node => node.CanBecomeVoter && !Voters.Contains(node.Id) && !IsDecommissioned(node.Id))
            .Select(node => node.Id),
    ];

    /// <summary>The nodes that can take a new replica.</summary>
    public IReadOnlyList<NodeLayout> Targets =>
        [.. Nodes.Where(node => node is { Responds: true, IsCordoned: false } && !IsDecommissioned(node.Id))];

    /// <summary>Whether the leader is about to add a voter. An odd quorum waits until it can grow by two.</summary>
    public bool IsVoteDue
    {
        get
        {
            var vacancies = (Membership.WantedVoters ?? DefaultVoterCount) - Voters.Count;
            var neededCandidates = Voters.Count % 2 == 0 ? 1 : Math.Min(vacancies, 2);
            return vacancies > 0 && Candidates.Count >= neededCandidates;
        }
    }

    public NodeLayout? FindNode(int id) => Nodes.FirstOrDefault(node => node.Id == id);

    public bool Responds(int id) => FindNode(id) is { Responds: true };

    public DecommissionFacts? FindDecommission(int id) =>
        Membership.Decommissions.FirstOrDefault(decommission => decommission.Broker == id);

    public bool IsDecommissioned(int id) => FindDecommission(id) is not null;

    public int CountReplicas(int id) =>
        FindDecommission(id)?.Replicas ?? Partitions.Count(partition => partition.IsOn(id));

    /// <summary>The layout as it will be when a node has started. A new node is assumed to be in that rack.</summary>
    public ClusterLayout WithRunningNode(int id, string? rack = null)
    {
        if (Responds(id))
        {
            return this;
        }

        var started = new NodeLayout(id, FindNode(id)?.Rack ?? rack) { CanBecomeVoter = true };
        return this with { Nodes = [.. Nodes.Where(node => node.Id != id), started] };
    }
}
