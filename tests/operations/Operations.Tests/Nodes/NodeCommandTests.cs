using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Operations.Tests.Cli;
using Milena.Operations.Tests.Diagnostics;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Operations.Tests.Nodes;

/// <summary>Adds, breaks, replaces and removes real processes with the commands that the alerts advise.</summary>
[Trait("Set", "Full")]
public sealed class NodeCommandTests : IDisposable
{
    private const string NightlyOnlyReason = "Starts several nodes: nightly.";
    private const int Records = 30;

    private readonly Dictionary<int, (NodeProcess Process, string ClusterAddress)> _nodes = Enumerable.Range(1, 5)
        .ToDictionary(id => id, _ => (new NodeProcess(), $"127.0.0.1:{FreePorts.InARow(2)}"));

    private string Servers =>
        string.Join(',', _nodes.Values.Where(node => node.Process.IsRunning).Select(node => node.Process.Address));

    public void Dispose()
    {
        foreach (var node in _nodes.Values)
        {
            node.Process.Dispose();
        }
    }

    [SkippableFact]
    [FollowsAdvice(typeof(LostVoters), typeof(UnsafeRestarts))]
    public async Task Nodes_are_replaced_added_and_removed_without_losing_records_or_the_quorum()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        await StartClusterAsync();
        await using var alerts = new AlertWatch(Servers);

        // A voter dies and is forgotten before its successor exists.
        _nodes[3].Process.Kill();
        await alerts.WaitForAlertAsync<UnsafeRestarts>("Do not restart nodes 1, 2. Start or replace node 3 first");
        (await RunAsync("cluster forget 3 --yes")).Succeeded();
        var lost = await alerts.WaitForAlertAsync<LostVoters>("To move its replicas too");
        var removal = $"{NodeCommands.ExtractCommand(lost)} --yes";
        Assert.Contains("No other running node", (await RunAsync(removal)).Errors, StringComparison.Ordinal);
        await StartAsync(4);
        Assert.EndsWith("Voters: 1, 2, 4.\n", (await RunAsync(removal)).Succeeded(), StringComparison.Ordinal);
        await alerts.AllClearedAsync();

        // A voter loses its disk.
        _nodes[4].Process.Kill();
        Directory.Delete(_nodes[4].Process.Data, recursive: true);
        await UntilPrintedAsync("status", "absent voters +4");
        var replacement = RunAsync("cluster replace 4 --yes");
        await StartAsync(4);
        Assert.EndsWith("Voters: 1, 2, 4.\n", (await replacement).Succeeded(), StringComparison.Ordinal);

        // The cluster grows, and then gives up its controller in two runs.
        await StartAsync(5);
        Assert.Matches("holds [1-9]", (await RunAsync("cluster add 5 --yes")).Succeeded());
        await using var client = MilenaClient.Connect(Servers);
        var leader = (await client.Admin.DescribeQuorumAsync()).Leader;
        var emptied = await RunAsync($"cluster remove {leader} --no-wait --yes");
        Assert.EndsWith("Stop it now.\n", emptied.Succeeded(), StringComparison.Ordinal);
        _nodes[leader].Process.Stop();
        (await RunAsync($"cluster remove {leader} --yes")).Succeeded();
        await UntilPrintedAsync(
            "status", @"healthy +yes\nbrokers +3\n(?s:.*)voters +\d,\d,5\n.*\nunsafe to restart +-");

        _nodes[5].Process.Kill();
        await UntilPrintedAsync("status", "absent voters +5");
        (await RunAsync("topic create after --replicas 2")).Succeeded();
        Assert.Equal(Records, (await RunAsync("consume orders --from earliest --values-only")).Lines.Count);
    }

    [SkippableFact]
    [FollowsAdvice(typeof(UnstableNodes))]
    public async Task A_broker_that_keeps_pausing_raises_an_alert_until_it_is_restarted()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        await StartClusterAsync();
        await using var alerts = new AlertWatch(_nodes[1].Process.Address);
        var process = _nodes[3].Process;
        for (var count = 0; count < 3; count++)
        {
            process.Pause(true);
            await Wait.UntilAsync(() => IsThirdFenced(_nodes[1].Process), expected: "node 3 is fenced");
            process.Pause(false);
            await Wait.UntilAsync(() => !IsThirdFenced(_nodes[1].Process), expected: "node 3 is back");
        }

        await alerts.WaitForAlertAsync<UnstableNodes>("Broker 3 fell silent");
        process.Stop();
        await StartAsync(3);
        await alerts.AllClearedAsync();
    }

    [SkippableFact]
    [FollowsAdvice(typeof(SecondClusters))]
    public async Task A_second_cluster_that_has_restarted_is_unhealthy_while_the_first_one_calls()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        await Task.WhenAll(StartAsync(1), StartAsync(2), StartAsync(3));
        _nodes[2].Process.Kill();
        _nodes[3].Process.Kill();
        var second = _nodes[1].Process;
        second.Kill();
        Directory.Delete(second.Data, recursive: true);
        string[] alone = [.. NodeProcess.SmallCoordinators, "--cluster-listen", _nodes[1].ClusterAddress];
        second.Start(alone);
        second.Stop();
        second.Start(alone);
        await using var alerts = new AlertWatch(second.Address);

        await Task.WhenAll(StartAsync(2), StartAsync(3));

        await alerts.WaitForAlertAsync<SecondClusters>("stop that cluster");
        var status = await Run.OfAsync(["status", "--server", second.Address]).InTime();
        Assert.Matches("healthy +no", status.Output);
        Assert.Contains("Another cluster", status.Errors, StringComparison.Ordinal);
        _nodes[2].Process.Kill();
        _nodes[3].Process.Kill();
        await alerts.AllClearedAsync();
    }

    /// <summary>Asks one node directly, because a client might turn to the paused one.</summary>
    private static bool IsThirdFenced(NodeProcess node)
    {
        using var client = new WireClient(node.Host, node.Port);
        var request = new MetadataRequest { Topics = [] };
        var response = (MetadataResponse)client.Ask(ApiKey.Metadata, 9, request)!;
        return !response.Brokers.Exists(broker => broker.NodeId == 3);
    }

    private async Task StartClusterAsync()
    {
        await Task.WhenAll(StartAsync(1), StartAsync(2), StartAsync(3));
        await UntilPrintedAsync("status", @"healthy +yes\nbrokers +3");
        (await RunAsync("topic create orders --partitions 8 --replicas 3 --set min.insync.replicas=2")).Succeeded();
        await using var client = MilenaClient.Connect(Servers);
        for (var key = 0; key < Records; key++)
        {
            await client.SendAsync<string, string>("orders", $"{key}", "kept");
        }
    }

    private Task<NodeProcess> StartAsync(int id) => Task.Run(() => _nodes[id].Process.Start(
    [
        .. NodeProcess.SmallCoordinators, "--node-id", $"{id}", "--cluster-listen", _nodes[id].ClusterAddress,
        "--join", string.Join(',', Enumerable.Range(1, 3).Select(voter => _nodes[voter].ClusterAddress)),
    ]));

    private Task<Run> RunAsync(string command) => Run.OfAsync([.. command.Split(' '), "--server", Servers]).InTime();

    private Task<Run> UntilPrintedAsync(string command, string pattern) =>
        Wait.UntilAsync(
            () => RunAsync(command),
            run => Regex.IsMatch(run.Output, pattern),
            run => $"{command}: {pattern}\n{run}");
}
