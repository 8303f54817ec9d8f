using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Groups;

/// <summary>Resets the offsets of a group in two steps: make a plan to review, then execute it.</summary>
public static class OffsetResets
{
    extension(MilenaClient client)
    {
        /// <summary>Finds out what a reset would change. Changes nothing.</summary>
        /// <param name="scopes">
        /// The topics and partitions; null for all that the group has committed offsets for.
        /// </param>
        /// <exception cref="ClientException">
        /// A topic or partition does not exist or cannot be asked now, or the group has no offsets that could be reset.
        /// </exception>
        public async Task<ResetPlan> PlanResetAsync(
            string group,
            ResetTarget target,
            IReadOnlyCollection<ResetScope>? scopes = null,
            CancellationToken cancellation = default)
        {
            var offsetsByGroup = await client.Admin.OffsetsOfGroupsAsync([group], cancellation).ConfigureAwait(false);
            var committed = offsetsByGroup.GetValueOrDefault(group);

            // The bulk call hides errors. If it omitted the group, retry with the single-group call, which throws.
            committed ??= await client.Admin.ListGroupOffsetsAsync(group, cancellation).ConfigureAwait(false);
            var partitions = scopes is null
                ? [.. committed.Keys]
                : await ResolvePartitionsAsync(client, scopes, cancellation).ConfigureAwait(false);
            if (partitions.Count == 0)
            {
                throw new ClientException(
                    ErrorCode.InvalidRequest,
                    $"The group '{group}' has committed no offsets. Name the topics that it is to read.");
            }

            var starts = PartitionOffsets.FindAsync(client, partitions, OffsetSpec.Earliest, cancellation);
            var ends = PartitionOffsets.FindAsync(client, partitions, OffsetSpec.Latest, cancellation);
            var offsetsAtTime = target.Request is { } request
                ? PartitionOffsets.FindAsync(client, partitions, request, cancellation)
                : null;
            await Task.WhenAll(starts, ends, offsetsAtTime ?? Task.CompletedTask).ConfigureAwait(false);

            var steps = new List<ResetStep>();
            foreach (var partition in partitions.OrderBy(partition => partition.Topic, StringComparer.Ordinal)
                .ThenBy(partition => partition.Partition))
            {
                if (!starts.Result.TryGetValue(partition, out var start)
                    || !ends.Result.TryGetValue(partition, out var end))
                {
                    throw new ClientException(
                        ErrorCode.LeaderNotAvailable,
                        $"{partition} cannot be asked for its offsets: it has no leader, or is deleted. Reset the others by naming them.");
                }

                long? from = committed.TryGetValue(partition, out var offset) ? offset.Offset : null;
                long? offsetAtTime = offsetsAtTime?.Result.TryGetValue(partition, out var found) == true ? found : null;
                var to = target.ResolveOffset(from, start, end, offsetAtTime)
                    ?? throw new ClientException(
                        ErrorCode.InvalidRequest,
                        $"The group '{group}' has committed no offset for {partition} that could be shifted.");

                // Without its mark, a consumer with ReplayFrom would undo the reset by another replay.
                var metadata = Replay.IsMark(offset.Metadata) ? offset.Metadata : "";
                steps.Add(new ResetStep(partition, from, to, start, end) { Metadata = metadata });
            }

            var (members, type) = await ReadMemberCountAndTypeAsync(client, group, cancellation).ConfigureAwait(false);
            return new ResetPlan(group, members, steps) { Type = type };
        }

        /// <summary>Commits the planned offsets, regardless of records written since the plan was made.</summary>
        /// <returns>An error for each partition that could not be changed. All fail if the group has members.</returns>
        public Task<Results<TopicPartition>> ResetAsync(ResetPlan plan, CancellationToken cancellation = default)
        {
            if (plan.Type == GroupOffsets.ShareGroupType)
            {
                var offsets = plan.Steps.ToDictionary(step => step.Partition, step => step.To);
                return client.Admin.AlterShareOffsetsAsync(plan.Group, offsets, cancellation);
            }

            var commits = plan.Steps.ToDictionary(
                step => step.Partition, step => new CommittedOffset(step.To, step.Metadata));
            return client.Admin.AlterGroupOffsetsAsync(plan.Group, commits, cancellation);
        }
    }

    private static async Task<IReadOnlyCollection<TopicPartition>> ResolvePartitionsAsync(
        MilenaClient client, IReadOnlyCollection<ResetScope> scopes, CancellationToken cancellation)
    {
        var topics = await client.Admin.DescribeTopicsAsync(
            scopes.Select(scope => scope.Topic).Distinct(), cancellation: cancellation)
            .ConfigureAwait(false);
        topics.ThrowIfFailed();
        var partitions = new HashSet<TopicPartition>();
        foreach (var (topic, requested) in scopes)
        {
            var existing = topics[topic].Partitions.Select(partition => partition.Partition).ToHashSet();
            if (requested?.Where(partition => !existing.Contains(partition)).ToList() is [var missing, ..])
            {
                throw new ClientException(
                    ErrorCode.UnknownTopicOrPartition,
                    $"The topic '{topic}' has no partition {missing}: its last one is {existing.Max()}.");
            }

            partitions.UnionWith((requested ?? existing).Select(partition => new TopicPartition(topic, partition)));
        }

        return partitions;
    }

    private static async Task<(int Members, string Type)> ReadMemberCountAndTypeAsync(
        MilenaClient client, string group, CancellationToken cancellation)
    {
        var described =
            await client.Admin.DescribeGroupsAsync([group], cancellation: cancellation).ConfigureAwait(false);
        // The group need not exist: a reset creates it.
        if (described.Errors.TryGetValue(group, out var error) && error.Code == ErrorCode.GroupIdNotFound)
        {
            return (0, "");
        }

        return (described[group].Members.Count, described[group].Type);
    }
}
