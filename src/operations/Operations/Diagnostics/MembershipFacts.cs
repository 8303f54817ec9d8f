namespace Milena.Operations.Diagnostics;

/// <summary>A voter of the metadata quorum.</summary>
/// <param name="ClusterAddress">Its <c>--cluster-listen</c>; null if it is not registered as a broker.</param>
/// <param name="HasNewDisk">Its node runs with another metadata directory, which cannot cast this vote.</param>
public sealed record VoterFacts(int Id, string? ClusterAddress, bool HasNewDisk = false);

/// <summary>A broker that is being emptied.</summary>
/// <param name="Replicas">The replicas that it still holds, also of topics that the client may not see.</param>
/// <param name="Obstacle">Why none of them can move; null if some can.</param>
public sealed record DecommissionFacts(int Broker, int Replicas, string? Obstacle = null);

/// <summary>The part of a <see cref="NodeReport"/> about the cluster's nodes, as one node sees them.</summary>
public sealed record MembershipFacts
{
    /// <summary>The period of <see cref="Elections"/> and <see cref="Fencings"/>.</summary>
    public static readonly TimeSpan HistoryPeriod = TimeSpan.FromMinutes(15);

    public IReadOnlyList<VoterFacts> Voters { get; init; } = [];

    /// <summary>The number of voters that is set, or that the quorum had before it lost one; else null.</summary>
    public int? WantedVoters { get; init; }

    public IReadOnlyList<DecommissionFacts> Decommissions { get; init; } = [];

    /// <summary>How many partitions the cluster copies to new replicas at a time.</summary>
    public int PartitionsInFlight { get; init; } = 10;

    /// <summary>Whether nodes need a certificate to join.</summary>
    public bool HasClusterTls { get; init; }

    /// <summary>
    /// The quorum address from which another cluster calls that expects one of its nodes in the reporting node's place;
    /// null if none does.
    /// </summary>
    public string? ClaimedFrom { get; init; }

    /// <summary>Whether the reporting node would accept a vote, or has one.</summary>
    /// <remarks>The leader's report may be from just before this node got its vote.</remarks>
    public bool CanBecomeVoter { get; init; }

    /// <summary>Whether the other voters are no majority without the reporting node. False for a sole voter.</summary>
    public bool IsNeededByQuorum { get; init; }

    /// <summary>
    /// The partitions that would lose their leader or fall below <c>min.insync.replicas</c> without the reporting node,
    /// because other replicas are out of sync.
    /// </summary>
    public int PartitionsAtRisk { get; init; }

    /// <summary>How often a controller lost its leadership while its process went on.</summary>
    public int Elections { get; init; }

    /// <summary>How often each broker was fenced while its process went on, by broker id.</summary>
    public IReadOnlyDictionary<int, int> Fencings { get; init; } = new Dictionary<int, int>();
}
