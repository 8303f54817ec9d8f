using Milena.Coordinators.Groups.Offsets;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Groups;

/// <summary>
/// Returns committed offsets: of one group before version 8, and of several groups, possibly on several coordinators,
/// since then.
/// </summary>
/// <remarks>
/// Topics are compared by id in every version: an offset of a deleted topic does not apply to a new topic with the same
/// name.
/// </remarks>
/// <param name="emptyTopics">If null, a group is known as a topic's reader only by its own commits.</param>
public sealed class OffsetFetchHandler(BrokerContext broker, GroupRouting routing, EmptyTopics? emptyTopics = null)
    : ApiHandler<OffsetFetchRequest>(
        ApiKey.OffsetFetch,
        new(1, 10),
        [new(Operation.Describe, ResourceType.Group), new(Operation.Describe, ResourceType.Topic)])
{
    private const short TopicIdVersion = 10;
    private const short TopLevelErrorVersion = 2;
    private const long NoOffset = -1;

    /// <summary>How many empty topics one request names, so that their offsets fit a batch.</summary>
    private const int MaxEmptyTopics = 20;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, OffsetFetchRequest request)
    {
        if (context.ApiVersion >= OffsetFetchForms.ManyGroupsVersion)
        {
            return new OffsetFetchResponse { Groups = await FetchOffsetsAsync(context, request) };
        }

        var group = (await FetchOffsetsAsync(context, OffsetFetchForms.ToMany(request))).Single();
        if (group.ErrorCode != ErrorCode.None && context.ApiVersion < TopLevelErrorVersion)
        {
            group.Topics = (request.Topics ?? [])
                .ConvertAll(topic => CreateTopicError(topic.Name, Guid.Empty, topic.PartitionIndexes, group.ErrorCode));
        }

        return OffsetFetchForms.ToOne(group);
    }

    private async Task<List<OffsetFetchResponse.OffsetFetchResponseGroup>> FetchOffsetsAsync(
        RequestContext context, OffsetFetchRequest request)
    {
        var byId = context.ApiVersion >= TopicIdVersion;
        var rejected = context.TakeRejected(request.Groups, Operation.Describe, group => Resource.Group(group.GroupId))
            .Select(group => CreateGroupError(group, ErrorCode.GroupAuthorizationFailed)).ToList();
        // Catch up first. With stale metadata, a consumer of a recreated topic would get the offset of the former
        // topic, and skip records.
        if (!byId && request.Groups.Count > 0 && !await broker.TryCatchUpAsync())
        {
            return [.. request.Groups.Select(group => CreateGroupError(group, ErrorCode.NotCoordinator)), .. rejected];
        }

        var image = broker.Image;
        var topicErrorsByGroup = new Dictionary<string, List<OffsetFetchResponse.OffsetFetchResponseTopics>>();
        var groupsWithoutTopicFilter = request.Groups.Where(group => group.Topics is null)
            .Select(group => group.GroupId)
            .ToHashSet();
        foreach (var group in request.Groups)
        {
            topicErrorsByGroup[group.GroupId] = ResolveTopics(context, image, group, byId);
        }

        var unstored = new UnstoredOffsets();
        rejected.AddRange(await TakeGroupsAwaitingMirrorAsync(image, request.Groups, unstored));
        var groups = await routing.ScatterAsync(
            context,
            request.Groups,
            group => group.GroupId,
            subset => new OffsetFetchRequest { Groups = subset, RequireStable = request.RequireStable },
            response => response.Groups,
            (group, error) => CreateGroupError(group, ToRetriableError(error)));
        foreach (var group in groups.Where(group => group.ErrorCode == ErrorCode.None))
        {
            if (groupsWithoutTopicFilter.Contains(group.GroupId))
            {
                group.Topics = DropStaleTopics(image, group.Topics, byId);
                group.Topics.RemoveAll(topic => !context.WouldAllow(Operation.Describe, Resource.Topic(topic.Name)));
            }
            else
            {
                AddMirroredOffsets(image, group, unstored);
                await CommitEmptyTopicsAsync(context, image, group, request.RequireStable);
            }

            group.Topics.AddRange(topicErrorsByGroup[group.GroupId]);
        }

        groups.AddRange(rejected);
        return groups;
    }

    private static void AddMirroredOffsets(
        MetadataImage image, OffsetFetchResponse.OffsetFetchResponseGroup group, UnstoredOffsets unstored)
    {
        if (image.Mirrors.IsEmpty)
        {
            return;
        }

        foreach (var topic in group.Topics)
        {
            unstored.ApplyTo(topic, image.FindTopic(topic.TopicId)?.Name ?? topic.Name, group.GroupId);
            AddLeaderEpochs(image, topic);
        }
    }

    /// <summary>
    /// Tells the coordinator which of the topics without offsets are empty, and returns the offsets that the group
    /// then has. A consumer that looked up the log end later would skip the first records. A mirrored topic gets its
    /// offsets from the source.
    /// </summary>
    private async Task CommitEmptyTopicsAsync(
        RequestContext context,
        MetadataImage image,
        OffsetFetchResponse.OffsetFetchResponseGroup group,
        bool requireStable)
    {
        if (emptyTopics is null
            || !ClientDefaults.MayResetToEnd(context.Connection.SoftwareName)
            || !context.WouldAllow(Operation.Read, Resource.Group(group.GroupId)))
        {
            return;
        }

        var unreadTopics = group.Topics
            .Where(topic => topic.Partitions.TrueForAll(partition => partition.CommittedOffset == NoOffset))
            .Select(topic => image.FindTopic(topic.TopicId))
            .OfType<TopicImage>()
            .Where(topic => image.Mirrors.Find(topic.Id) is null)
            .DistinctBy(topic => topic.Id)
            .ToList();
        foreach (var topics in (await emptyTopics.FindAsync(unreadTopics)).Chunk(MaxEmptyTopics))
        {
            var endOffsets = topics.ToDictionary();
            var entries = group.Topics.FindAll(topic => endOffsets.ContainsKey(topic.TopicId));
            var request = new OffsetFetchRequest
            {
                Groups = [new() { GroupId = group.GroupId, Topics = entries.ConvertAll(ToRequestedTopic) }],
                RequireStable = requireStable,
            };
            var result = await routing.RequestAsync(context, group.GroupId, request, endOffsets);
            if (result.Response is not OffsetFetchResponse { Groups: [var fetched] })
            {
                group.ErrorCode = ToRetriableError(result.Error);
                return;
            }

            foreach (var (entry, topic) in entries.Zip(fetched.Topics))
            {
                entry.Partitions = topic.Partitions;
            }
        }
    }

    private static OffsetFetchRequest.OffsetFetchRequestTopics ToRequestedTopic(
        OffsetFetchResponse.OffsetFetchResponseTopics topic) => new()
        {
            Name = topic.Name,
            TopicId = topic.TopicId,
            PartitionIndexes = topic.Partitions.ConvertAll(partition => partition.PartitionIndex),
        };

    /// <summary>
    /// Maps COORDINATOR_NOT_AVAILABLE, which can follow a failed commit, to NOT_COORDINATOR. Older consumers throw on
    /// the first error but retry on the second.
    /// </summary>
    private static ErrorCode ToRetriableError(ErrorCode error) =>
        error == ErrorCode.CoordinatorNotAvailable ? ErrorCode.NotCoordinator : error;

    /// <summary>Fills in the names or ids of topics, and removes unknown ids and unauthorized topics.</summary>
    /// <returns>The errors of the removed topics.</returns>
    private static List<OffsetFetchResponse.OffsetFetchResponseTopics> ResolveTopics(
        RequestContext context, MetadataImage image, OffsetFetchRequest.OffsetFetchRequestGroup group, bool byId)
    {
        var errors = byId ? TakeUnknownTopics(image, group) : [];
        if (group.Topics is not null)
        {
            var denied = context.TakeRejected(group.Topics, Operation.Describe, topic => Resource.Topic(topic.Name));
            foreach (var topic in denied)
            {
                var name = byId ? "" : topic.Name;
                errors.Add(
                    CreateTopicError(name, topic.TopicId, topic.PartitionIndexes, ErrorCode.TopicAuthorizationFailed));
            }
        }

        if (!byId)
        {
            SetTopicIds(image, group);
        }

        return errors;
    }

    /// <summary>
    /// Removes the groups whose offsets are still being copied from a mirror's source, and returns their errors. This
    /// affects only requests that list partitions, as consumers do, and not tools that request all offsets of a group.
    /// </summary>
    private async ValueTask<IEnumerable<OffsetFetchResponse.OffsetFetchResponseGroup>> TakeGroupsAwaitingMirrorAsync(
        MetadataImage image, List<OffsetFetchRequest.OffsetFetchRequestGroup> groups, UnstoredOffsets unstored)
    {
        if (image.Mirrors.IsEmpty)
        {
            return [];
        }

        var areCurrent = await Task.WhenAll(groups.Select(group => TryRefreshFromMirrorAsync(group, unstored)));
        var waiting = groups.Where((_, index) => !areCurrent[index]).ToHashSet();
        groups.RemoveAll(waiting.Contains);
        return waiting.Select(group => CreateGroupError(group, ErrorCode.CoordinatorLoadInProgress));
    }

    private Task<bool> TryRefreshFromMirrorAsync(
        OffsetFetchRequest.OffsetFetchRequestGroup group, UnstoredOffsets unstored)
    {
        var partitions = (group.Topics ?? [])
            .SelectMany(topic => topic.PartitionIndexes.Select(partition => new TopicPartition(topic.Name, partition)));
        return broker.TryRefreshOffsetsAsync(group.GroupId, isShare: false, partitions, unstored);
    }

    /// <summary>
    /// For a mirrored topic, adds the current leader epoch to committed offsets that have none. With the epoch, a
    /// consumer that waits beyond the log end can detect a forced cutover and resume at the log end.
    /// </summary>
    private static void AddLeaderEpochs(MetadataImage image, OffsetFetchResponse.OffsetFetchResponseTopics topic)
    {
        var topicImage = image.FindTopic(topic.TopicId) ?? image.FindTopic(topic.Name);
        if (topicImage is not null && ReadOnlyTopics.CanWaitBeyondLogEnd(image, topicImage.Id, checksEpochs: true))
        {
            foreach (var partition in topic.Partitions.Where(
                partition => partition is { CommittedOffset: >= 0, CommittedLeaderEpoch: < 0 }))
            {
                partition.CommittedLeaderEpoch = topicImage.Find(partition.PartitionIndex)?.LeaderEpoch ?? -1;
            }
        }
    }

    /// <summary>
    /// Removes topics with unknown ids from the request, and returns their errors. Fills in the names of the others.
    /// </summary>
    private static List<OffsetFetchResponse.OffsetFetchResponseTopics> TakeUnknownTopics(
        MetadataImage image, OffsetFetchRequest.OffsetFetchRequestGroup group)
    {
        var missing = group.Topics?.FindAll(topic => image.FindTopic(topic.TopicId) is null) ?? [];
        group.Topics?.RemoveAll(missing.Contains);
        foreach (var topic in group.Topics ?? [])
        {
            topic.Name = image.FindTopic(topic.TopicId)!.Name;
        }

        return missing.ConvertAll(
            topic => CreateTopicError("", topic.TopicId, topic.PartitionIndexes, ErrorCode.UnknownTopicId));
    }

    private static void SetTopicIds(MetadataImage image, OffsetFetchRequest.OffsetFetchRequestGroup group)
    {
        foreach (var topic in group.Topics ?? [])
        {
            topic.TopicId = image.FindTopic(topic.Name)?.Id ?? Guid.Empty;
        }
    }

    /// <summary>
    /// Drops the offsets of deleted topics. Those without a topic id are dropped only if the response needs the id.
    /// </summary>
    private static List<OffsetFetchResponse.OffsetFetchResponseTopics> DropStaleTopics(
        MetadataImage image, List<OffsetFetchResponse.OffsetFetchResponseTopics> topics, bool byId) =>
    [
        .. topics.Where(topic => !IsStaleTopic(image, topic, byId))
            .GroupBy(topic => topic.Name)
            .Select(entries => new OffsetFetchResponse.OffsetFetchResponseTopics
            {
                Name = entries.Key,
                TopicId = image.FindTopic(entries.Key)?.Id ?? Guid.Empty,
                Partitions = [.. entries.SelectMany(topic => topic.Partitions)],
            })
    ];

    private static bool IsStaleTopic(
        MetadataImage image, OffsetFetchResponse.OffsetFetchResponseTopics topic, bool byId)
    {
        if (image.FindTopic(topic.Name) is not { } current)
        {
            return byId || topic.TopicId != Guid.Empty;
        }

        return topic.TopicId != Guid.Empty && topic.TopicId != current.Id;
    }

    private static OffsetFetchResponse.OffsetFetchResponseGroup CreateGroupError(
        OffsetFetchRequest.OffsetFetchRequestGroup group, ErrorCode error) =>
        new() { GroupId = group.GroupId, ErrorCode = error };

    private static OffsetFetchResponse.OffsetFetchResponseTopics CreateTopicError(
        string name, Guid topicId, List<int> partitions, ErrorCode error) => new()
        {
            Name = name,
            TopicId = topicId,
            Partitions = partitions.ConvertAll(partition => new OffsetFetchResponse.OffsetFetchResponsePartitions
            {
                PartitionIndex = partition,
                CommittedOffset = NoOffset,
                Metadata = "",
                ErrorCode = error,
            }),
        };
}
