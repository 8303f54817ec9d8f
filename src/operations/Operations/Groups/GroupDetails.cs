using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Groups;

/// <summary>A partition that a group reads, or has read.</summary>
/// <param name="Lag">Null while the group has committed no offset for it.</param>
/// <param name="Members">
/// The members that read it now. There are several while it moves between members, and in share groups.
/// </param>
public sealed record GroupPartition(
    TopicPartition Partition, PartitionLag? Lag, IReadOnlyList<MemberDescription> Members);

/// <summary>A group with all its partitions, sorted by topic and partition number.</summary>
public sealed record GroupDetails(GroupDescription Group, GroupLag Lag, IReadOnlyList<GroupPartition> Partitions);

/// <summary>Describes one group in full.</summary>
public static class GroupInspection
{
    extension(MilenaClient client)
    {
        /// <param name="withTimes">Whether to find <see cref="PartitionLag.UnreadSince"/> too.</param>
        /// <exception cref="ClientException">There is no such group, or this client may not see it.</exception>
        public async Task<GroupDetails> InspectGroupAsync(
            string group, bool withTimes = false, CancellationToken cancellation = default)
        {
            var coordinators = await GroupCoordinators.ReadAsync(client.Admin, cancellation).ConfigureAwait(false);
            var details = await coordinators.RequestAsync(
                group, deadline => client.ReadGroupAsync(group, withTimes, deadline), cancellation)
                .ConfigureAwait(false);
            return details with { Group = details.Group with { State = coordinators.StateOf(details.Group.State) } };
        }

        private async Task<GroupDetails> ReadGroupAsync(string group, bool withTimes, CancellationToken cancellation)
        {
            var lagRequest = client.LagOfGroupAsync(group, withTimes, cancellation);
            var descriptionRequest = client.Admin.DescribeGroupAsync(group, cancellation: cancellation);
            await Task.WhenAll(descriptionRequest, lagRequest).ConfigureAwait(false);
            var description = descriptionRequest.Result;
            var lag = lagRequest.Result;
            var lags = lag.Partitions.ToDictionary(partition => partition.Partition);
            var members = description.Members.SelectMany(
                member => member.Partitions.Select(partition => (partition, member)))
                .ToLookup(entry => entry.partition, entry => entry.member);
            var partitions = lags.Keys.Union(members.Select(member => member.Key))
                .OrderBy(partition => partition.Topic, StringComparer.Ordinal)
                .ThenBy(partition => partition.Partition)
                .Select(
                    partition =>
                        new GroupPartition(partition, lags.GetValueOrDefault(partition), [.. members[partition]]));
            return new GroupDetails(description, lag, [.. partitions]);
        }
    }
}
