using Milena.Protocol;

namespace Milena.Coordinators.Groups.Classic;

/// <summary>
/// Reads the subscribed topics of a consumer group from its members' metadata. The broker needs nothing else from it.
/// </summary>
internal static class Subscriptions
{
    /// <returns>
    /// Null where it cannot be known: other protocols than the consumer's, or metadata that is not a subscription.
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
            if (!ConsumerProtocolSubscription.TryRead(ref reader, 0, out var subscription))
            {
                return null;
            }

            topics.UnionWith(subscription.Topics);
        }

        return topics;
    }
}
