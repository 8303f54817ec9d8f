using Milena.Protocol;

namespace Milena.Coordinators.Groups.Classic;

/// <summary>
/// Reads the subscribed topics of a consumer group from its members' metadata. The broker needs nothing else from it.
/// </summary>
internal static class Subscriptions
{
    /// <returns>
    /// Null if the group does not use the consumer protocol, or if a member's metadata is not a valid subscription.
    /// </returns>
    public static IReadOnlySet<string>? ReadSubscribedTopics(ClassicGroup group)
    {
        if (!group.UsesConsumerProtocol)
        {
            return null;
        }

        var topics = new HashSet<string>(StringComparer.Ordinal);
        foreach (var member in group.Members)
        {
            // Skip the subscription's version. Version 0 is a prefix of all other versions, so reading it works for
            // newer clients too.
            var reader = new ProtocolReader(member.MetadataFor(group.ProtocolName));
            reader.ReadInt16();
            if (!ConsumerProtocolSubscription.TryRead(ref reader, version: 0, out var subscription))
            {
                return null;
            }

            topics.UnionWith(subscription.Topics);
        }

        return topics;
    }
}
