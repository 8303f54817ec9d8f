using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Faults.Nodes;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Faults.Tests;

/// <summary>Each release and this build in one cluster under load: the nodes are replaced one at a time.</summary>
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

    /// <remarks>
    /// The second upgrade finds files that only this build keeps, and that the release has let go stale.
    /// </remarks>
    [SkippableTheory]
    [MemberData(nameof(Releases))]
    public void Nothing_is_lost_while_each_node_is_upgraded_downgraded_and_upgraded_again(string version)
    {
        using var release = ReleaseBuild.Of(version);
        using var log = new StringWriter();
        var options = new FaultsOptions
        {
            Seconds = 1,
            MinFaults = 3 * RealCluster.Replicas,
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

    [SkippableTheory]
    [MemberData(nameof(Releases))]
    public async Task The_script_replaces_a_release_and_every_acknowledged_record_and_offset_is_there(string version)
    {
        using var release = ReleaseBuild.Of(version);
        using var cluster = new RealCluster(from: release.Program, health: true).Start();
        cluster.CreateTopic(UpgradeLoad.Topic, UpgradeLoad.Partitions);
        cluster.WaitUntilAllInSync(UpgradeLoad.Topic);
        using var load = new UpgradeLoad(cluster.Bootstrap);
        load.WaitForMore();
        await using var client = MilenaClient.Connect(cluster.Bootstrap);
        using var ending = new CancellationTokenSource();
        var addUserTask = AddUserAsync(client, ending.Token);
        var script = ExternalProgram.Run(
            Checkout.PathOf("deploy", "scripts", "rolling-upgrade.sh"), release.Program, NodeProcess.Program);
        output.WriteLine(script.Output);
        var replaced = Replacement().Matches(script.Output);
        try
        {
            script.EnsureSuccess();
            Assert.Equal(cluster.Ids.Count, replaced.Count);
            await addUserTask.InTime();
            load.WaitForMore();
            load.StopAndCheck();
        }
        finally
        {
            await ending.CancelAsync();
            foreach (var pid in replaced.Select(
                match => int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture)))
            {
                using var node = Process.GetProcessById(pid);
                node.Kill();
                await node.WaitForExitAsync();
            }
        }
    }

    /// <summary>
    /// Adds a user as soon as the cluster allows it. A node of 0.1.0 would end on the record of a user.
    /// </summary>
    private static async Task AddUserAsync(MilenaClient client, CancellationToken ending)
    {
        while (true)
        {
            try
            {
                await client.Admin.SetScramPasswordAsync("alice", "secret", cancellation: ending);
                return;
            }
            catch (ClientException)
            {
                // Refused while such a node is there, and while leaders change.
                await Task.Delay(TimeSpan.FromMilliseconds(200), ending);
            }
        }
    }

    [GeneratedRegex(@"is replaced by (\d+)")]
    private static partial Regex Replacement();

    [GeneratedRegex(@"^\|\W*\d+\.\d+")]
    private static partial Regex VersionRow();
}
