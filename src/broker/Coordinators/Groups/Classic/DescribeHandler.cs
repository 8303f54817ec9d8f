using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Classic;

/// <summary>Handles DescribeGroups, versions 0 to 6. Groups that are not classic are reported as unknown.</summary>
/// <remarks>The caller fills in the authorized operations.</remarks>
internal sealed class DescribeHandler(GroupTable groups)
{
    /// <summary>
    /// From this version on, an unknown group is an error. Earlier versions describe it as Dead (KIP-1043).
    /// </summary>
    private const short FirstVersionWithGroupIdNotFound = 6;

    public void Handle(in CoordinatorRequest envelope, DescribeGroupsRequest request, in Step step)
    {
        var response = new DescribeGroupsResponse();
        foreach (var groupId in request.Groups)
        {
            if (groups.TryGet(groupId, out ClassicGroup? group))
            {
                response.Groups.Add(DescribeGroup(group));
            }
            else
            {
                response.Groups.Add(DescribeUnknownGroup(groupId, envelope.ApiVersion));
            }
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    private static DescribeGroupsResponse.DescribedGroup DescribeGroup(ClassicGroup group)
    {
        var isStable = group.State == GroupState.Stable;
        var described = new DescribeGroupsResponse.DescribedGroup
        {
            GroupId = group.Id,
            GroupState = group.State.ToString(),
            ProtocolType = group.ProtocolType ?? "",
            ProtocolData = isStable ? group.ProtocolName ?? "" : "",
        };
        foreach (var member in group.Members)
        {
            described.Members.Add(new DescribeGroupsResponse.DescribedGroupMember
            {
                MemberId = member.Id,
                GroupInstanceId = member.InstanceId,
                ClientId = member.ClientId,
                ClientHost = member.ClientHost,
                MemberMetadata = isStable ? member.MetadataFor(group.ProtocolName) : ReadOnlyMemory<byte>.Empty,
                MemberAssignment = member.Assignment,
            });
        }

        return described;
    }

    private static DescribeGroupsResponse.DescribedGroup DescribeUnknownGroup(string groupId, short version)
    {
        var described = new DescribeGroupsResponse.DescribedGroup
        {
            GroupId = groupId,
            GroupState = nameof(GroupState.Dead),
            ErrorCode = ErrorCode.None,
            ErrorMessage = null,
        };
        if (version >= FirstVersionWithGroupIdNotFound)
        {
            described.ErrorCode = ErrorCode.GroupIdNotFound;
            described.ErrorMessage = ErrorText.Clip($"Group {groupId} not found.");
        }

        return described;
    }
}
