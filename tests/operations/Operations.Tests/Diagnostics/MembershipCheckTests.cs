using Microsoft.Extensions.Time.Testing;
using Milena.Metadata.Image;
using Milena.Operations.Diagnostics;
using Milena.Operations.Modules.Monitoring;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class MembershipCheckTests
{
    private static readonly MembershipFacts ThreeVoters = new() { Voters = [Voter(1), Voter(2), Voter(3)] };
    private static readonly MembershipFacts TwoVoters =
        new() { Voters = [Voter(1), Voter(2)], IsNeededByQuorum = true };

    [Fact]
    public void A_single_node_and_a_whole_quorum_have_no_findings()
    {
        Assert.Empty(FindAll(CreateFacts(new() { Voters = [Voter(1)] }, nodes: 1)));
        Assert.Empty(FindAll(CreateFacts(ThreeVoters, nodes: 4)));
    }

    [Theory]
    [InlineData(null, false, "Node 3 is a voter of the metadata quorum, but is no broker")]
    [InlineData("host3:4053", true, "Node 3 has a new disk")]
    public void A_vote_that_no_node_can_cast_is_serious_and_makes_restarts_unsafe(
        string? address, bool hasNewDisk, string problem)
    {
        var facts = CreateFacts(TwoVoters with { Voters = [Voter(1), Voter(2), new(3, address, hasNewDisk)] }, 2);
        Assert.False(new ClusterHealth(facts).IsHealthy);
        Assert.Collection(
            FindAll(facts),
            finding => Assert.StartsWith($"serious: {problem}", finding, StringComparison.Ordinal),
            finding => Assert.Equal(
                "warning: One more failure would lose the metadata quorum, which has 2 working voters. "
                    + "Do not restart nodes 1, 2. Start or replace node 3 first.",
                finding));
    }

    [Theory]
    [InlineData(3, "One more failure would lose the metadata quorum", 1)]
    [InlineData(2, "A failure or restart of node 1 or 2 stops the whole cluster", 0)]
    [InlineData(null, "A failure or restart of node 1 or 2 stops the whole cluster", 0)]
    public void Two_voters_raise_an_alert_only_if_the_quorum_wants_more(int? wanted, string problem, int alerts)
    {
        var facts = CreateFacts(TwoVoters with { WantedVoters = wanted }, nodes: 2);
        Assert.True(new ClusterHealth(facts).IsHealthy);
        Assert.Contains(problem, Assert.Single(FindAll(facts)), StringComparison.Ordinal);
        Assert.Equal(alerts, Checks.Health.Sum(check => check.Check(facts).Count()));
        Assert.Equal([1, 2], new ClusterMembership(facts).UnsafeToRestart);
    }

    [Fact]
    public void Only_nodes_that_respond_are_named_as_needed_by_partitions()
    {
        var needed = new NodeReport { QuorumLeader = 1, Membership = ThreeVoters with { PartitionsAtRisk = 2 } };
        var facts = CreateFacts(ThreeVoters, nodes: 1);
        BrokerFacts[] others = [new(2) { Report = needed }, new(4, IsFenced: true) { Report = needed }];
        var finding = Assert.Single(new UnsafeRestarts().Check(facts with { Brokers = [.. facts.Brokers, .. others] }));
        Assert.EndsWith("below min.insync.replicas. Do not restart node 2.", finding.Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2, "")]
    [InlineData(3, "controller 2")]
    public void Three_elections_or_fencings_raise_an_alert(int events, string subjects)
    {
        var report = ThreeVoters with { Elections = events, Fencings = new Dictionary<int, int> { [2] = events } };
        var findings = new UnstableNodes().Check(CreateFacts(report, nodes: 3));
        Assert.Equal(subjects, string.Join(' ', findings.Select(finding => finding.About)));
    }

    [Fact]
    public void The_history_counts_recent_events_of_processes_that_have_neither_stopped_nor_restarted()
    {
        var time = new FakeTimeProvider();
        var history = new InstabilityHistory(time);
        var broker = new BrokerRegistration(1, 10, Guid.Empty, [], [], null, false, false);
        Observe(epoch: 1, broker);
        Observe(epoch: 2, broker with { Fenced = true });
        time.Advance(TimeSpan.FromMinutes(10));
        Observe(epoch: 2, broker);
        Observe(epoch: 3, broker with { Fenced = true });
        Assert.Equal((2, 2), (history.CountElections(), history.CountFencings()[1]));

        time.Advance(TimeSpan.FromMinutes(10));
        Observe(epoch: 3, broker with { InControlledShutdown = true });
        Observe(epoch: 4, broker with { InControlledShutdown = true, Fenced = true });
        Assert.Equal((1, 1), (history.CountElections(), history.CountFencings()[1]));

        Observe(epoch: 4, broker with { Epoch = 20 });
        Assert.Equal((0, 0), (history.CountElections(), history.CountFencings().Count));

        void Observe(int epoch, BrokerRegistration state) => history.Observe(
            MetadataImage.Empty with { Epoch = epoch, Brokers = MetadataImage.Empty.Brokers.Add(1, state) }, () => 1);
    }

    private static VoterFacts Voter(int id) => new(id, $"host{id}:4053");

    private static List<string> FindAll(Facts facts) => [.. Checks.Check(facts).Select(finding => $"{finding}")];

    private static Facts CreateFacts(MembershipFacts membership, int nodes) => new()
    {
        QuorumLeader = 1,
        Brokers =
        [
            .. Enumerable.Range(1, nodes)
                .Select(id => new BrokerFacts(id) { Report = new() { QuorumLeader = 1, Membership = membership } }),
        ],
    };
}
