using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// Encodes the subscriptions and assignments that members exchange through the coordinator: an int16 version, then the
/// message. Uses the same versions as the Java client.
/// </summary>
internal static class GroupMessages
{
    public const string ProtocolType = "consumer";
    private const short Version = 3;

    /// <param name="owned">The partitions that the member still owns.</param>
    public static byte[] EncodeSubscription(
        IEnumerable<string> topics,
        byte[]? userData,
        IEnumerable<TopicPartition> owned,
        int generation,
        string? rack) =>
        EncodeWithVersion(new ConsumerProtocolSubscription
        {
            Topics = [.. topics.Order(StringComparer.Ordinal)],
            UserData = userData,
            OwnedPartitions =
            [
                .. owned.GroupBy(partition => partition.Topic).OrderBy(topic => topic.Key, StringComparer.Ordinal)
                    .Select(topic => new ConsumerProtocolSubscription.TopicPartition
                    {
                        Topic = topic.Key,
                        Partitions = [.. topic.Select(partition => partition.Partition).Order()]
                    }),
            ],
            GenerationId = generation,
            RackId = rack,
        });

    /// <exception cref="InvalidDataException">The subscription is malformed.</exception>
    public static MemberSubscription DecodeSubscription(
        string memberId, string? instanceId, ReadOnlyMemory<byte> subscription)
    {
        // Some clients declare a newer version but omit its fields. Fall back to version 0, a prefix of all others.
        if (!TryReadSubscription(subscription, ReadVersion(subscription), out var decoded)
            && !TryReadSubscription(subscription, version: 0, out decoded))
        {
            throw new InvalidDataException("A member's subscription cannot be read.");
        }

        return new MemberSubscription(memberId, decoded.Topics)
        {
            InstanceId = instanceId,
            Rack = decoded.RackId,
            UserData = decoded.UserData,
            Owned =
            [
                .. decoded.OwnedPartitions.SelectMany(
                    topic => topic.Partitions.Select(partition => new TopicPartition(topic.Topic, partition)))
            ],
            Generation = decoded.GenerationId,
        };
    }

    public static byte[] EncodeAssignment(IEnumerable<TopicPartition> partitions) =>
        EncodeWithVersion(new ConsumerProtocolAssignment
        {
            AssignedPartitions =
            [
                .. partitions.GroupBy(partition => partition.Topic)
                    .Select(topic => new ConsumerProtocolAssignment.TopicPartition
                    {
                        Topic = topic.Key,
                        Partitions = [.. topic.Select(partition => partition.Partition)]
                    }),
            ],
        });

    /// <exception cref="InvalidDataException">The assignment is malformed.</exception>
    public static List<TopicPartition> DecodeAssignment(ReadOnlyMemory<byte> assignment)
    {
        if (assignment.IsEmpty)
        {
            return [];
        }

        var version = ReadVersion(assignment);
        var reader = new ProtocolReader(assignment[sizeof(short)..]);
        if (!ConsumerProtocolAssignment.TryRead(ref reader, Math.Min(version, Version), out var decoded))
        {
            throw new InvalidDataException("The assignment of the group's leader cannot be read.");
        }

        return
        [
            .. decoded.AssignedPartitions.SelectMany(
                topic => topic.Partitions.Select(partition => new TopicPartition(topic.Topic, partition))),
        ];
    }

    private static bool TryReadSubscription(
        ReadOnlyMemory<byte> subscription, short version, [NotNullWhen(true)] out ConsumerProtocolSubscription? decoded)
    {
        var reader = new ProtocolReader(subscription[sizeof(short)..]);
        return ConsumerProtocolSubscription.TryRead(ref reader, Math.Min(version, Version), out decoded);
    }

    private static short ReadVersion(ReadOnlyMemory<byte> bytes)
    {
        if (bytes.Length < sizeof(short))
        {
            throw new InvalidDataException("A message of the group is too short.");
        }

        return BinaryPrimitives.ReadInt16BigEndian(bytes.Span);
    }

    private static byte[] EncodeWithVersion(IMessage message) =>
        MessageBuffer.Encode(message, Version, prefix: Version);
}
