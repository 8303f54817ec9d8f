using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Faults.Nodes;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Faults.Tests;

/// <summary>Upgrades from the newest release under load: one node at a time, or all at once.</summary>
/// <remarks>One campaign after the other: each has the machine to itself.</remarks>
[Collection(nameof(CampaignTests))]
public sealed partial class RollingUpgradeTests(ITestOutputHelper output)
{
    private static readonly string[] SmallCoordinators = ["offsets.topic.num.partitions=3"];

    [Fact]
    public void Each_row_of_the_table_of_releases_is_read()
    {
        var rows = File.ReadLines(Checkout.PathOf("docs/reference/releases.md"))
            .Count(line => VersionRow().IsMatch(line));
        Assert.NotEmpty(ReleaseCache.Commits);
        Assert.Equal(rows, ReleaseCache.Commits.Count);
    }

    /// <summary>The clusters take turns, so that each release fetches from the other, also as a mirror.</summary>
    [SkippableFact]
    public void Every_acknowledged_record_is_in_the_source_and_its_running_mirror_after_both_were_upgraded()
    {
        using var release = ReleaseBuild.Of(ReleaseCache.Newest);
        using var source = new RealCluster(settings: SmallCoordinators, from: release.Program).Start();
        using var target = new RealCluster(settings: SmallCoordinators, from: release.Program).Start();
        source.CreateTopic(UpgradeLoad.Topic, UpgradeLoad.Partitions);
        source.WaitUntilAllInSync(UpgradeLoad.Topic);
        using var load = new UpgradeLoad(source.Bootstrap);
        WaitUntilHealthy(target);
        var start = $"mirror start site --from {source.Bootstrap} --topics {UpgradeLoad.Topic}";
        ExternalProgram.Run(release.Program, [.. start.Split(' '), "--server", target.Bootstrap]).EnsureSuccess();
        load.WaitForMore();
        load.WaitForCopyIn(target.Bootstrap);

        foreach (var id in source.Ids)
        {
            foreach (var cluster in new[] { source, target })
            {
                Assert.Equal(0, cluster.Node(id).Stop());
                cluster.Node(id).Executable = NodeProcess.Program;
                cluster.Start(id);
                cluster.WaitUntilAllInSync(UpgradeLoad.Topic);
                load.WaitForMore();
                load.WaitForCopyIn(target.Bootstrap);
            }
        }

        load.StopAndCheck();
        load.CheckCopyIn(target.Bootstrap);
        WaitUntilHealthy(source);
        WaitUntilHealthy(target);
    }

    [SkippableFact]
    public void Every_acknowledged_record_and_offset_is_there_after_all_nodes_have_stopped()
    {
        using var release = ReleaseBuild.Of(ReleaseCache.Newest);
        using var cluster = new RealCluster(from: release.Program).Start();
        cluster.CreateTopic(UpgradeLoad.Topic, UpgradeLoad.Partitions);
        cluster.WaitUntilAllInSync(UpgradeLoad.Topic);
        using var load = new UpgradeLoad(cluster.Bootstrap);
        load.WaitForMore();

        Parallel.ForEach(cluster.Nodes, node => node.Stop());
        foreach (var node in cluster.Nodes)
        {
            node.Executable = NodeProcess.Program;
        }

        cluster.Start();
        cluster.WaitUntilAllInSync(UpgradeLoad.Topic);
        load.WaitForMore();
        load.StopAndCheck();
    }

    [SkippableFact]
    public void Nothing_is_lost_while_each_node_is_upgraded_and_restarted()
    {
        using var release = ReleaseBuild.Of(ReleaseCache.Newest);
        using var log = new StringWriter();
        var options = new FaultsOptions
        {
            Seconds = 1,
            MinFaults = 2 * RealCluster.Replicas,
            Seed = 1,
            Kinds = ["upgraded"],
            From = release.Program,
        };
        var result = Campaign.Run(options, log);
        Report.Write(result, log);
        output.WriteLine(log.ToString());
        Assert.Empty(result.Violations);
        Assert.Equal(options.MinFaults, result.Outcomes.Count);
        Assert.True(result.Acknowledged > 0);
    }

    [SkippableFact]
    public void The_script_replaces_the_newest_release_and_every_acknowledged_record_and_offset_is_there()
    {
        using var release = ReleaseBuild.Of(ReleaseCache.Newest);
        using var cluster = new RealCluster(from: release.Program, health: true).Start();
        cluster.CreateTopic(UpgradeLoad.Topic, UpgradeLoad.Partitions);
        cluster.WaitUntilAllInSync(UpgradeLoad.Topic);
        using var load = new UpgradeLoad(cluster.Bootstrap);
        load.WaitForMore();
        var script = ExternalProgram.Run(
            Checkout.PathOf("deploy", "scripts", "rolling-upgrade.sh"), release.Program, NodeProcess.Program);
        output.WriteLine(script.Output);
        var replaced = Replacement().Matches(script.Output);
        try
        {
            script.EnsureSuccess();
            Assert.Equal(cluster.Ids.Count, replaced.Count);
            load.WaitForMore();
            load.StopAndCheck();
        }
        finally
        {
            foreach (var pid in replaced.Select(
                match => int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture)))
            {
                using var node = Process.GetProcessById(pid);
                node.Kill();
                node.WaitForExit();
            }
        }
    }

    /// <summary>Asks with this build's program, whichever release the nodes run.</summary>
    private static void WaitUntilHealthy(RealCluster cluster)
    {
        ProgramResult? status = null;
        Wait.Until(
            () =>
            {
                status = NodeProcess.Run("status", "--server", cluster.Bootstrap);
                return status.ExitCode == 0;
            },
            () => status!.Text);
    }

    [GeneratedRegex(@"is replaced by (\d+)")]
    private static partial Regex Replacement();

    [GeneratedRegex(@"^\|\W*\d+\.\d+")]
    private static partial Regex VersionRow();
}
