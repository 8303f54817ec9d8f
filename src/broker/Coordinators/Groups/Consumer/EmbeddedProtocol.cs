using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Milena.Coordinators.Groups.Assigned;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// The subscriptions and assignments that classic consumers exchange. Their bytes begin with a version.
/// </summary>
internal static class EmbeddedProtocol
{
    /// <summary>Later versions are read and served in this version, which all newer clients understand.</summary>
    private const short HighestVersion = 3;

    public static bool TryReadSubscription(
        ReadOnlyMemory<byte> bytes, [NotNullWhen(true)] out ConsumerProtocolSubscription? subscription)
    {
        subscription = null;
        return TryReadVersion(bytes, out var version)
            && ConsumerProtocolSubscription.TryRead(bytes[sizeof(short)..], version, out subscription);
    }

    /// <summary>Reads an assignment. It has no bytes at all if the group never completed a rebalance.</summary>
    public static bool TryReadAssignment(
        ReadOnlyMemory<byte> bytes, MetadataImage cluster, [NotNullWhen(true)] out PartitionSet? partitions)
    {
        partitions = PartitionSet.Empty;
        if (bytes.Length == 0)
        {
            return true;
        }

        if (!TryReadVersion(bytes, out var version)
            || !ConsumerProtocolAssignment.TryRead(bytes[sizeof(short)..], version, out var assignment))
        {
            return false;
        }

        partitions = ResolveTopicIds(
            assignment.AssignedPartitions, topic => topic.Topic, topic => topic.Partitions, cluster);
        return true;
    }

    /// <summary>Converts topic names to ids, and skips topics that do not exist.</summary>
    public static PartitionSet ResolveTopicIds<T>(
        IEnumerable<T> topics, Func<T, string> nameOf, Func<T, IEnumerable<int>> partitionsOf, MetadataImage cluster)
    {
        var existingTopics = topics.Where(topic => cluster.FindTopic(nameOf(topic)) is not null);
        return PartitionSet.Of(existingTopics, topic => cluster.FindTopic(nameOf(topic))!.Id, partitionsOf);
    }

    /// <param name="subscription">The member's subscription. The assignment is written in the same version.</param>
    public static byte[] WriteAssignment(
        PartitionSet partitions, ReadOnlyMemory<byte> subscription, MetadataImage cluster)
    {
        TryReadVersion(subscription, out var version);
        var assignment = new ConsumerProtocolAssignment
        {
            AssignedPartitions = [.. partitions.ByTopic.Where(topic => cluster.FindTopic(topic.Topic) is not null)
                .Select(topic => new ConsumerProtocolAssignment.TopicPartition
                {
                    Topic = cluster.FindTopic(topic.Topic)!.Name,
                    Partitions = topic.Partitions,
                })],
        };
        return MessageBuffer.Encode(assignment, version, prefix: version);
    }

    private static bool TryReadVersion(ReadOnlyMemory<byte> bytes, out short version)
    {
        version = 0;
        if (bytes.Length < sizeof(short))
        {
            return false;
        }

        version = Math.Min(BinaryPrimitives.ReadInt16BigEndian(bytes.Span), HighestVersion);
        return version >= 0;
    }
}
