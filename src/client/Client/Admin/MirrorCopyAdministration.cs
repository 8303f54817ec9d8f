using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>The state of a consumer group in a mirror's target cluster.</summary>
/// <param name="Type">Empty where the group does not exist.</param>
/// <param name="Skipped">How many changes were skipped because the state that they were based on had changed.</param>
/// <param name="Offsets">The group's offsets on mirrored topics.</param>
internal sealed record MirroredGroup(
    string Type, bool HasMembers, int Skipped, IReadOnlyDictionary<TopicPartition, MirroredOffset> Offsets);

/// <param name="SourceOffset">The group's offset on the source when it was last read; -1 for none.</param>
/// <param name="IsCopied">True if a mirror wrote the offset; false if a client committed it.</param>
/// <param name="IsRead">Whether members subscribe to the topic.</param>
internal sealed record MirroredOffset(
    long Offset, string Metadata, long SourceOffset, bool IsCopied, bool IsRead = false);

/// <param name="Former">The offset that the change is based on; null if there was none.</param>
/// <param name="Next">The new offset. Null keeps the offset and only updates <paramref name="SourceOffset"/>.</param>
/// <param name="IsCopied">
/// False where <paramref name="Next"/> only corrects an offset that a client has committed.
/// </param>
internal sealed record MirroredOffsetChange(
    MirrorTopic Topic,
    int Partition,
    MirroredOffset? Former,
    CommittedOffset? Next,
    long SourceOffset,
    bool IsCopied = true);

/// <summary>The SCRAM credential that a cluster stores in place of a password.</summary>
internal sealed record ScramKeys(
    string User,
    ScramMechanism Mechanism,
    int Iterations,
    ReadOnlyMemory<byte> Salt,
    ReadOnlyMemory<byte> StoredKey,
    ReadOnlyMemory<byte> ServerKey);

/// <summary>The calls with which a mirror copies offsets and users.</summary>
internal static class MirrorCopyAdministration
{
    private const short FirstVersionWithStableOffsets = 7;
    private const short FirstVersionWithBatchedGroups = 8;
    private const short FirstVersionWithTopicIds = 10;

    extension(AdminClient admin)
    {
        /// <summary>
        /// Applies offset changes to groups, then returns their offsets on mirrored topics. Only Milena has this API.
        /// </summary>
        /// <param name="changesOf">Returns the changes for a group. Null to only read the offsets.</param>
        public Task<Results<string, MirroredGroup>> CopyGroupOffsetsAsync(
            IEnumerable<string> groups,
            bool areShare,
            Func<string, IEnumerable<MirroredOffsetChange>>? changesOf,
            CancellationToken cancellation) =>
            admin.Calls.ForEachAsync<string, MirroredGroup>(
                "copy the offsets of the group",
                groups,
                admin.Calls.Routes.Coordinator<string>(CoordinatorKind.Group, group => group),
                async request =>
                {
                    var response = await request.RequestAsync(new CopyGroupOffsetsRequest
                    {
                        Groups =
                        [
                            .. request.Keys.Select(group => new CopyGroupOffsetsRequest.GroupChanges
                            {
                                GroupId = group,
                                IsShare = areShare,
                                Changes = [.. (changesOf?.Invoke(group) ?? []).Select(ToRequestChange)],
                            }),
                        ],
                    }).ConfigureAwait(false);
                    foreach (var group in response.Groups)
                    {
                        var offsets = group.Offsets.ToDictionary(
                            offset => new TopicPartition(offset.Topic, offset.PartitionIndex),
                            offset => new MirroredOffset(
                                offset.Offset, offset.Metadata, offset.SourceOffset, offset.IsCopied, offset.IsRead));
                        request.SetResult(
                            group.GroupId,
                            group.ErrorCode,
                            null,
                            new(group.Type, group.HasMembers, group.Skipped, offsets));
                    }
                },
                cancellation);

        /// <summary>A group's offsets in some partitions, with the offset -1 where it has none.</summary>
        /// <param name="topicIds">
        /// The ids that the topics have in the cluster that is asked. Topics that it does not have are left out.
        /// </param>
        /// <returns>Null for a partition in which an open transaction has committed an offset (KIP-447).</returns>
        public Task<IReadOnlyDictionary<TopicPartition, CommittedOffset?>> ListStableOffsetsAsync(
            string group,
            IEnumerable<TopicPartition> partitions,
            IReadOnlyDictionary<string, Guid> topicIds,
            CancellationToken cancellation) =>
            admin.Calls.ExecuteSingleAsync<IReadOnlyDictionary<TopicPartition, CommittedOffset?>>(
                $"list the offsets of the group '{group}'",
                admin.Calls.Routes.Coordinator<string>(CoordinatorKind.Group, _ => group),
                async request =>
                {
                    var version = request.VersionOf(ApiKey.OffsetFetch);
                    var topics = partitions.Where(partition => topicIds.ContainsKey(partition.Topic))
                        .ToLookup(partition => partition.Topic, partition => partition.Partition);
                    var query = CreateOffsetFetchRequest(version, group, topics, topicIds);
                    var response = await request.RequestAsync(query).ConfigureAwait(false);

                    Dictionary<Guid, string> topicNames = [];
                    if (version >= FirstVersionWithTopicIds)
                    {
                        topicNames = topics.ToDictionary(topic => topicIds[topic.Key], topic => topic.Key);
                    }

                    var fetched = ReadFetchedOffsets(response, topicNames);
                    var error = response.Groups.Select(result => result.ErrorCode)
                        .Append(response.ErrorCode)
                        .Concat(fetched.Select(entry => entry.Error))
                        .FirstOrDefault(IsOffsetFetchFailure);
                    request.SetResult(
                        key: "", error, message: null, fetched.ToDictionary(entry => entry.Partition, ToStableOffset));
                },
                cancellation);

        /// <summary>
        /// The keys of all users. Only Milena has this API, and only for a client with Alter and ClusterAction on the
        /// cluster.
        /// </summary>
        public Task<IReadOnlyList<ScramKeys>> DescribeScramKeysAsync(CancellationToken cancellation) =>
            admin.Calls.ExecuteSingleAsync<IReadOnlyList<ScramKeys>>(
                "read the users' keys",
                admin.Calls.Routes.Any,
                async request =>
                {
                    var response = await request.RequestAsync(new DescribeScramKeysRequest()).ConfigureAwait(false);
                    request.SetResult("", response.ErrorCode, null, response.Credentials.ConvertAll(
                        credential => new ScramKeys(
                            credential.Name,
                            (ScramMechanism)credential.Mechanism,
                            credential.Iterations,
                            credential.Salt,
                            credential.StoredKey,
                            credential.ServerKey)));
                },
                cancellation);

        /// <summary>
        /// Sets a user's SCRAM keys directly, without knowing the password. Only Milena has this API.
        /// </summary>
        public Task SetScramKeysAsync(ScramKeys keys, CancellationToken cancellation) =>
            admin.Calls.ExecuteSingleAsync<bool>(
                $"change the password of the user '{keys.User}'",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new SetScramKeysRequest
                    {
                        Name = keys.User,
                        Mechanism = (sbyte)keys.Mechanism,
                        Iterations = keys.Iterations,
                        Salt = keys.Salt,
                        StoredKey = keys.StoredKey,
                        ServerKey = keys.ServerKey,
                    }).ConfigureAwait(false);
                    request.SetResult(key: "", response.ErrorCode, response.ErrorMessage, value: true);
                },
                cancellation);
    }

    private static OffsetFetchRequest CreateOffsetFetchRequest(
        short version, string group, ILookup<string, int> topics, IReadOnlyDictionary<string, Guid> topicIds)
    {
        var request = new OffsetFetchRequest { RequireStable = version >= FirstVersionWithStableOffsets };
        if (version < FirstVersionWithBatchedGroups)
        {
            var namedTopics = topics.Select(topic =>
                new OffsetFetchRequest.OffsetFetchRequestTopic { Name = topic.Key, PartitionIndexes = [.. topic] });
            request.GroupId = group;
            request.Topics = [.. namedTopics];
            return request;
        }

        var groupTopics = topics.Select(topic => new OffsetFetchRequest.OffsetFetchRequestTopics
        {
            Name = topic.Key,
            TopicId = topicIds[topic.Key],
            PartitionIndexes = [.. topic],
        });
        request.Groups.Add(new() { GroupId = group, Topics = [.. groupTopics] });
        return request;
    }

    /// <summary>Reads both layouts: older versions list topics at the top level, newer ones under each group.</summary>
    private static List<FetchedOffset> ReadFetchedOffsets(
        OffsetFetchResponse response, Dictionary<Guid, string> topicNames)
    {
        var offsets = new List<FetchedOffset>();
        foreach (var topic in response.Topics)
        {
            foreach (var result in topic.Partitions)
            {
                var partition = new TopicPartition(topic.Name, result.PartitionIndex);
                offsets.Add(new FetchedOffset(partition, result.ErrorCode, result.CommittedOffset, result.Metadata));
            }
        }

        foreach (var topic in response.Groups.SelectMany(group => group.Topics))
        {
            var name = topicNames.GetValueOrDefault(topic.TopicId, topic.Name);
            foreach (var result in topic.Partitions)
            {
                var partition = new TopicPartition(name, result.PartitionIndex);
                offsets.Add(new FetchedOffset(partition, result.ErrorCode, result.CommittedOffset, result.Metadata));
            }
        }

        return offsets;
    }

    private static bool IsOffsetFetchFailure(ErrorCode code) =>
        code is not (ErrorCode.None or ErrorCode.UnstableOffsetCommit or ErrorCode.UnknownTopicOrPartition);

    private static CommittedOffset? ToStableOffset(FetchedOffset fetched)
    {
        if (fetched.Error == ErrorCode.UnstableOffsetCommit)
        {
            return null;
        }

        return new CommittedOffset(fetched.Offset, fetched.Metadata ?? "");
    }

    private static CopyGroupOffsetsRequest.OffsetChange ToRequestChange(MirroredOffsetChange change) => new()
    {
        TopicId = change.Topic.Id,
        TopicEpoch = change.Topic.Epoch,
        PartitionIndex = change.Partition,
        FormerOffset = change.Former?.Offset ?? -1,
        FormerSourceOffset = change.Former?.SourceOffset ?? -1,
        WasCopied = change.Former?.IsCopied ?? false,
        Offset = change.Next?.Offset ?? -1,
        Metadata = change.Next?.Metadata ?? "",
        IsCopied = change.IsCopied,
        SourceOffset = change.SourceOffset,
    };

    private readonly record struct FetchedOffset(
        TopicPartition Partition, ErrorCode Error, long Offset, string? Metadata);
}
