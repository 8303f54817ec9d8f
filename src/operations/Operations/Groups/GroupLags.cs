using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Groups;

/// <summary>Finds the lag of groups, in records and in time.</summary>
/// <remarks>
/// The lag in records costs a few requests per broker, for any number of groups. The lag in time costs more, so request
/// it only where it is shown: it reads the first unread record of the partitions with the greatest lag.
/// </remarks>
public static class GroupLags
{
    extension(MilenaClient client)
    {
        /// <param name="withTimes">Whether to find <see cref="PartitionLag.UnreadSince"/> too.</param>
        /// <exception cref="ClientException">
        /// This client may not see the group, or its coordinator does not respond.
        /// </exception>
        public async Task<GroupLag> LagOfGroupAsync(
            string group, bool withTimes = false, CancellationToken cancellation = default)
        {
            var offsets = await client.Admin.ListGroupOffsetsAsync(group, cancellation).ConfigureAwait(false);
            // A group without committed offsets may be a share group, whose offsets need another request.
            if (offsets.Count == 0)
            {
                var offsetsByGroup =
                    await client.Admin.OffsetsOfGroupsAsync([group], cancellation).ConfigureAwait(false);
                offsets = offsetsByGroup.GetValueOrDefault(group, offsets);
            }

            var lags =
                await ComputeLagsAsync(client, [new(group, offsets)], withTimes, cancellation).ConfigureAwait(false);
            return lags[0];
        }

        /// <summary>The lags of several groups, without those whose offsets cannot be read.</summary>
        /// <inheritdoc cref="LagOfGroupAsync(MilenaClient, string, bool, CancellationToken)"/>
        public async Task<IReadOnlyDictionary<string, GroupLag>> LagOfGroupsAsync(
            IReadOnlyCollection<string> groups, bool withTimes = false, CancellationToken cancellation = default)
        {
            var offsets = await client.Admin.OffsetsOfGroupsAsync(groups, cancellation).ConfigureAwait(false);
            var lags = await ComputeLagsAsync(client, offsets, withTimes, cancellation).ConfigureAwait(false);
            return lags.ToDictionary(lag => lag.Group);
        }

        /// <summary>
        /// Returns the groups with the greatest lag in descending order, including their time lags. Groups without lag
        /// are omitted.
        /// </summary>
        public async Task<IReadOnlyList<GroupLag>> GreatestLagsAsync(
            int count, CancellationToken cancellation = default)
        {
            var groups = await client.Admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false);
            var lags = await client.LagOfGroupsAsync([.. groups.Select(group => group.Id)], cancellation: cancellation)
                .ConfigureAwait(false);
            var greatest = lags.Values.Where(lag => lag.Records > 0)
                .OrderByDescending(lag => lag.Records)
                .ThenBy(lag => lag.Group, StringComparer.Ordinal)
                .Take(count);
            return await UnreadRecords.FindTimesAsync(client, [.. greatest], cancellation).ConfigureAwait(false);
        }
    }

    private static async Task<IReadOnlyList<GroupLag>> ComputeLagsAsync(
        MilenaClient client,
        IEnumerable<KeyValuePair<string, IReadOnlyDictionary<TopicPartition, CommittedOffset>>> groups,
        bool withTimes,
        CancellationToken cancellation)
    {
        var offsets = groups.ToList();
        var ends = await PartitionOffsets.FindAsync(
            client,
            [.. offsets.SelectMany(group => group.Value.Keys).Distinct()],
            OffsetSpec.Latest,
            cancellation).ConfigureAwait(false);
        var lags = offsets.ConvertAll(group => CreateGroupLag(group.Key, group.Value, ends));
        return withTimes ? await UnreadRecords.FindTimesAsync(client, lags, cancellation).ConfigureAwait(false) : lags;
    }

    private static GroupLag CreateGroupLag(
        string group,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> committed,
        IReadOnlyDictionary<TopicPartition, long> endOffsets)
    {
        var partitions = committed.Select(
            pair => new PartitionLag(pair.Key, pair.Value.Offset, FindEndOffset(pair.Key)))
            .OrderBy(lag => lag.Partition.Topic, StringComparer.Ordinal)
            .ThenBy(lag => lag.Partition.Partition);
        return new GroupLag(group, [.. partitions]);

        long? FindEndOffset(TopicPartition partition) => endOffsets.TryGetValue(partition, out var end) ? end : null;
    }
}
