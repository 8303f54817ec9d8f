using Milena.Host.Configuration;
using Milena.Metadata.Quorum;

namespace Milena.Host.Membership;

/// <summary>Tells an operator why a node finds no leader of the metadata quorum, and what to do.</summary>
internal static class MissingLeader
{
    private const string Remedy = "Start the voters with their disks. If addresses have changed, name the new ones in "
        + "--join. If the disks of half or more of the voters are lost or damaged, use 'milena cluster recover'";

    /// <param name="probes">The results for the other voters, or for the seed nodes while no voter is known.</param>
    public static string Explain(QuorumStatus status, IReadOnlyList<(QuorumPeer Peer, ProbeResult Result)> probes)
    {
        List<string> sentences = [DescribeVoters(status.Voters)];
        if (status.HasLostRecords)
        {
            sentences.Add("This node's metadata log is damaged, so it cannot lead");
        }

        sentences.AddRange(probes.Select(probe => $"{NameNode(probe.Peer)} {DescribeResult(probe.Result)}"));
        sentences.Add(Remedy);
        return string.Join(". ", sentences);
    }

    private static string DescribeVoters(VoterSet voters) => voters.Count == 0
        ? "This node has no metadata yet, and cannot vote"
        : $"An election needs {voters.Majority} of the voters {voters}";

    private static string NameNode(QuorumPeer peer)
    {
        var address = new HostPort(peer.Host, peer.Port);
        return peer.Id < 0 ? $"The node at {address}" : $"Voter {peer.Id} at {address}";
    }

    private static string DescribeResult(ProbeResult result) => result switch
    {
        ProbeResult.Responds => "responds",
        ProbeResult.OtherCluster => "belongs to another cluster",
        ProbeResult.OtherReplica => "has another disk or id, and cannot vote",
        _ => "does not respond",
    };
}
