using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// Allocates an id for a new node. The id is tied to the node's metadata directory: a repeated request gets the same
/// id, and no other directory ever gets it.
/// </summary>
/// <remarks>
/// The request is a broker registration with neither a broker id nor a cluster id. The response carries the id in its
/// broker epoch field.
/// </remarks>
public static class NodeIdDecision
{
    /// <summary>The id of a node that has none yet.</summary>
    public const int NoId = -1;

    /// <summary>Lower ids are left to operators and initial voters.</summary>
    public const int FirstId = 1001;

    /// <param name="directoryId">The id of the directory of the node's metadata log.</param>
    public static BrokerRegistrationRequest Request(Guid directoryId) =>
        new() { BrokerId = NoId, ClusterId = "", IncarnationId = directoryId };

    public static Decision Decide(MetadataImage image, BrokerRegistrationRequest request, ControllerContext context)
    {
        var idsByDirectory = image.Bookkeeping.NodeIds;
        if (idsByDirectory.TryGetValue(request.IncarnationId, out var known))
        {
            return new Decision([], new BrokerRegistrationResponse { BrokerEpoch = known });
        }

        // Include the replica lists, because they may still contain the id of an unregistered broker.
        HashSet<int> taken =
        [
            .. idsByDirectory.Values,
            .. image.Brokers.Keys,
            .. image.TopicsById.Values.SelectMany(topic => topic.Partitions)
                .SelectMany(partition => partition.Replicas),
        ];
        var id = FirstId;
        while (taken.Contains(id) || context.IsVoter(id))
        {
            id++;
        }

        var record = new NodeIdRecord { DirectoryId = request.IncarnationId, NodeId = id };
        return new Decision([record], new BrokerRegistrationResponse { BrokerEpoch = id });
    }
}
