using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Faults.Nodes;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Faults.Tests;

/// <summary>
/// Upgrades under load. Nodes of the newest release are replaced one at a time, and those of any release all at once.
/// </summary>
/// <remarks>One campaign after the other: each has the machine to itself.</remarks>
[Collection(nameof(CampaignTests))]
public sealed partial class RollingUpgradeTests(ITestOutputHelper output)
{
    public static TheoryData<string> Releases() => new(TestProfile.SelectSlice(ReleaseCache.Commits.Keys));

    [Fact]
    public void Each_row_of_the_table_of_releases_is_read()
    {
        var rows = File.ReadLines(Checkout.PathOf("docs/reference/releases.md"))
            .Count(line => VersionRow().IsMatch(line));
        Assert.NotEmpty(ReleaseCache.Commits);
        Assert.Equal(rows, ReleaseCache.Commits.Count);
    }

    [SkippableTheory]
    [MemberData(nameof(Releases))]
    public void Every_acknowledged_record_and_offset_of_a_release_is_there_after_all_nodes_have_stopped(string version)
    {
        using var release = ReleaseBuild.Of(version);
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

    [GeneratedRegex(@"is replaced by (\d+)")]
    private static partial Regex Replacement();

    [GeneratedRegex(@"^\|\W*\d+\.\d+")]
    private static partial Regex VersionRow();
}
