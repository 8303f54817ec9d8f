using System.CommandLine;
using Milena.Operations.Nodes;

namespace Milena.Cli.Clusters;

/// <summary><c>milena cluster add</c>, <c>remove</c> and <c>replace</c>.</summary>
internal static class NodeCommands
{
    private const string Notes = "Shows its plan first, and says when to start or stop a node. After an interruption, "
        + "run it again. Needs Alter, AlterConfigs, Describe and DescribeConfigs on the cluster, and Describe on all "
        + "topics.";

    public static ClusterCommand CreateAdd()
    {
        var nodes = new Argument<int[]>("NODE") { Arity = ArgumentArity.OneOrMore, Description = "the new nodes' ids" };
        var noMoves = new Option<bool>("--no-moves") { Description = "leave the existing partitions where they are" };
        var dryRun = Options.DryRun();
        var yes = Options.Yes();
        return new ClusterCommand("add", "add nodes, and give them their share of the partitions", session =>
        {
            int[] ids = [.. session.Get(nodes).Select(CheckId).Distinct()];
            var run = new NodeChangeRun(session, yes) { IsDryRun = session.Get(dryRun) };
            return run.RunAsync(new NodeAddition(ids, movesReplicas: !session.Get(noMoves)));
        }, Notes) { nodes, noMoves, dryRun, yes };
    }

    public static ClusterCommand CreateRemove()
    {
        var node = new Argument<int>("NODE").Completing(ClusterNames.Brokers);
        var fewerReplicas = new Option<bool>("--fewer-replicas")
        {
            Description = "lower the replication factor of partitions that no other node can take",
        };
        var noWait = CreateNoWaitOption();
        var dryRun = Options.DryRun();
        var yes = Options.Yes();
        return new ClusterCommand("remove", "move the replicas and the vote off a node, and forget it", session =>
        {
            var run = new NodeChangeRun(session, yes)
            {
                IsDryRun = session.Get(dryRun),
                EndsBeforeStop = session.Get(noWait),
                ReadsMinInSync = session.Get(fewerReplicas),
            };
            var id = CheckId(session.Get(node));
            return run.RunAsync(new NodeRemoval(id, successor: null, mayDropReplicas: session.Get(fewerReplicas)));
        }, $"The node may be running, dead or forgotten. {Notes}") { node, fewerReplicas, noWait, dryRun, yes };
    }

    public static ClusterCommand CreateReplace()
    {
        var node = new Argument<int>("NODE").Completing(ClusterNames.Brokers);
        var successor = new Argument<int?>("NEW")
        {
            Arity = ArgumentArity.ZeroOrOne,
            Description = "the new node's id  (default: the stopped node returns with its id and an empty disk)",
        };
        var noWait = CreateNoWaitOption();
        var dryRun = Options.DryRun();
        var yes = Options.Yes();
        return new ClusterCommand("replace", "give a node's work to a new node, or to its new disk", session =>
        {
            var run = new NodeChangeRun(session, yes)
            {
                IsDryRun = session.Get(dryRun),
                EndsBeforeStop = session.Get(noWait),
            };
            var oldId = CheckId(session.Get(node));
            var newId = CheckId(session.Get(successor) ?? oldId);
            if (newId == oldId)
            {
                return run.RunAsync(new DiskReplacement(oldId));
            }

            return run.RunAsync(new NodeRemoval(oldId, newId, mayDropReplicas: false));
        }, $"With NEW, the old node may be running, dead or forgotten. {Notes}")
        {
            node,
            successor,
            noWait,
            dryRun,
            yes,
        };
    }

    private static Option<bool> CreateNoWaitOption() =>
        new("--no-wait") { Description = "end when the old node may be stopped; run the command again after that" };

    private static int CheckId(int id)
    {
        if (id < 0)
        {
            throw new CommandException($"A node's id is 0 or higher, not {id}.");
        }

        return id;
    }
}
