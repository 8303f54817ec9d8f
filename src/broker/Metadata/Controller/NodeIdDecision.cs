using System.Globalization;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// Allocates an id for a new node. The id is tied to the node's metadata directory: a repeated request gets the same
/// id, and no other directory ever gets it.
/// </summary>
/// <remarks>
/// The request is a broker registration with neither a broker id nor a cluster id. The response carries the id in its
/// broker epoch field. Allocated ids are stored as config records, under a resource name that no client can address.
/// </remarks>
public static class NodeIdDecision
{
    /// <summary>The id of a node that has none yet.</summary>
    public const int NoId = -1;

    /// <summary>Lower ids are left to operators and initial voters.</summary>
    public const int FirstId = 1001;

    private static readonly ConfigResource AllocatedIdsResource = new(ConfigResourceType.Broker, "given-ids");

    /// <param name="directoryId">The id of the directory of the node's metadata log.</param>
    public static BrokerRegistrationRequest Request(Guid directoryId) =>
        new() { BrokerId = NoId, ClusterId = "", IncarnationId = directoryId };

    public static Decision Decide(MetadataImage image, BrokerRegistrationRequest request, ControllerContext context)
    {
        var idsByDirectory = image.ConfigOf(AllocatedIdsResource);
        var directory = Uuid.ToText(request.IncarnationId);
        if (idsByDirectory.TryGetValue(directory, out var known))
        {
            return new Decision(
                [], new BrokerRegistrationResponse { BrokerEpoch = int.Parse(known, CultureInfo.InvariantCulture) });
        }

        // Include the replica lists, because they may still contain the id of an unregistered broker.
        HashSet<int> taken =
        [
            .. idsByDirectory.Values.Select(value => int.Parse(value, CultureInfo.InvariantCulture)),
            .. image.Brokers.Keys,
            .. image.TopicsById.Values.SelectMany(topic => topic.Partitions)
                .SelectMany(partition => partition.Replicas),
        ];
        var id = FirstId;
        while (taken.Contains(id) || context.IsVoter(id))
        {
            id++;
        }

        var record = new ConfigRecord
        {
            ResourceType = (sbyte)AllocatedIdsResource.Type,
            ResourceName = AllocatedIdsResource.Name,
            Name = directory,
            Value = id.ToString(CultureInfo.InvariantCulture),
        };
        return new Decision([record], new BrokerRegistrationResponse { BrokerEpoch = id });
    }
}
