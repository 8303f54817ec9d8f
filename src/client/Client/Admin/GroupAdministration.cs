using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>Lists, describes and deletes groups, and removes their members.</summary>
public static class GroupAdministration
{
    extension(AdminClient admin)
    {
        /// <summary>All groups that this client may see, in the order of their ids.</summary>
        /// <param name="states">States of interest, such as Stable and Empty; null for all.</param>
        /// <param name="types">Types of interest, such as "classic" and "consumer"; null for all.</param>
        /// <exception cref="ClientException">A broker does not say which groups it coordinates.</exception>
        public async Task<IReadOnlyList<GroupListing>> ListGroupsAsync(
            IReadOnlyCollection<string>? states = null,
            IReadOnlyCollection<string>? types = null,
            CancellationToken cancellation = default)
        {
            var groups = await admin.Calls.GatherAsync<GroupListing>(
                "list the groups of broker",
                async request =>
                {
                    var response = await request.RequestAsync(
                        new ListGroupsRequest
                        {
                            StatesFilter = [.. states ?? []],
                            TypesFilter = [.. types ?? []],
                        }).ConfigureAwait(false);
                    var listings = response.Groups.ConvertAll(
                        group =>
                            new GroupListing(group.GroupId, group.GroupState, group.GroupType, group.ProtocolType));
                    request.SetResult(request.Broker, response.ErrorCode, message: null, listings);
                },
                cancellation).ConfigureAwait(false);
            // A group that is moving to another coordinator may be listed by both brokers.
            return [.. groups.DistinctBy(group => group.Id).OrderBy(group => group.Id, StringComparer.Ordinal)];
        }

        /// <summary>A group's state, and its members with their partitions.</summary>
        /// <param name="includeAuthorizedOperations">Whether to ask what this client may do with it.</param>
        /// <exception cref="ClientException">There is no such group, or this client may not see it.</exception>
        public async Task<GroupDescription> DescribeGroupAsync(
            string group, bool includeAuthorizedOperations = false, CancellationToken cancellation = default) =>
            (await admin.DescribeGroupsAsync([group], includeAuthorizedOperations, cancellation)
                .ConfigureAwait(false))[group];

        /// <summary>
        /// Describes groups with their members. The result has an error for each group that is refused.
        /// </summary>
        public Task<Results<string, GroupDescription>> DescribeGroupsAsync(
            IEnumerable<string> groups,
            bool includeAuthorizedOperations = false,
            CancellationToken cancellation = default) =>
            admin.Calls.ForEachAsync<string, GroupDescription>(
                "describe the group",
                groups,
                admin.Calls.Routes.Coordinator<string>(CoordinatorKind.Group, group => group),
                request => new GroupDescriber(request, includeAuthorizedOperations).DescribeAsync(),
                cancellation);

        /// <summary>Deletes a group with its offsets.</summary>
        /// <exception cref="ClientException">There is no such group, or it has members.</exception>
        public async Task DeleteGroupAsync(string group, CancellationToken cancellation = default) =>
            (await admin.DeleteGroupsAsync([group], cancellation).ConfigureAwait(false)).ThrowIfFailed();

        /// <summary>
        /// Deletes groups with their offsets. The result has an error for each that has members, is unknown, or is
        /// refused.
        /// </summary>
        public async Task<Results<string>> DeleteGroupsAsync(
            IEnumerable<string> groups, CancellationToken cancellation = default) =>
            await admin.Calls.ForEachAsync<string, bool>(
                "delete the group",
                groups,
                admin.Calls.Routes.Coordinator<string>(CoordinatorKind.Group, group => group),
                async request =>
                {
                    var response = await request.RequestAsync(
                        new DeleteGroupsRequest { GroupsNames = [.. request.Keys] }).ConfigureAwait(false);
                    foreach (var result in response.Results)
                    {
                        var reason = result.ErrorCode == ErrorCode.NonEmptyGroup ? "It has members." : null;
                        request.SetResult(result.GroupId, result.ErrorCode, reason, value: true);
                    }
                },
                cancellation,
                changes: true).ConfigureAwait(false);

        /// <summary>
        /// Removes members from a group; the other members take over their partitions. A member that is still running
        /// joins again.
        /// </summary>
        /// <param name="instanceIds">The names of static members; null removes all members, static or not.</param>
        /// <returns>
        /// An error for each member that could not be removed, by instance id, or by member id where it has none.
        /// </returns>
        /// <exception cref="ClientException">There is no such group.</exception>
        public async Task<Results<string>> RemoveMembersAsync(
            string group,
            IReadOnlyCollection<string>? instanceIds = null,
            string reason = "Removed by an administrator.",
            CancellationToken cancellation = default)
        {
            Dictionary<string, MemberDescription> members;
            if (instanceIds is null)
            {
                var description =
                    await admin.DescribeGroupAsync(group, cancellation: cancellation).ConfigureAwait(false);
                members = description.Members.ToDictionary(member => member.InstanceId ?? member.Id);
            }
            else
            {
                members = instanceIds.Distinct().ToDictionary(
                    instanceId => instanceId,
                    instanceId => new MemberDescription(Id: "", instanceId, ClientId: "", Host: "", Partitions: []));
            }

            return await admin.Calls.ForEachAsync<string, bool>(
                $"remove from the group '{group}' the member",
                members.Keys,
                admin.Calls.Routes.Coordinator<string>(CoordinatorKind.Group, _ => group),
                async request =>
                {
                    var response = await request.RequestAsync(new LeaveGroupRequest
                    {
                        GroupId = group,
                        Members = [.. request.Keys.Select(key => ToMemberIdentity(members[key], reason))],
                    }).ConfigureAwait(false);
                    if (request.CheckTopLevelSuccess(response.ErrorCode))
                    {
                        foreach (var member in response.Members)
                        {
                            request.SetResult(
                                member.GroupInstanceId ?? member.MemberId,
                                member.ErrorCode,
                                message: null,
                                value: true);
                        }
                    }
                },
                cancellation,
                changes: true).ConfigureAwait(false);
        }
    }

    private static LeaveGroupRequest.MemberIdentity ToMemberIdentity(MemberDescription member, string reason) => new()
    {
        // Identify a static member by its instance id only, because it may have rejoined with another member id.
        MemberId = member.InstanceId is null ? member.Id : "",
        GroupInstanceId = member.InstanceId,
        Reason = reason,
    };
}
