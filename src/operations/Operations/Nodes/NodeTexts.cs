using Milena.Operations.Diagnostics;

namespace Milena.Operations.Nodes;

/// <summary>The sentences that several kinds of <see cref="INodeChange"/> share.</summary>
internal static class NodeTexts
{
    public const string AwaitingVote = "Waiting for the metadata quorum to change its voters.";

    public static string DescribeVoters(ClusterLayout layout) => $"Voters: {string.Join(", ", layout.Voters)}.";

    public static string Count(int number, string noun) => $"{number} {noun}{(number == 1 ? "" : "s")}";

    public static string NamePartitions(IEnumerable<PartitionLayout> partitions) =>
        Checks.Names([.. partitions.Select(partition => $"{partition.Name.Topic}-{partition.Name.Partition}")]);

    /// <summary>How to start a node that is new, or is registered and does not respond.</summary>
    public static string ExplainStart(ClusterLayout layout, int node)
    {
        if (layout.FindNode(node) is not null)
        {
            return $"Start node {node}, which is registered but does not respond.";
        }

        if (layout.Membership.HasClusterTls)
        {
            return $"Issue the files of node {node}, and start it with them and an empty data directory: "
                + $"milena secure add-node FOLDER --node-id {node} --hosts HOST";
        }

        return $"Start node {node} with the other nodes' settings and an empty data directory: milena start "
            + $"--node-id {node} --listen HOST:9092 --cluster-listen HOST:4053 --join {ListJoinAddresses(layout)}";
    }

    public static string ExplainLeaderless(int node, IEnumerable<PartitionLayout> partitions) =>
        $"Node {node} may have the last copy of these partitions, which have no leader: {NamePartitions(partitions)}. "
        + "Start their brokers with their disks. If those are lost, delete the topics, or give up the missing records: "
        + "milena partition elect TOPIC --unclean";

    private static string ListJoinAddresses(ClusterLayout layout) =>
        string.Join(
            ',',
            layout.Membership.Voters.Where(voter => !layout.AbsentVoters.Contains(voter.Id))
                .Select(voter => voter.ClusterAddress));
}
