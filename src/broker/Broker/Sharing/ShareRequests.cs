using Milena.Coordinators.Share;
using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Network;
using Milena.Security;

namespace Milena.Broker.Sharing;

/// <summary>The logic shared by the ShareFetch and ShareAcknowledge handlers.</summary>
public sealed class ShareRequests(BrokerContext broker, SharedPartitions partitions)
{
    /// <summary>An error code with an optional message for the client.</summary>
    internal readonly record struct Outcome(ErrorCode Error, string? Message = null)
    {
        public static implicit operator Outcome(ErrorCode error) => new(error);
    }

    internal SharedPartitions Partitions => partitions;

    /// <summary>Checks that share groups are enabled, and that the request has a group id and a member id.</summary>
    internal Outcome ValidateGroupAndMember(string? group, string? member)
    {
        if (!Features.SharesGroups(broker.Image))
        {
            return new(
                ErrorCode.UnsupportedVersion,
                $"Share groups need level 1 of {Features.ShareVersionName}: kafka-features raises it.");
        }

        if (string.IsNullOrEmpty(group))
        {
            return new(ErrorCode.InvalidRequest, "The request names no group.");
        }

        if (string.IsNullOrEmpty(member))
        {
            return new(ErrorCode.InvalidRequest, "The request names no member.");
        }

        return ErrorCode.None;
    }

    internal int GetLockDurationMs(string group) => partitions.Settings.LimitsOf(broker.Image, group).LockMs;

    /// <summary>Finds the partition for a client that may read its topic.</summary>
    internal Outcome FindPartition(RequestContext context, SharePartitionId id, out SharedPartition? partition)
    {
        partition = null;
        if (broker.Image.FindTopic(id.TopicId) is not { } topic)
        {
            return ErrorCode.UnknownTopicId;
        }

        if (!context.Allows(Operation.Read, Resource.Topic(topic.Name)))
        {
            return ErrorCode.TopicAuthorizationFailed;
        }

        return partitions.FindOrCreate(id, out partition);
    }

    /// <summary>Applies a consumer's acknowledgements for one partition.</summary>
    /// <param name="mayRenew">The request says that it renews locks.</param>
    internal async Task<Outcome> AcknowledgeAsync(
        RequestContext context,
        SharePartitionId id,
        string member,
        IReadOnlyList<Acknowledgement> acknowledgements,
        bool mayRenew)
    {
        if (AcknowledgementRules.Validate(
            acknowledgements, mayRenew && ShareGroupSettings.MayRenew(broker.Image, id.Group)) is { } reason)
        {
            return new(ErrorCode.InvalidRequest, reason);
        }

        var lookup = FindPartition(context, id, out var partition);
        if (lookup.Error != ErrorCode.None)
        {
            return lookup;
        }

        return await partition!.AcknowledgeAsync(member, acknowledgements);
    }

    /// <summary>The current leader, to which the client is redirected after a leadership error.</summary>
    internal (int Leader, int Epoch, BrokerAddress? Address) FindLeaderHint(
        RequestContext context, SharePartitionId id, ErrorCode error)
    {
        if (error is not (ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch)
            || broker.Image.FindTopic(id.TopicId)?.Find(id.Partition) is not { } registration)
        {
            return (Leader: -1, Epoch: -1, Address: null);
        }

        var leader = registration.Leader;
        BrokerAddress? address = null;
        if (broker.EndPointOf(leader, context.Connection.ListenerName) is { } endPoint)
        {
            address = new BrokerAddress(leader, endPoint.Host, endPoint.Port, broker.Image.Brokers[leader].Rack);
        }

        return (leader, registration.LeaderEpoch, address);
    }

    internal sealed record BrokerAddress(int Id, string Host, int Port, string? Rack);
}
