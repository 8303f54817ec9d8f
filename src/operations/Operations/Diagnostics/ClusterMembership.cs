namespace Milena.Operations.Diagnostics;

/// <summary>Combines the nodes' <see cref="MembershipFacts"/>. All is empty if no node reports them.</summary>
internal sealed class ClusterMembership(Facts facts)
{
    /// <summary>The reports of the nodes that hear the quorum's leader, by node id.</summary>
    public IReadOnlyDictionary<int, MembershipFacts> Reports { get; } = facts.Brokers
        .Where(broker => broker is { Responds: true, IsCutOff: false, Report.Membership: not null })
        .ToDictionary(broker => broker.Id, broker => broker.Report!.Membership!);

    /// <summary>The report of the quorum's leader, which knows of changes first; null if it has none.</summary>
    public MembershipFacts? LeaderReport => Reports.GetValueOrDefault(facts.QuorumLeader ?? -1);

    public IReadOnlyList<VoterFacts> Voters => BestReport?.Voters ?? [];

    /// <summary>The voters that cannot vote now: forgotten, with a new disk, or fenced.</summary>
    public IReadOnlyList<int> AbsentVoters => [.. Voters.Where(IsAbsent).Select(voter => voter.Id)];

    /// <summary>Whether the quorum has fewer working voters than it had, or than it is set to have.</summary>
    public bool LacksVoters => AbsentVoters.Count > 0 || BestReport?.WantedVoters > Voters.Count;

    public IReadOnlyList<int> NeededByQuorum => FindNodes(report => report.IsNeededByQuorum);

    public IReadOnlyList<int> NeededByPartitions => FindNodes(report => report.PartitionsAtRisk > 0);

    public IReadOnlyList<int> UnsafeToRestart => [.. NeededByQuorum.Union(NeededByPartitions).Order()];

    private MembershipFacts? BestReport => LeaderReport ?? Reports.Values.FirstOrDefault();

    /// <summary>Such as <c>node 1</c> or <c>nodes 1, 2</c>.</summary>
    public static string NameNodes(IReadOnlyCollection<int> ids) =>
        $"{(ids.Count == 1 ? "node" : "nodes")} {string.Join(", ", ids)}";

    private bool IsAbsent(VoterFacts voter) =>
        voter.ClusterAddress is null
        || voter.HasNewDisk
        || facts.Brokers.Any(broker => broker.Id == voter.Id && broker.IsFenced);

    private List<int> FindNodes(Func<MembershipFacts, bool> isSelected) =>
        [.. Reports.Where(report => isSelected(report.Value)).Select(report => report.Key).Order()];
}
