using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>Reads, changes and deletes the offsets that groups have committed.</summary>
public static class GroupOffsetAdministration
{
    /// <summary>From this version on, OffsetFetch and OffsetCommit name topics by id alone.</summary>
    private const short FirstVersionWithTopicIds = 10;

    private const short FirstVersionWithBatchedGroups = 8;

    extension(AdminClient admin)
    {
        /// <summary>The committed offsets of a group.</summary>
        /// <returns>
        /// Empty for a group that does not exist: the protocol does not distinguish it from a group without offsets.
        /// </returns>
        /// <exception cref="ClientException">This client may not see the group.</exception>
        public async Task<IReadOnlyDictionary<TopicPartition, CommittedOffset>> ListGroupOffsetsAsync(
            string group, CancellationToken cancellation = default) =>
            (await admin.ListGroupOffsetsAsync([group], cancellation: cancellation).ConfigureAwait(false))[group];

        /// <summary>
        /// The committed offsets of several groups. The result has an error for each group that is refused.
        /// </summary>
        /// <param name="requireStable">Whether to wait while an open transaction has pending offsets (KIP-447).</param>
        public Task<Results<string, IReadOnlyDictionary<TopicPartition, CommittedOffset>>> ListGroupOffsetsAsync(
            IEnumerable<string> groups, bool requireStable = false, CancellationToken cancellation = default) =>
            admin.ListGroupCommitsAsync(groups, requireStable, minOffset: 0, cancellation);

        /// <param name="minOffset">-1 includes the commits that have only metadata.</param>
        internal Task<Results<string, IReadOnlyDictionary<TopicPartition, CommittedOffset>>> ListGroupCommitsAsync(
            IEnumerable<string> groups, bool requireStable, long minOffset, CancellationToken cancellation) =>
            admin.Calls.ForEachAsync<string, IReadOnlyDictionary<TopicPartition, CommittedOffset>>(
                "list the offsets of the group",
                groups,
                admin.Calls.Routes.Coordinator<string>(CoordinatorKind.Group, group => group),
                async request =>
                {
                    var version = request.VersionOf(ApiKey.OffsetFetch);
                    if (version < FirstVersionWithBatchedGroups)
                    {
                        var fetches = request.Keys.Select(
                            group => FetchSingleGroupOffsetsAsync(request, group, requireStable, minOffset));
                        await Task.WhenAll(fetches).ConfigureAwait(false);
                        return;
                    }

                    var response = await request.RequestAsync(new OffsetFetchRequest
                    {
                        RequireStable = requireStable,
                        Groups =
                        [
                            .. request.Keys.Select(
                                group =>
                                    new OffsetFetchRequest.OffsetFetchRequestGroup { GroupId = group, Topics = null }),
                        ],
                    }).ConfigureAwait(false);
                    Dictionary<Guid, string>? topicNames = null;
                    if (version >= FirstVersionWithTopicIds)
                    {
                        topicNames = await FetchTopicNamesByIdAsync(admin, cancellation).ConfigureAwait(false);
                    }

                    foreach (var group in response.Groups)
                    {
                        var offsets = ReadCommittedOffsets(group, topicNames, minOffset);
                        request.SetResult(group.GroupId, FindFirstError(group), message: null, offsets);
                    }
                },
                cancellation);

        /// <summary>
        /// Changes the committed offsets of a group. The group must have no members, because they would not notice the
        /// change.
        /// </summary>
        /// <param name="offsets">The next offset to read, for each partition to change.</param>
        public async Task<Results<TopicPartition>> AlterGroupOffsetsAsync(
            string group,
            IReadOnlyDictionary<TopicPartition, long> offsets,
            CancellationToken cancellation = default) =>
            await admin.AlterGroupOffsetsAsync(
                group,
                offsets.ToDictionary(offset => offset.Key, offset => new CommittedOffset(offset.Value)),
                cancellation).ConfigureAwait(false);

        /// <inheritdoc cref="AlterGroupOffsetsAsync(AdminClient, string, IReadOnlyDictionary{TopicPartition, long}, CancellationToken)"/>
        public async Task<Results<TopicPartition>> AlterGroupOffsetsAsync(
            string group,
            IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
            CancellationToken cancellation = default) =>
            await admin.Calls.ForEachAsync<TopicPartition, bool>(
                $"change the offset of the group '{group}' in",
                offsets.Keys,
                admin.Calls.Routes.Coordinator<TopicPartition>(CoordinatorKind.Group, _ => group),
                request => CommitOffsetsAsync(admin, request, group, offsets, cancellation),
                cancellation).ConfigureAwait(false);

        /// <summary>
        /// Deletes a group's committed offsets for some partitions. The group must not be reading them.
        /// </summary>
        public async Task<Results<TopicPartition>> DeleteGroupOffsetsAsync(
            string group, IEnumerable<TopicPartition> partitions, CancellationToken cancellation = default) =>
            await admin.Calls.ForEachAsync<TopicPartition, bool>(
                $"delete the offset of the group '{group}' in",
                partitions,
                admin.Calls.Routes.Coordinator<TopicPartition>(CoordinatorKind.Group, _ => group),
                async request =>
                {
                    var response = await request.RequestAsync(new OffsetDeleteRequest
                    {
                        GroupId = group,
                        Topics = [.. request.Keys.GroupBy(key => key.Topic).Select(ToOffsetDeleteTopic)],
                    }).ConfigureAwait(false);
                    if (!request.CheckTopLevelSuccess(response.ErrorCode))
                    {
                        return;
                    }

                    foreach (var topic in response.Topics)
                    {
                        foreach (var partition in topic.Partitions)
                        {
                            var key = new TopicPartition(topic.Name, partition.PartitionIndex);
                            var isSubscribed = partition.ErrorCode == ErrorCode.GroupSubscribedToTopic;
                            var reason = isSubscribed ? "Members of the group read the topic." : null;
                            request.SetResult(key, partition.ErrorCode, reason, value: true);
                        }
                    }
                },
                cancellation,
                changes: true).ConfigureAwait(false);
    }

    private static OffsetDeleteRequest.OffsetDeleteRequestTopic ToOffsetDeleteTopic(
        IGrouping<string, TopicPartition> topic)
    {
        var partitions = topic.Select(
            partition => new OffsetDeleteRequest.OffsetDeleteRequestPartition { PartitionIndex = partition.Partition });
        return new() { Name = topic.Key, Partitions = [.. partitions] };
    }

    /// <param name="topicNames">Null if the response identifies topics by name.</param>
    private static Dictionary<TopicPartition, CommittedOffset> ReadCommittedOffsets(
        OffsetFetchResponse.OffsetFetchResponseGroup group, Dictionary<Guid, string>? topicNames, long minOffset)
    {
        var offsets = new Dictionary<TopicPartition, CommittedOffset>();
        foreach (var topic in group.Topics)
        {
            var name = topic.Name;
            if (topicNames is not null && !topicNames.TryGetValue(topic.TopicId, out name))
            {
                // The topic has been deleted meanwhile, and its offsets with it.
                continue;
            }

            foreach (var partition in topic.Partitions.Where(partition => partition.CommittedOffset >= minOffset))
            {
                offsets[new TopicPartition(name, partition.PartitionIndex)] = new CommittedOffset(
                    partition.CommittedOffset, partition.Metadata ?? "", partition.CommittedLeaderEpoch);
            }
        }

        return offsets;
    }

    private static ErrorCode FindFirstError(OffsetFetchResponse.OffsetFetchResponseGroup group)
    {
        if (group.ErrorCode != ErrorCode.None)
        {
            return group.ErrorCode;
        }

        var failedPartition = group.Topics
            .SelectMany(topic => topic.Partitions)
            .FirstOrDefault(partition => partition.ErrorCode != ErrorCode.None);
        return failedPartition?.ErrorCode ?? ErrorCode.None;
    }

    private static async Task FetchSingleGroupOffsetsAsync(
        AdminRequest<string, IReadOnlyDictionary<TopicPartition, CommittedOffset>> request,
        string group,
        bool requireStable,
        long minOffset)
    {
        var response = await request.RequestAsync(
            new OffsetFetchRequest
            {
                GroupId = group,
                Topics = null,
                RequireStable = requireStable,
            }).ConfigureAwait(false);
        var firstError = response.ErrorCode;
        var offsets = new Dictionary<TopicPartition, CommittedOffset>();
        foreach (var topic in response.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                if (firstError == ErrorCode.None)
                {
                    firstError = partition.ErrorCode;
                }

                if (partition.CommittedOffset >= minOffset)
                {
                    var offset = new CommittedOffset(
                        partition.CommittedOffset, partition.Metadata ?? "", partition.CommittedLeaderEpoch);
                    offsets.Add(new TopicPartition(topic.Name, partition.PartitionIndex), offset);
                }
            }
        }

        request.SetResult(group, firstError, message: null, offsets);
    }

    private static async Task<Dictionary<Guid, string>> FetchTopicNamesByIdAsync(
        AdminClient admin, CancellationToken cancellation)
    {
        var topics = await admin.Calls.Routes.FindTopicsAsync(names: null, cancellation).ConfigureAwait(false);
        return topics.Values.ToDictionary(topic => topic.TopicId, topic => topic.Name!);
    }

    private static async Task CommitOffsetsAsync(
        AdminClient admin,
        AdminRequest<TopicPartition, bool> request,
        string group,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        CancellationToken cancellation)
    {
        var topics = request.Keys.GroupBy(key => key.Topic).ToDictionary(topic => topic.Key, topic => topic.ToList());
        var ids = new Dictionary<string, Guid>();
        if (request.VersionOf(ApiKey.OffsetCommit) >= FirstVersionWithTopicIds)
        {
            foreach (var (name, topic) in await admin.Calls.Routes.FindTopicsAsync(topics.Keys, cancellation)
                .ConfigureAwait(false))
            {
                if (topic.ErrorCode == ErrorCode.None)
                {
                    ids[name] = topic.TopicId;
                    continue;
                }

                topics[name].ForEach(partition => request.SetResult(partition, topic.ErrorCode, message: null, false));
                topics.Remove(name);
            }
        }

        if (topics.Count == 0)
        {
            return;
        }

        var names = ids.ToDictionary(id => id.Value, id => id.Key);
        var response = await request.RequestAsync(new OffsetCommitRequest
        {
            GroupId = group,
            Topics =
            [
                .. topics.Select(topic => new OffsetCommitRequest.OffsetCommitRequestTopic
                {
                    Name = topic.Key,
                    TopicId = ids.GetValueOrDefault(topic.Key),
                    Partitions =
                    [
                        .. topic.Value.Select(partition => new OffsetCommitRequest.OffsetCommitRequestPartition
                        {
                            PartitionIndex = partition.Partition,
                            CommittedOffset = offsets[partition].Offset,
                            CommittedLeaderEpoch = offsets[partition].LeaderEpoch,
                            CommittedMetadata = offsets[partition].Metadata ?? "",
                        }),
                    ],
                }),
            ],
        }).ConfigureAwait(false);
        foreach (var topic in response.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                // The coordinator returns these codes because a group that has members accepts commits only from them.
                var hasMembers = partition.ErrorCode is ErrorCode.UnknownMemberId or ErrorCode.RebalanceInProgress;
                var reason = hasMembers ? "The group has members." : null;
                var name = names.GetValueOrDefault(topic.TopicId, topic.Name);
                request.SetResult(
                    new TopicPartition(name, partition.PartitionIndex), partition.ErrorCode, reason, value: true);
            }
        }
    }
}
