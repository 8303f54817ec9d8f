using Milena.Coordinators.Runtime;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Classic;

/// <summary>
/// Classic groups as records of <c>__consumer_offsets</c>, in Kafka's schemas, so that its tools can read them.
/// </summary>
internal static class ClassicRecords
{
    /// <summary>The key type of the record that holds a group's members and generation.</summary>
    public const short KeyType = GroupMetadataKey.ApiKey;

    private const short ValueVersion = 3;

    public static CoordinatorRecord OfGroup(ClassicGroup group)
    {
        var value = new GroupMetadataValue
        {
            ProtocolType = group.ProtocolType ?? "",
            Generation = group.Generation,
            Protocol = group.ProtocolName,
            Leader = group.LeaderId,
            CurrentStateTimestamp = group.StateTimestampMs ?? -1,
        };
        foreach (var member in group.Members)
        {
            value.Members.Add(new GroupMetadataValue.MemberMetadata
            {
                MemberId = member.Id,
                GroupInstanceId = member.InstanceId,
                ClientId = member.ClientId,
                ClientHost = member.ClientHost,
                RebalanceTimeout = member.RebalanceTimeoutMs,
                SessionTimeout = member.SessionTimeoutMs,
                Subscription = member.MetadataFor(group.ProtocolName),
                Assignment = member.Assignment,
            });
        }

        return new CoordinatorRecord(new GroupMetadataKey { Group = group.Id }, value, ValueVersion);
    }

    /// <summary>
    /// The record of a group that a client has begun to join. The group exists from then on, also after a restart.
    /// </summary>
    public static CoordinatorRecord OfNewGroup(string groupId, long nowMs) => new(
        new GroupMetadataKey { Group = groupId },
        new GroupMetadataValue { Protocol = null, Leader = null, CurrentStateTimestamp = nowMs },
        ValueVersion);

    public static CoordinatorRecord Tombstone(string groupId) =>
        new(new GroupMetadataKey { Group = groupId }, Value: null);

    /// <summary>An upper bound on the size of the group's record in a batch.</summary>
    public static long GetMaxRecordBytes(ClassicGroup group)
    {
        var bytes = RecordSizes.MaxOverheadBytes + RecordSizes.OfText(group.Id) + RecordSizes.OfText(group.ProtocolType)
            + RecordSizes.OfText(group.ProtocolName)
            + RecordSizes.OfText(group.LeaderId);
        foreach (var member in group.Members)
        {
            bytes += RecordSizes.MaxOverheadBytes + RecordSizes.OfText(member.Id)
                + RecordSizes.OfText(member.InstanceId)
                + RecordSizes.OfText(member.ClientId)
                + RecordSizes.OfText(member.ClientHost)
                + member.MetadataFor(group.ProtocolName).Length + member.Assignment.Length;
        }

        return bytes;
    }

    /// <summary>Builds the group that a record describes, without offsets.</summary>
    public static ClassicGroup ToGroup(string groupId, GroupMetadataValue value)
    {
        var group = new ClassicGroup(groupId)
        {
            IsRestored = true,
            Generation = value.Generation,
            ProtocolType = value.ProtocolType.Length == 0 ? null : value.ProtocolType,
            ProtocolName = value.Protocol,
        };
        foreach (var member in value.Members)
        {
            group.Add(new ClassicMember(member.MemberId, member.GroupInstanceId, member.ClientId, member.ClientHost)
            {
                RebalanceTimeoutMs = member.RebalanceTimeout < 0 ? member.SessionTimeout : member.RebalanceTimeout,
                SessionTimeoutMs = member.SessionTimeout,
                Protocols = [new GroupProtocol(value.Protocol ?? "", member.Subscription.ToArray())],
                Assignment = member.Assignment.ToArray(),
            });
        }

        group.LeaderId = value.Leader;
        var state = value.Members.Count == 0 ? GroupState.Empty : GroupState.Stable;
        long? stateTimestampMs = value.CurrentStateTimestamp < 0 ? null : value.CurrentStateTimestamp;
        group.Restore(state, stateTimestampMs);
        group.ReadSubscriptions();
        return group;
    }
}
