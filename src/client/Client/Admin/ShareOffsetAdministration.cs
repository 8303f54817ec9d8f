using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// Reads, changes and deletes the start offsets of share groups. Members acknowledge single records; all records below
/// the start offset are finished.
/// </summary>
public static class ShareOffsetAdministration
{
    extension(AdminClient admin)
    {
        /// <summary>
        /// The start offset (the first unfinished record) of each partition that a group has begun to read.
        /// </summary>
        public Task<Results<string, IReadOnlyDictionary<TopicPartition, CommittedOffset>>> ListShareOffsetsAsync(
            IEnumerable<string> groups, CancellationToken cancellation = default) =>
            admin.Calls.ForEachAsync<string, IReadOnlyDictionary<TopicPartition, CommittedOffset>>(
                "list the offsets of the share group",
                groups,
                admin.Calls.Routes.Coordinator<string>(CoordinatorKind.Group, group => group),
                async request =>
                {
                    var response = await request.RequestAsync(new DescribeShareGroupOffsetsRequest
                    {
                        Groups = [.. request.Keys.Select(group =>
                            new DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup
                            {
                                GroupId = group,
                                Topics = null,
                            })],
                    }).ConfigureAwait(false);
                    foreach (var group in response.Groups)
                    {
                        request.SetResult(
                            group.GroupId, FindFirstError(group), group.ErrorMessage, ReadStartOffsets(group));
                    }
                },
                cancellation);

        /// <summary>Changes the start offsets of a share group. The group must have no members.</summary>
        /// <param name="offsets">The next record to read, for each partition to change.</param>
        public async Task<Results<TopicPartition>> AlterShareOffsetsAsync(
            string group,
            IReadOnlyDictionary<TopicPartition, long> offsets,
            CancellationToken cancellation = default) =>
            await admin.Calls.ForEachAsync<TopicPartition, bool>(
                $"change the offset of the share group '{group}' in",
                offsets.Keys,
                admin.Calls.Routes.Coordinator<TopicPartition>(CoordinatorKind.Group, _ => group),
                async request =>
                {
                    var topics = request.Keys.GroupBy(key => key.Topic);
                    var response = await request.RequestAsync(new AlterShareGroupOffsetsRequest
                    {
                        GroupId = group,
                        Topics = [.. topics.Select(topic => ToAlterOffsetsTopic(topic, offsets))],
                    }).ConfigureAwait(false);
                    if (!request.CheckTopLevelSuccess(response.ErrorCode, response.ErrorMessage))
                    {
                        return;
                    }

                    foreach (var topic in response.Responses)
                    {
                        foreach (var result in topic.Partitions)
                        {
                            var partition = new TopicPartition(topic.TopicName, result.PartitionIndex);
                            request.SetResult(partition, result.ErrorCode, result.ErrorMessage, value: true);
                        }
                    }
                },
                cancellation).ConfigureAwait(false);

        /// <summary>Deletes a share group's offsets for some topics. The group must have no members.</summary>
        public async Task<Results<string>> DeleteShareOffsetsAsync(
            string group, IEnumerable<string> topics, CancellationToken cancellation = default) =>
            await admin.Calls.ForEachAsync<string, bool>(
                $"delete the offsets of the share group '{group}' in",
                topics,
                admin.Calls.Routes.Coordinator<string>(CoordinatorKind.Group, _ => group),
                async request =>
                {
                    var response = await request.RequestAsync(new DeleteShareGroupOffsetsRequest
                    {
                        GroupId = group,
                        Topics = [.. request.Keys.Select(
                            topic => new DeleteShareGroupOffsetsRequest.DeleteShareGroupOffsetsRequestTopic
                            {
                                TopicName = topic,
                            })],
                    }).ConfigureAwait(false);
                    if (request.CheckTopLevelSuccess(response.ErrorCode, response.ErrorMessage))
                    {
                        foreach (var topic in response.Responses)
                        {
                            request.SetResult(topic.TopicName, topic.ErrorCode, topic.ErrorMessage, value: true);
                        }
                    }
                },
                cancellation,
                changes: true).ConfigureAwait(false);
    }

    private static ErrorCode FindFirstError(
        DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group)
    {
        if (group.ErrorCode != ErrorCode.None)
        {
            return group.ErrorCode;
        }

        // Report partition errors. Otherwise a partition whose state is temporarily unreadable would look as if the
        // group had never read it.
        return group.Topics
            .SelectMany(topic => topic.Partitions)
            .Select(partition => partition.ErrorCode)
            .FirstOrDefault(error => error != ErrorCode.None && !IsTopicMissingOrDenied(error));
    }

    private static bool IsTopicMissingOrDenied(ErrorCode error) =>
        error is ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId or ErrorCode.TopicAuthorizationFailed;

    private static Dictionary<TopicPartition, CommittedOffset> ReadStartOffsets(
        DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group)
    {
        var offsets = new Dictionary<TopicPartition, CommittedOffset>();
        foreach (var topic in group.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                if (partition is { ErrorCode: ErrorCode.None, StartOffset: >= 0 })
                {
                    offsets.Add(
                        new TopicPartition(topic.TopicName, partition.PartitionIndex),
                        new CommittedOffset(partition.StartOffset, "", partition.LeaderEpoch));
                }
            }
        }

        return offsets;
    }

    private static AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestTopic ToAlterOffsetsTopic(
        IGrouping<string, TopicPartition> topic, IReadOnlyDictionary<TopicPartition, long> offsets)
    {
        var partitions = topic.Select(partition =>
            new AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestPartition
            {
                PartitionIndex = partition.Partition,
                StartOffset = offsets[partition],
            });
        return new() { TopicName = topic.Key, Partitions = [.. partitions] };
    }
}
