using System.Security.Cryptography;
using System.Text;
using Milena.Metadata.Controller;
using Milena.Metadata.Quorum;
using Milena.Model;

namespace Milena.Host.Membership;

/// <summary>
/// What each initial voter of a cluster computes from the responses of all initial voters, with the same result. No
/// I/O.
/// </summary>
internal static class InitialVoters
{
    /// <summary>
    /// Initial voters without an id get the lowest free ones from 1 on, in the order of their addresses.
    /// </summary>
    public static VoterSet ComputeVoterSet(IReadOnlyList<HandshakeResponse> initialVoters)
    {
        var usedIds = initialVoters.Select(node => node.NodeId);
        var freeIds = new Queue<int>(Enumerable.Range(1, initialVoters.Count).Except(usedIds));
        var nodesByAddress = initialVoters
            .OrderBy(node => node.Quorum.Host, StringComparer.Ordinal)
            .ThenBy(node => node.Quorum.Port)
            .ThenBy(node => node.DirectoryId);
        var voters = new List<Voter>();
        foreach (var node in nodesByAddress)
        {
            var nodeId = node.NodeId;
            if (nodeId == NodeIdDecision.NoId)
            {
                nodeId = freeIds.Dequeue();
            }

            voters.Add(new Voter(new ReplicaKey(nodeId, node.DirectoryId), [node.Quorum]));
        }

        return VoterSet.Of([.. voters]);
    }

    /// <summary>
    /// Derives the cluster id from the voters. Other clusters differ because directory ids are random.
    /// </summary>
    /// <remarks>
    /// Kafka's tools take an id that starts with a dash for an option. Earlier versions keep such an id, so it is
    /// avoided only if no voter runs one of those versions.
    /// </remarks>
    public static string DeriveClusterId(IReadOnlyList<HandshakeResponse> initialVoters)
    {
        var avoidsDash = initialVoters.All(initialVoter => initialVoter.GivesIds);
        var hash = Encoding.UTF8.GetBytes(
            string.Join('\n', ComputeVoterSet(initialVoters).All.Select(voter => voter.Key.ToString())));
        while (true)
        {
            hash = SHA256.HashData(hash);
            var id = Uuid.ToText(new Guid(hash.AsSpan(0, 16)));
            if (!avoidsDash || id[0] != '-')
            {
                return id;
            }
        }
    }
}
