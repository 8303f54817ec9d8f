using Milena.Faults.Checking;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Faults.Tests;

/// <summary>
/// Fault campaigns: real nodes run under load while faults are injected repeatedly. Every record acknowledged with
/// acks=all must end up on all replicas, once and in order.
/// </summary>
[Collection(nameof(CampaignTests))]
[Trait("Set", "Full")]
public sealed class CampaignTests(ITestOutputHelper output)
{
    /// <summary>A count instead of a duration, so that slow and fast machines inject the same faults.</summary>
    private const int UsualFaults = 2;

    private const int NightlySeconds = 600;
    private const int TopicsSeconds = 180;
    private const int NightlyMovingSeconds = 300;

    /// <summary>Enough idle partitions to slow a node's startup, so that changes can happen during it.</summary>
    private const int OtherPartitions = 300;

    private const string MinutesEach = "it takes minutes; PROFILE=nightly has them";

    /// <summary>Records per second. This is more than three nodes and the writers can sustain on two cores.</summary>
    private const int FullLoad = 60_000;

    [Fact]
    public void Nothing_acknowledged_is_lost_whatever_happens_to_single_nodes_links_and_disks_seed_1()
    {
        var result = Run(new FaultsOptions
        {
            Seconds = TestProfile.IsNightly ? NightlySeconds : 1,
            MinFaults = UsualFaults,
            Seed = 1,
        });
        Assert.Empty(result.Violations);
        Assert.True(result.Acknowledged > 0);
        // Each of the two readers must have read every acknowledged record.
        Assert.True(result.Read >= 2 * result.Acknowledged);
    }

    [SkippableFact]
    public void Nothing_acknowledged_is_lost_while_partitions_move_between_five_nodes_and_one_of_them_is_killed_seed_1()
    {
        Skip.IfNot(TestProfile.IsNightly, MinutesEach);
        var result = Run(new FaultsOptions { Seconds = NightlyMovingSeconds, Seed = 1, Nodes = 5, Kinds = [] });
        Assert.Empty(result.Violations);
        Assert.True(result.Acknowledged > 0);
        Assert.True(result.Read >= 2 * result.Acknowledged);
    }

    [SkippableFact]
    public void Nothing_acknowledged_is_lost_and_nothing_deleted_returns_whatever_changes_while_nodes_start_seed_1()
    {
        Skip.IfNot(TestProfile.IsNightly, MinutesEach);
        var result = Run(new FaultsOptions
        {
            Seconds = NightlySeconds,
            Seed = 1,
            Kinds = ["topics-remade", "logs-moved", "start-ended", "waits-alone"],
            IdlePartitions = OtherPartitions,
        });
        Assert.Empty(result.Violations);
        Assert.True(result.Acknowledged > 0);
    }

    [SkippableTheory]
    [InlineData("--key-writers 6")]
    [InlineData("--key-writers 6 --kinds damage")]
    public void Conditional_appends_and_reads_by_key_are_linearizable_seed_1(string arguments)
    {
        Skip.IfNot(TestProfile.IsNightly, MinutesEach);
        var result = Run(FaultsOptions.Parse(arguments.Split(' ')) with { Seconds = NightlyMovingSeconds, Rate = 300 });
        Assert.Empty(result.Violations);
        Assert.NotEmpty(result.Outcomes);
    }

    [SkippableFact]
    public void No_schema_is_lost_and_no_id_given_twice_when_nodes_are_killed_that_register_schemas_seed_1()
    {
        Skip.IfNot(TestProfile.IsNightly, MinutesEach);
        var result = Run(new FaultsOptions
        {
            Seconds = NightlyMovingSeconds,
            Seed = 1,
            Kinds = ["registry-killed", "schemas-killed"],
        });
        Assert.Empty(result.Violations);
        Assert.NotEmpty(result.Outcomes);
    }

    [SkippableFact]
    public void Every_acknowledged_record_comes_through_a_stream_application_that_is_killed_with_nodes_seed_1()
    {
        Skip.IfNot(TestProfile.IsNightly, MinutesEach);
        var result = Run(new FaultsOptions { Seconds = NightlyMovingSeconds, Seed = 1, Kinds = ["copy-killed"] });
        Assert.Empty(result.Violations);
        Assert.True(result.Acknowledged > 0);
    }

    [SkippableFact]
    public void No_scheduled_record_is_early_lost_or_doubled_while_nodes_are_killed_seed_1()
    {
        Skip.IfNot(TestProfile.IsNightly, MinutesEach);
        var result = Run(new FaultsOptions
        {
            Seconds = NightlySeconds,
            Seed = 1,
            Schedules = 4,
            Kinds = ["leader-killed", "paused"],
        });
        Assert.Empty(result.Violations);
        Assert.True(result.Schedules > 0);
    }

    [SkippableFact]
    public void Transactions_are_read_whole_and_once_or_not_at_all_while_nodes_are_killed_seed_1()
    {
        Skip.IfNot(TestProfile.IsNightly, MinutesEach);
        var result = Run(new FaultsOptions { Seconds = NightlySeconds, Seed = 1, Transactions = 3, Kinds = [] });
        Assert.Empty(result.Violations);
        Assert.True(result.Transactions > 0);
    }

    [SkippableFact]
    public void Nothing_acknowledged_is_lost_to_damage_on_one_node_or_to_power_cuts_of_all_seed_1()
    {
        Skip.IfNot(TestProfile.IsNightly, MinutesEach);
        var result = Run(FaultsOptions.Parse(
            ["--seconds", $"{NightlySeconds}", "--rate", "300", "--kinds", "damage", "--groups", "all"]));
        Assert.Empty(result.Violations);
        Assert.True(result.Accepted > 0);
    }

    [SkippableFact]
    public void With_an_acceptable_loss_a_power_cut_of_all_nodes_loses_records_but_no_committed_offset()
    {
        Skip.IfNot(TestProfile.IsNightly, "it tests the power cut for a minute; PROFILE=nightly has it");
        Skip.If(Nodes.SmallDisk.WhyNot is not null, Nodes.SmallDisk.WhyNot);
        var result = Run(FaultsOptions.Parse(
            "--seconds 1 --rate 300 --kinds power-cut-all --set milena.acceptable.loss.ms=600000".Split(' ')));
        Assert.Contains(result.Violations, violation => violation.Kind == ViolationKind.Lost);
        Assert.DoesNotContain(result.Violations, violation => violation.Kind == ViolationKind.CommitLost);
    }

    [SkippableFact]
    public void With_acks_1_a_leader_paused_ahead_of_its_followers_loses_nothing()
    {
        Skip.IfNot(TestProfile.IsNightly, "it pauses a leader for half a minute; PROFILE=nightly has it");
        var result = Run(new FaultsOptions { Seconds = 1, Seed = 1, Acks = 1 });
        Assert.DoesNotContain(result.Violations, violation => violation.Kind == ViolationKind.Lost);
        Assert.True(result.Accepted > 0);
    }

    [SkippableFact]
    public void Nobody_is_taken_for_gone_however_much_the_machine_has_to_do()
    {
        Skip.IfNot(TestProfile.IsNightly, "it takes ten minutes of full load; PROFILE=nightly has them");
        var result = Run(
            new FaultsOptions { Seconds = NightlySeconds, Seed = 1, Kinds = ["untouched"], Rate = FullLoad });
        Assert.Empty(result.Violations);
    }

    [SkippableFact]
    public void Nobody_is_taken_for_gone_while_large_topics_come_and_go()
    {
        Skip.IfNot(
            TestProfile.IsNightly, "it takes three minutes and all that the disk can do; PROFILE=nightly has them");
        var result = Run(new FaultsOptions { Seconds = TopicsSeconds, Seed = 1, Kinds = ["untouched-topics"] });
        Assert.Empty(result.Violations);
    }

    private CampaignResult Run(FaultsOptions options)
    {
        using var reported = new StringWriter();
        try
        {
            var result = Campaign.Run(options, reported);
            Report.Write(result, reported);
            return result;
        }
        finally
        {
            output.WriteLine(reported.ToString());
        }
    }
}
