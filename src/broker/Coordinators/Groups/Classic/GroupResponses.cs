using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Classic;

/// <summary>The responses to JoinGroup and SyncGroup, which may be given long after the request.</summary>
internal static class GroupResponses
{
    /// <summary>
    /// From this version on a JoinGroup without a member id gets one, to be used in a second request (KIP-394).
    /// </summary>
    public const short FirstVersionRequiringMemberId = 4;

    private const short FirstVersionWithNullProtocolName = 7;

    /// <summary>From this version on the leader can be instructed not to assign (KIP-814).</summary>
    public const short FirstVersionWithSkipAssignment = 9;

    /// <summary>
    /// Responds to a JoinGroup with an error. The protocol name is null if the version allows that, and otherwise
    /// empty.
    /// </summary>
    public static void FailJoin(this in Step step, ParkedRequest waiting, string memberId, ErrorCode error) =>
        step.Effects.Reply(waiting.ReplyTo, new JoinGroupResponse
        {
            ErrorCode = error,
            MemberId = memberId,
            ProtocolName = GetAbsentProtocolName(waiting.ApiVersion),
        });

    /// <summary>
    /// Responds to a JoinGroup with the new generation. Only the leader receives the list of members.
    /// </summary>
    public static void ReplyToJoin(
        this in Step step, ParkedRequest waiting, ClassicGroup group, ClassicMember member, bool skipAssignment = false)
    {
        var response = CreateJoinResponse(waiting, group, member.Id, group.LeaderId ?? "");
        if (group.IsLeader(member))
        {
            response.SkipAssignment = skipAssignment;
            AddMembers(response, group);
        }

        step.Effects.Reply(waiting.ReplyTo, response);
    }

    /// <summary>
    /// Serves a static member that rejoined without a rebalance. A leader must not assign again: newer versions get
    /// SkipAssignment, and older versions get the member's former id as the leader, so that the client acts as a
    /// follower.
    /// </summary>
    public static void ReplyToStaticRejoin(
        this in Step step, ParkedRequest waiting, ClassicGroup group, ClassicMember member, string? formerLeader)
    {
        if (waiting.ApiVersion < FirstVersionWithSkipAssignment)
        {
            step.Effects.Reply(waiting.ReplyTo, CreateJoinResponse(waiting, group, member.Id, formerLeader ?? ""));
            return;
        }

        step.ReplyToJoin(waiting, group, member, skipAssignment: true);
    }

    public static void FailSync(this in Step step, ParkedRequest waiting, ErrorCode error) =>
        step.Effects.Reply(waiting.ReplyTo, new SyncGroupResponse { ErrorCode = error });

    /// <summary>Fails a member's parked JoinGroup and SyncGroup, if it has any.</summary>
    /// <param name="reportedId">The member id in the JoinGroup response.</param>
    public static void FailParkedRequests(
        this in Step step, ClassicGroup group, ClassicMember member, string reportedId, ErrorCode error)
    {
        if (member.AwaitingJoin is { } joining)
        {
            step.FailJoin(joining, reportedId, error);
            group.SetAwaitingJoin(member, null);
        }

        if (member.AwaitingSync is { } syncing)
        {
            step.FailSync(syncing, error);
            member.AwaitingSync = null;
        }
    }

    public static void ReplyToSync(
        this in Step step, ParkedRequest waiting, ClassicGroup group, ClassicMember member) =>
        step.Effects.Reply(waiting.ReplyTo, new SyncGroupResponse
        {
            ProtocolType = group.ProtocolType,
            ProtocolName = group.ProtocolName,
            Assignment = member.Assignment,
        });

    private static JoinGroupResponse CreateJoinResponse(
        ParkedRequest waiting, ClassicGroup group, string memberId, string leader) => new()
        {
            GenerationId = group.Generation,
            ProtocolType = group.ProtocolType,
            ProtocolName = group.ProtocolName ?? GetAbsentProtocolName(waiting.ApiVersion),
            Leader = leader,
            MemberId = memberId,
        };

    private static string? GetAbsentProtocolName(short version) =>
        version >= FirstVersionWithNullProtocolName ? null : "";

    private static void AddMembers(JoinGroupResponse response, ClassicGroup group)
    {
        foreach (var member in group.Members)
        {
            response.Members.Add(new JoinGroupResponse.JoinGroupResponseMember
            {
                MemberId = member.Id,
                GroupInstanceId = member.InstanceId,
                Metadata = member.MetadataFor(group.ProtocolName),
            });
        }
    }
}
