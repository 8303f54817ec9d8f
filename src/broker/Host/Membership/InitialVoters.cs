using System.Security.Cryptography;
using System.Text;
using Milena.Metadata.Controller;
using Milena.Metadata.Quorum;
using Milena.Model;

namespace Milena.Host.Membership;

/// <summary>
/// Computes the voter set and the id of a new cluster from the handshakes of all initial voters. The functions are
/// deterministic, so every voter gets the same result.
/// </summary>
internal static class InitialVoters
{
    /// <summary>
    /// Builds the voter set. Nodes without an id get the lowest unused ids, starting at 1, in address order.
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
    /// <remarks>Kafka's tools mistake an id that starts with a dash for an option, so it is hashed again.</remarks>
    public static string DeriveClusterId(IReadOnlyList<HandshakeResponse> initialVoters)
    {
        var hash = Encoding.UTF8.GetBytes(
            string.Join('\n', ComputeVoterSet(initialVoters).All.Select(voter => voter.Key.ToString())));
        while (true)
        {
            hash = SHA256.HashData(hash);
            var id = Uuid.ToText(new Guid(hash.AsSpan(0, 16)));
            if (id[0] != '-')
            {
                return id;
            }
        }
    }
}
