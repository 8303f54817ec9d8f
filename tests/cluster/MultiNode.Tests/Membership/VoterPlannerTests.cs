using Milena.Host.Membership;
using Milena.Metadata.Quorum;
using Milena.Support;

namespace Milena.MultiNode.Tests.Membership;

public sealed class VoterPlannerTests
{
    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 4, nightly: 200)];

    [Theory]
    [InlineData(1, 0, "")]
    [InlineData(1, 1, "")]
    [InlineData(1, 3, "+2 +3")]
    [InlineData(2, 0, "")]
    [InlineData(2, 1, "+3")]
    [InlineData(3, 2, "")]
    [InlineData(4, 2, "")]
    public void Voters_are_added_up_to_three_and_only_if_three_can_be_reached(int voters, int observers, string changes)
    {
        var cluster = new VoterModel(voters, observers);
        Assert.Equal(changes, cluster.Settle());
        Assert.Empty(cluster.CreatePlanner().FindNodesToAsk());
        Assert.Null(cluster.Ledger.Count);
    }

    [Fact]
    public void Only_the_leader_adds_voters_and_only_nodes_that_have_caught_up_and_are_willing()
    {
        var cluster = new VoterModel(voters: 2, observers: 5);
        Assert.Empty(cluster.CreatePlanner(QuorumRole.Follower).FindNodesToAsk());
        cluster[3].IsLagging = true;
        cluster[4].AutoJoins = false;
        cluster[5].HasVoted = true;
        cluster[6].IsDecommissioned = true;
        Assert.Equal("+7", cluster.Settle());
    }

    [Fact]
    public void A_dead_voter_keeps_its_vote_until_it_is_forgotten_and_is_removed_before_its_successor_is_added()
    {
        var cluster = new VoterModel(voters: 3, observers: 1);
        cluster[3].IsRunning = false;
        Assert.Equal("", cluster.Settle());
        cluster.Forget(3);
        Assert.Equal("-3 +4", cluster.Settle());
    }

    [Fact]
    public void An_initial_voter_has_time_to_register()
    {
        var cluster = new VoterModel(voters: 3, observers: 1);
        cluster.Forget(3);
        cluster.Elect(1);
        Assert.Equal("", cluster.Settle());
        cluster.PassTime();
        Assert.Equal("-3 +4", cluster.Settle());
    }

    [Fact]
    public void A_forgotten_voter_that_returns_with_its_disk_votes_again()
    {
        var cluster = new VoterModel(voters: 3);
        cluster.Forget(3);
        Assert.Equal("-3", cluster.Settle());
        cluster[3].IsRunning = true;
        cluster[3].IsRegistered = true;
        Assert.Equal("+3", cluster.Settle());
        Assert.Empty(cluster.Ledger.Released);
    }

    [Fact]
    public void A_running_voter_is_removed_after_its_successor_is_added_and_only_while_all_other_voters_run()
    {
        var cluster = new VoterModel(voters: 3, observers: 1);
        cluster[1].IsDecommissioned = true;
        cluster[2].IsRunning = false;
        Assert.Equal("", cluster.Settle());
        cluster[2].IsRunning = true;
        Assert.Equal("+4 -1", cluster.Settle());
    }

    [Theory]
    [InlineData(3, "-1")]
    [InlineData(2, "-1")]
    [InlineData(1, "")]
    public void Without_a_successor_a_decommissioned_voter_votes_until_it_is_empty(int voters, string changes)
    {
        var cluster = new VoterModel(voters);
        cluster[1].IsDecommissioned = true;
        Assert.Equal("", cluster.Settle());
        cluster[1].HasReplicas = false;
        Assert.Equal(changes, cluster.Settle());
    }

    [Fact]
    public void A_sole_voter_hands_its_vote_to_a_single_successor()
    {
        var cluster = new VoterModel(voters: 1, observers: 1);
        cluster[1].IsDecommissioned = true;
        cluster[1].HasReplicas = false;
        Assert.Equal("+2 -1", cluster.Settle());
    }

    [Fact]
    public void All_voters_can_be_decommissioned_at_once()
    {
        var cluster = new VoterModel(voters: 3, observers: 1);
        cluster.Nodes.Take(3).ToList().ForEach(node => node.IsDecommissioned = true);
        Assert.IsType<VoterChange.Store>(cluster.Step());
        Assert.IsType<VoterChange.Add>(cluster.Step());
        cluster[4].IsDecommissioned = true;
        cluster.AddNode();
        cluster.AddNode();
        cluster.AddNode();
        cluster.Settle();
        Assert.Equal([5, 6, 7], cluster.VoterIds);
    }

    [Fact]
    public void The_vote_goes_to_the_rack_with_the_fewest_voters()
    {
        var cluster = new VoterModel(voters: 3, observers: 3);
        cluster.Nodes.ForEach(node => node.Rack = $"{"abcacb"[node.Id - 1]}");
        cluster.Forget(3);
        Assert.Equal("-3 +5", cluster.Settle());
        cluster[2].IsDecommissioned = true;
        Assert.Equal("+6 -2", cluster.Settle());
    }

    [Fact]
    public void A_voter_with_a_new_disk_regains_its_vote_in_a_quorum_of_five_whose_leader_changes_meanwhile()
    {
        var cluster = new VoterModel(voters: 5, observers: 1);
        cluster.ReplaceDisk(cluster[5]);
        Assert.IsType<VoterChange.Store>(cluster.Step());
        Assert.IsType<VoterChange.Remove>(cluster.Step());
        cluster.Elect(2);
        Assert.Equal("+5", cluster.Settle());
    }

    [Theory]
    [InlineData(0, "")]
    [InlineData(1, "-2 +4")]
    public void The_vote_of_a_lost_disk_goes_to_another_node_if_its_own_declines(int observers, string changes)
    {
        var cluster = new VoterModel(voters: 3, observers);
        cluster.ReplaceDisk(cluster[2]);
        cluster[2].AutoJoins = false;
        Assert.Equal(changes, cluster.Settle());
    }

    [Fact]
    public void The_setting_grows_and_shrinks_the_quorum()
    {
        var cluster = new VoterModel(voters: 3, observers: 3);
        cluster.ChooseVoterCount(5);
        Assert.Equal("+4 +5", cluster.Settle());
        cluster[2].IsRunning = false;
        cluster.ChooseVoterCount(3);
        Assert.Equal("-2 -5", cluster.Settle());
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void No_change_endangers_the_majority_and_the_quorum_returns_to_its_size(int seed)
    {
        var random = new Random(seed);
        for (var run = 0; run < 50; run++)
        {
            var size = run % 2 == 0 ? 3 : 5;
            var cluster = new VoterModel(size, observers: random.Next(3));
            cluster.Nodes.ForEach(node => node.Rack = $"{random.Next(3)}");
            for (var step = 0; step < 80; step++)
            {
                Disturb(cluster, random);
                StepAndCheckInvariants(cluster, size);
            }

            Repair(cluster, size);
            Assert.Equal(size, cluster.WorkingVoters.Count);
            Assert.Equal(size, cluster.Voters.Count);
            Assert.DoesNotContain(cluster.VoterIds, id => cluster[id].IsDecommissioned);
            Assert.Null(cluster.Ledger.Count);
        }
    }

    private static void StepAndCheckInvariants(VoterModel cluster, int size)
    {
        var spareBefore = cluster.SpareVoters;
        var countBefore = cluster.Voters.Count;
        var change = cluster.Step();
        if (change is null or VoterChange.Store)
        {
            return;
        }

        Assert.True(cluster.SpareVoters >= 0, $"{change} loses the majority.");
        Assert.InRange(cluster.Voters.Count, 1, size + 1);
        var isShrinking = false;
        if (change is VoterChange.Remove { Voter: var voter })
        {
            var node = cluster[voter.Id];
            var mustGo = !node.IsRegistered || node.IsDecommissioned || node.Key != voter;
            Assert.True(mustGo || countBefore > size, $"{change} takes the vote of a node that stays.");
            isShrinking = node is { IsDecommissioned: true, HasReplicas: false };
        }

        Assert.True(isShrinking || cluster.SpareVoters >= spareBefore, $"After {change}, fewer voters may fail.");
    }

    private static void Disturb(VoterModel cluster, Random random)
    {
        var node = cluster.Nodes[random.Next(cluster.Nodes.Count)];

        // An operator gives up a disk only while the other voters are a majority.
        var mayLoseDisk = !node.IsRunning && cluster.SpareVoters >= 0;
        switch (random.Next(14))
        {
            case 0 or 1:
                node.IsRunning = false;
                break;
            case 2 or 3:
                node.IsRunning = true;
                node.IsRegistered = true;
                break;
            case 4 when mayLoseDisk:
                cluster.Forget(node.Id);
                break;
            case 5 when mayLoseDisk:
                cluster.ReplaceDisk(node);
                break;
            case 6 when node.IsRegistered:
                node.IsDecommissioned = !node.IsDecommissioned;
                break;
            case 7:
                node.HasReplicas = !node.IsDecommissioned;
                break;
            case 8 when cluster.WorkingVoters.Contains(node.Key):
                cluster.Elect(node.Id);
                break;
            case 9:
                cluster.PassTime();
                break;
            case 10 when cluster.Nodes.Count < 9:
                cluster.AddNode().Rack = $"{random.Next(3)}";
                break;
            case 11:
                node.IsLagging = random.Next(3) == 0;
                break;
        }
    }

    private static void Repair(VoterModel cluster, int size)
    {
        foreach (var node in cluster.Nodes)
        {
            node.IsRunning = node.IsRegistered;
            node.IsLagging = false;
            node.HasReplicas = !node.IsDecommissioned;
        }

        for (var count = 0; count < size; count++)
        {
            cluster.AddNode();
        }

        cluster.Settle();
        cluster.PassTime();
        cluster.Settle();
    }
}
