using System.Globalization;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// Gives an id to a new node that has none. A directory gets the same id whenever it asks, and no other directory ever
/// gets it.
/// </summary>
/// <remarks>
/// The request is a registration without a broker id and a cluster id, which a controller of an earlier version
/// refuses. The response's epoch is the id. Given ids are stored as the settings of a resource that no request can
/// name, because nodes of all versions can read such records.
/// </remarks>
public static class NodeIdDecision
{
    /// <summary>The id of a node that has none yet.</summary>
    public const int NoId = -1;

    /// <summary>Lower ids are left to operators and initial voters.</summary>
    public const int FirstId = 1001;

    private static readonly ConfigResource Given = new(ConfigResourceType.Broker, "given-ids");

    /// <param name="directoryId">The id of the directory of the node's metadata log.</param>
    public static BrokerRegistrationRequest Request(Guid directoryId) =>
        new() { BrokerId = NoId, ClusterId = "", IncarnationId = directoryId };

    public static Decision Decide(MetadataImage image, BrokerRegistrationRequest request, ControllerContext context)
    {
        var given = image.ConfigOf(Given);
        var directory = Uuid.ToText(request.IncarnationId);
        if (given.TryGetValue(directory, out var known))
        {
            return new Decision(
                [], new BrokerRegistrationResponse { BrokerEpoch = int.Parse(known, CultureInfo.InvariantCulture) });
        }

        // Partitions still name a broker that was unregistered.
        HashSet<int> taken =
        [
            .. given.Values.Select(value => int.Parse(value, CultureInfo.InvariantCulture)),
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
            ResourceType = (sbyte)Given.Type,
            ResourceName = Given.Name,
            Name = directory,
            Value = id.ToString(CultureInfo.InvariantCulture),
        };
        return new Decision([record], new BrokerRegistrationResponse { BrokerEpoch = id });
    }
}
