using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Faults.Tests.OperatorYear;

/// <summary>The procedures of <c>scaling.md</c>, <c>upgrade.md</c> and <c>recovery.md</c>.</summary>
internal sealed class NodeSteps(SecuredSite site, SiteHealth health, SteadyLoad load)
{
    public void StartOneNode(string program)
    {
        StartNodes([site.Initialize(program)]);
        site.Run($"topic create {SteadyLoad.Topic} --partitions {SteadyLoad.Partitions}");
        load.Restart();
        load.CheckRecords();
    }

    public void GrowToThree()
    {
        var program = site.Nodes[0].Program;
        AddNodes([site.IssueNode(program), site.IssueNode(program)]);
        site.UpdateBootstrapServers();
        site.Run($"partition reassign {SteadyLoad.Topic} --replicas 3 --wait");
        site.Run($"config set topic {SteadyLoad.Topic} min.insync.replicas=2");
        health.ExpectStatus(exitCode: 0, "healthy yes", "brokers 3");
        load.CheckRecords();
    }

    public void Upgrade()
    {
        foreach (var node in site.Nodes.SkipLast(1))
        {
            UpgradeNode(node);
        }

        var last = site.Nodes[^1];
        var heldBack = new Regex($@"^milena\.version .* {last.Id}$", RegexOptions.Multiline);
        health.ExpectOutput("cluster features", "the old node", features => heldBack.IsMatch(features.Output));
        Assert.Equal(1, site.TryRun("cluster upgrade milena.version=6").ExitCode);

        UpgradeNode(last);
        site.Run("cluster upgrade milena.version=6");
    }

    /// <summary>The first node has only its own address in its join list, so the others must find it.</summary>
    public void ReplaceDisk()
    {
        var node = site.Nodes[0];
        node.Kill();
        node.EraseDisk();
        health.ExpectDeadVoter(node);
        site.RunAndRespond(
            $"cluster replace {node.Id} --yes", $"Waiting for node {node.Id} to start.", () => StartNodes([node]));
    }

    public void GrowToFive()
    {
        site.Run("config set broker all milena.quorum.voters=5");
        AddNodes([site.IssueNode(NodeProcess.Program), site.IssueNode(NodeProcess.Program)]);
        site.UpdateBootstrapServers();
    }

    public void ReplaceDeadNode()
    {
        var dead = site.Nodes[0];
        dead.Kill();
        health.ExpectDeadVoter(dead);
        var successor = site.IssueNode(NodeProcess.Program);
        site.RunAndRespond(
            $"cluster replace {dead.Id} {successor.Id} --yes",
            $"Waiting for node {successor.Id} to start.",
            () => StartNodes([successor]));
        site.Retire(dead);
    }

    /// <summary>Removes the oldest nodes, so that none of the first three is left after a whole year.</summary>
    public void ShrinkToThree()
    {
        site.Run("config set broker all milena.quorum.voters=3");
        foreach (var node in site.Nodes.SkipLast(3))
        {
            site.RunAndRespond($"cluster remove {node.Id} --yes", "Stop it now.", node.Stop);
            site.Retire(node);
        }
    }

    public void MoveToNewAddresses()
    {
        Task.WaitAll(site.Nodes.Select(node => Task.Run(node.Stop)));
        health.ExpectDoctor(exitCode: 3, "cannot be looked at");
        foreach (var node in site.Nodes)
        {
            site.Relocate(node);
        }

        site.UpdateJoinLists();
        site.UpdateBootstrapServers();
        StartNodes(site.Nodes);
        load.Restart();
        var brokers = site.Run("cluster brokers");
        Assert.All(site.Nodes, node => Assert.Contains($"{node.Host}:", brokers, StringComparison.Ordinal));
    }

    /// <summary>The survivor is in sync with every partition, so it has all that was acknowledged.</summary>
    public void LoseQuorumAndRecover()
    {
        Assert.True(site.Nodes.Count == 3, "One survivor has all partitions only among three nodes. Shrink first.");
        var survivor = site.Nodes[0];
        SecuredNode[] lost = [site.Nodes[1], site.Nodes[2]];
        Array.ForEach(lost, node => node.Kill());
        health.ExpectDoctor(exitCode: 1, "The metadata quorum has no leader");
        health.ExpectStatus(exitCode: 1, "healthy no");

        survivor.Stop();
        var plan = survivor.Run("cluster", "recover", "--config", survivor.SettingsFile, "--yes");
        Assert.Contains("Partitions whose replicas may lack records: 0", plan, StringComparison.Ordinal);
        StartNodes([survivor]);
        health.ExpectDoctor(exitCode: 1, "fewer replicas in sync than min.insync.replicas");
        ExpectFenced(lost[0]);

        Array.ForEach(lost, node => node.EraseDisk());
        StartNodes(lost);
    }

    private static void StartNodes(IReadOnlyList<SecuredNode> nodes)
    {
        foreach (var node in nodes)
        {
            node.Start();
        }

        foreach (var node in nodes)
        {
            node.WaitUntilReady();
        }
    }

    private static void ExpectFenced(SecuredNode formerMember)
    {
        formerMember.Start();
        Assert.Equal(2, formerMember.WaitForExit());
        Assert.Contains("recovered without this node", formerMember.Log, StringComparison.Ordinal);
    }

    private void AddNodes(SecuredNode[] nodes) => site.RunAndRespond(
        $"cluster add {string.Join(' ', nodes.Select(node => node.Id))} --yes",
        "Waiting for nodes",
        () => StartNodes(nodes));

    private void UpgradeNode(SecuredNode node)
    {
        node.Program = NodeProcess.Program;
        node.Restart();
        load.WaitForProgress();
    }
}
