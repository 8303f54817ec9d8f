using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>Commits and fetches a group's offsets.</summary>
/// <param name="getGeneration">
/// Returns this consumer's member id and generation. Called each time a request is sent.
/// </param>
internal sealed class OffsetCommitter(
    ClusterLink cluster,
    CoordinatorConnection coordinator,
    ConsumerOptions options,
    Func<MemberGeneration> getGeneration)
{
    /// <summary>The first OffsetFetch version whose request layout supports several groups.</summary>
    private const short FirstVersionWithBatchedGroups = 8;

    /// <summary>The result of an offset fetch.</summary>
    /// <param name="Offsets">The committed offsets. Partitions without a commit are omitted.</param>
    /// <param name="Topics">The ids of the requested topics, by name. Topics that seemed deleted are left out.</param>
    public sealed record Found(Dictionary<TopicPartition, CommittedOffset> Offsets, Dictionary<string, Guid> Topics)
    {
        /// <summary>
        /// The partitions whose offset was set by a <see cref="Replay"/>, and is therefore not committed yet.
        /// </summary>
        public HashSet<TopicPartition> Moved { get; } = [];
    }

    /// <exception cref="ClientException">The group does not respond, or refuses.</exception>
    public async Task<Found> FetchOffsetsAsync(
        IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancellation)
    {
        return await coordinator.RetryAsync(
            async () =>
            {
                var topics = await ResolveTopicIdsAsync(partitions, cancellation).ConfigureAwait(false);
                if (topics.Count == 0)
                {
                    return new Found([], topics);
                }

                var existing = partitions.Where(partition => topics.ContainsKey(partition.Topic)).ToList();
                var offsets = await SendOffsetFetchAsync(existing, topics, cancellation).ConfigureAwait(false);
                return new Found(offsets, topics);
            },
            cancellation).ConfigureAwait(false);
    }

    /// <returns>
    /// The offsets that were committed. Topics that were deleted, or deleted and created again, are left out.
    /// </returns>
    /// <param name="readFrom">
    /// The id of the topic that each offset belongs to. An empty id means whichever topic currently has that name.
    /// </param>
    /// <param name="mayRetry">Whether to try again until <see cref="ClientOptions.CallTimeout"/>.</param>
    /// <exception cref="CommitFailedException">
    /// This member was removed from the group, and other members may read the same records.
    /// </exception>
    /// <exception cref="ClientException">The group does not respond, or refuses.</exception>
    public async Task<Dictionary<TopicPartition, CommittedOffset>> CommitAsync(
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        IReadOnlyDictionary<TopicPartition, Guid> readFrom,
        bool mayRetry,
        CancellationToken cancellation)
    {
        var expectedTopicIds = readFrom.Where(pair => pair.Value != Guid.Empty).ToDictionary();
        var time = cluster.Options.Time;
        var startedAt = time.GetTimestamp();
        try
        {
            var commit = mayRetry ? coordinator.RetryAsync(CommitOnceAsync, cancellation) : CommitOnceAsync();
            var committed = await commit.ConfigureAwait(false);
            ClientTelemetry.RecordCommit(coordinator.Group, time.GetElapsedTime(startedAt), null);
            return committed;
        }
        catch (Exception e)
        {
            ClientTelemetry.RecordCommit(coordinator.Group, time.GetElapsedTime(startedAt), e);
            throw;
        }

        async Task<Dictionary<TopicPartition, CommittedOffset>> CommitOnceAsync()
        {
            var topics = await ResolveTopicIdsAsync(offsets.Keys, cancellation).ConfigureAwait(false);
            var validOffsets = new Dictionary<TopicPartition, CommittedOffset>();
            foreach (var (partition, offset) in offsets)
            {
                if (!topics.TryGetValue(partition.Topic, out var topicId))
                {
                    continue;
                }

                // An unknown id is pinned at the first attempt, so that a retry does not commit to a recreated topic.
                expectedTopicIds.TryAdd(partition, topicId);
                if (topicId == expectedTopicIds[partition])
                {
                    validOffsets.Add(partition, offset);
                }
            }

            if (validOffsets.Count > 0)
            {
                await SendOffsetCommitAsync(validOffsets, topics, cancellation).ConfigureAwait(false);
            }

            return validOffsets;
        }
    }

    /// <summary>
    /// Finds the partitions whose topic was recreated with a new id. Queries the coordinator's metadata, because other
    /// brokers may not know the new id yet.
    /// </summary>
    /// <param name="readFrom">
    /// The id of the topic that each partition was read from; empty where it is not known.
    /// </param>
    /// <exception cref="ClientException">The group does not respond.</exception>
    public Task<List<TopicPartition>> FindRecreatedAsync(
        IReadOnlyDictionary<TopicPartition, Guid> readFrom, CancellationToken cancellation)
    {
        var known = readFrom.Where(pair => pair.Value != Guid.Empty).ToList();
        if (known.Count == 0)
        {
            return Task.FromResult<List<TopicPartition>>([]);
        }

        return coordinator.RetryAsync(QueryOnceAsync, cancellation);

        async Task<List<TopicPartition>> QueryOnceAsync()
        {
            var names = known.Select(pair => pair.Key.Topic).Distinct();
            var request = new MetadataRequest
            {
                AllowAutoTopicCreation = false,
                Topics = [.. names.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })],
            };
            using var response =
                await coordinator.RequestAsync(ConnectionUse.Group, request, cancellation).ConfigureAwait(false);
            var currentIds = response.Message.Topics.Where(
                topic => topic.Name is not null && topic.TopicId != Guid.Empty)
                .ToDictionary(topic => topic.Name!, topic => topic.TopicId);
            return known
                .Where(pair => currentIds.TryGetValue(pair.Key.Topic, out var currentId) && currentId != pair.Value)
                .Select(pair => pair.Key)
                .ToList();
        }
    }

    /// <returns>The topic ids by name. Deleted topics are omitted.</returns>
    private async Task<Dictionary<string, Guid>> ResolveTopicIdsAsync(
        IEnumerable<TopicPartition> partitions, CancellationToken cancellation)
    {
        var topics = new Dictionary<string, Guid>();
        foreach (var topic in partitions.Select(partition => partition.Topic).Distinct())
        {
            if (await cluster.GetTopicUnlessDeletedAsync(topic, cancellation).ConfigureAwait(false) is { } found)
            {
                topics[topic] = found.Id;
            }
        }

        return topics;
    }

    private async Task<Dictionary<TopicPartition, CommittedOffset>> SendOffsetFetchAsync(
        IReadOnlyCollection<TopicPartition> partitions, Dictionary<string, Guid> topics, CancellationToken cancellation)
    {
        var request = new OffsetFetchRequest
        {
            // A committed transaction may not have reached the group coordinator yet. With the older offsets, its
            // records would be processed twice.
            RequireStable = true,
            Groups =
            [
                new()
                {
                    GroupId = coordinator.Group,
                    Topics =
                    [
                        .. partitions.GroupBy(partition => partition.Topic).Select(
                            topic => new OffsetFetchRequest.OffsetFetchRequestTopics
                            {
                                Name = topic.Key,
                                TopicId = topics[topic.Key],
                                PartitionIndexes = [.. topic.Select(partition => partition.Partition)],
                            }),
                    ],
                },
            ],
        };
        if (await coordinator.GetApiVersionAsync(ApiKey.OffsetFetch, cancellation).ConfigureAwait(false)
            < FirstVersionWithBatchedGroups)
        {
            throw new NotSupportedException(
                "The broker is older than Kafka 3.0, whose groups this client does not serve.");
        }

        using var response =
            await coordinator.RequestAsync(ConnectionUse.Group, request, cancellation).ConfigureAwait(false);
        var found = response.Message.Groups.Single();
        ThrowIfFailed(found.ErrorCode, "asked for");
        if (found.Topics.Exists(
            topic => topic.Partitions.Exists(partition => partition.ErrorCode == ErrorCode.UnknownTopicId)))
        {
            // Refresh the metadata, so that the next attempt names the topic that exists now.
            await cluster.RefreshAsync(cancellation).ConfigureAwait(false);
        }

        var offsets = new Dictionary<TopicPartition, CommittedOffset>();
        foreach (var topic in found.Topics)
        {
            var name = topic.Name;
            if (string.IsNullOrEmpty(name))
            {
                // Newer versions identify the topic by its id alone.
                name = topics.First(pair => pair.Value == topic.TopicId).Key;
            }

            foreach (var partition in topic.Partitions)
            {
                ThrowIfFailed(partition.ErrorCode, "asked for");
                if (partition.CommittedOffset >= 0)
                {
                    offsets[new TopicPartition(name, partition.PartitionIndex)] = new CommittedOffset(
                        partition.CommittedOffset, partition.Metadata ?? "", partition.CommittedLeaderEpoch);
                }
            }
        }

        return offsets;
    }

    private async Task SendOffsetCommitAsync(
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        Dictionary<string, Guid> topics,
        CancellationToken cancellation)
    {
        var (member, generation) = getGeneration();
        var request = new OffsetCommitRequest
        {
            GroupId = coordinator.Group,
            GenerationIdOrMemberEpoch = generation,
            MemberId = member,
            // Commits from outside the group must not claim to come from a member.
            GroupInstanceId = generation < 0 ? null : options.InstanceId,
            Topics =
            [
                .. offsets.GroupBy(offset => offset.Key.Topic).Select(
                    topic => new OffsetCommitRequest.OffsetCommitRequestTopic
                    {
                        Name = topic.Key,
                        TopicId = topics[topic.Key],
                        Partitions =
                        [
                            .. topic.Select(pair => new OffsetCommitRequest.OffsetCommitRequestPartition
                            {
                                PartitionIndex = pair.Key.Partition,
                                CommittedOffset = pair.Value.Offset,
                                CommittedLeaderEpoch = pair.Value.LeaderEpoch,
                                CommittedMetadata = pair.Value.Metadata ?? "",
                            }),
                        ],
                    }),
            ],
        };
        using var response =
            await coordinator.RequestAsync(ConnectionUse.Group, request, cancellation).ConfigureAwait(false);
        var partitions = response.Message.Topics.SelectMany(topic => topic.Partitions).ToList();
        if (partitions.Exists(
            partition => partition.ErrorCode is ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition))
        {
            // Refresh the metadata, so that the next attempt leaves out deleted topics.
            await cluster.RefreshAsync(cancellation).ConfigureAwait(false);
        }

        foreach (var partition in partitions)
        {
            ThrowIfFailed(partition.ErrorCode, "committed");
        }
    }

    private void ThrowIfFailed(ErrorCode code, string action)
    {
        if (code is ErrorCode.RebalanceInProgress or ErrorCode.IllegalGeneration or ErrorCode.UnknownMemberId
            or ErrorCode.FencedInstanceId
            or ErrorCode.StaleMemberEpoch or ErrorCode.FencedMemberEpoch)
        {
            throw new CommitFailedException(
                code,
                $"Offsets of the group '{coordinator.Group}' are not {action}, because this consumer's place in it is no longer valid: {code}.");
        }

        if (code != ErrorCode.None)
        {
            throw new ClientException(code, $"Offsets of the group '{coordinator.Group}' cannot be {action}: {code}.");
        }
    }
}
