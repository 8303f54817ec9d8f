namespace Milena.Operations.Diagnostics;

/// <summary>Finds votes that no registered node can cast. <see cref="SilentBrokers"/> finds fenced voters.</summary>
internal sealed class LostVoters : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from voter in new ClusterMembership(facts).Voters
        where voter.ClusterAddress is null || voter.HasNewDisk
        select CreateFinding(voter) with { About = $"{voter.Id}", Symptoms = [new(SymptomKind.LostVoter)] };

    private static Finding CreateFinding(VoterFacts voter)
    {
        if (voter.HasNewDisk)
        {
            return new Finding(
                Danger.Serious,
                $"Node {voter.Id} has a new disk, and its vote in the metadata quorum still belongs to the lost one.",
                "The vote moves by itself once the node has caught up. If it does not, start this or another node "
                    + "without controller.quorum.auto.join.enable=false.");
        }

        return new Finding(
            Danger.Serious,
            $"Node {voter.Id} is a voter of the metadata quorum, but is no broker of the cluster.",
            "If it has never run, start it. Otherwise it loses its vote after 20 s of silence. "
                + $"To move its replicas too: milena cluster remove {voter.Id}");
    }
}

/// <summary>Finds nodes that have probably lost their disk, and serve a second cluster at the old address.</summary>
internal sealed class SecondClusters : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from report in new ClusterMembership(facts).Reports
        where report.Value.ClaimedFrom is not null
        select new Finding(
            Danger.Serious,
            $"Another cluster, with a node at {report.Value.ClaimedFrom}, expects its node {report.Key} at the address "
                + $"of this cluster's node {report.Key}. Clients of that cluster may write to this one.",
            "If this node has lost its disk, save any new records, empty its data directories, and start it with "
                + "--join. Otherwise stop that cluster, or have it forget the node.")
        {
            About = $"{report.Key}",
            Symptoms = [new(SymptomKind.SecondCluster)],
        };
}

/// <summary>Says what the next failure or restart would do to a cluster that already lacks something.</summary>
/// <remarks>Setups that never had a node to spare are <see cref="FewVoters"/> and <see cref="SingleCopies"/>.</remarks>
internal sealed class UnsafeRestarts : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        var membership = new ClusterMembership(facts);
        if (membership.LacksVoters && membership.NeededByQuorum.Count > 0)
        {
            var working = membership.Voters.Count - membership.AbsentVoters.Count;
            var remedy = membership.AbsentVoters.Count > 0
                ? $"Start or replace {ClusterMembership.NameNodes(membership.AbsentVoters)} first."
                : "Add a node, which becomes a voter by itself: milena cluster add ID";
            var problem = $"One more failure would lose the metadata quorum, which has {working} working voters. "
                + $"Do not restart {ClusterMembership.NameNodes(membership.NeededByQuorum)}.";
            yield return new Finding(Danger.Warning, problem, remedy) { About = "quorum" };
        }

        if (membership.NeededByPartitions.Count > 0)
        {
            var problem = "One more failure would leave partitions without a leader or below min.insync.replicas. "
                + $"Do not restart {ClusterMembership.NameNodes(membership.NeededByPartitions)}.";
            const string remedy = "Start or replace the brokers that are away, and wait until these topics are in "
                + "sync: milena topic list --unhealthy";
            yield return new Finding(Danger.Warning, problem, remedy) { About = "partitions" };
        }
    }
}

/// <summary>Finds clusters of several nodes that were set up with too few voters to survive a failure.</summary>
internal sealed class FewVoters : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        var membership = new ClusterMembership(facts);
        var voters = membership.Voters.Select(voter => voter.Id).ToList();
        var isReportedAsUnsafe = membership.LacksVoters && membership.NeededByQuorum.Count > 0;
        if (facts.Brokers.Count < 2 || voters.Count is 0 or > 2 || isReportedAsUnsafe)
        {
            return [];
        }

        return [new(
            Danger.Warning,
            $"A failure or restart of node {string.Join(" or ", voters)} stops the whole cluster, because the metadata "
                + "quorum has fewer than three voters.",
            "Run at least three nodes that may vote, and do not set milena.quorum.voters below 3. "
                + "To add a node: milena cluster add ID")];
    }
}

/// <summary>Finds controllers and brokers that keep losing their leaderships although their processes run.</summary>
internal sealed class UnstableNodes : ICheck
{
    /// <summary>A single stall, such as the migration of a virtual machine, can cause two events.</summary>
    private const int MinEvents = 3;

    private static readonly string Period = $"in {MembershipFacts.HistoryPeriod.TotalMinutes} minutes";

    public IEnumerable<Finding> Check(Facts facts)
    {
        // A node counts only since its own start, so the highest count is the most complete.
        var reports = new ClusterMembership(facts).Reports.Values;
        var elections = reports.Select(report => report.Elections).DefaultIfEmpty().Max();
        if (elections >= MinEvents)
        {
            var problem = $"The controller was elected again {elections} times {Period}, although no node restarted.";
            var remedy = SuggestRemedy("the voters", "controller.quorum.fetch.timeout.ms");
            yield return new Finding(Danger.Warning, problem, remedy) { About = "controller" };
        }

        foreach (var counts in reports.SelectMany(report => report.Fencings).GroupBy(count => count.Key))
        {
            var fencings = counts.Max(count => count.Value);
            if (fencings >= MinEvents)
            {
                var problem = $"Broker {counts.Key} fell silent and lost its leaderships {fencings} times {Period}, "
                    + "although it did not restart.";
                yield return new Finding(Danger.Warning, problem, SuggestRemedy("it", "broker.session.timeout.ms"))
                {
                    About = $"{counts.Key}",
                    Subject = Subject.Broker(counts.Key),
                };
            }
        }
    }

    private static string SuggestRemedy(string nodes, string setting) =>
        $"Look for a busy processor, a slow disk or a bad link that holds {nodes} up. "
        + $"If such pauses are normal here, raise {setting} on all nodes, and restart them one at a time.";
}
