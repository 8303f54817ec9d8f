using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>Creates, lists, describes and deletes topics.</summary>
public static class TopicAdministration
{
    private const int PartitionsPerResponse = 2000;

    /// <summary>
    /// From this version on, DeleteTopics requests have another layout, and may identify topics by id.
    /// </summary>
    private const short FirstDeleteVersionWithTopicIds = 6;

    extension(AdminClient admin)
    {
        /// <summary>Creates a topic.</summary>
        /// <param name="partitions">
        /// Null for the brokers' default. The same holds for <paramref name="replicationFactor"/>.
        /// </param>
        /// <exception cref="ClientException">The topic exists already, or cannot be created.</exception>
        public async Task<CreatedTopic> CreateTopicAsync(
            string name,
            int? partitions = null,
            int? replicationFactor = null,
            IReadOnlyDictionary<string, string>? configs = null,
            CancellationToken cancellation = default)
        {
            var topic = new NewTopic(name, partitions, replicationFactor) { Configs = configs };
            var results = await admin.CreateTopicsAsync([topic], cancellation: cancellation).ConfigureAwait(false);
            return results[name];
        }

        /// <summary>
        /// Creates the topics that do not exist. Existing topics are left unchanged and require no Create permission.
        /// </summary>
        /// <exception cref="ClientException">
        /// A missing topic cannot be created, or the cluster does not respond.
        /// </exception>
        public async Task EnsureTopicsAsync(IEnumerable<NewTopic> topics, CancellationToken cancellation = default)
        {
            var existing = await admin.ListTopicsAsync(includeInternal: true, cancellation).ConfigureAwait(false);
            var missing = topics.ExceptBy(existing.Select(topic => topic.Name), topic => topic.Name).ToList();
            var created = await admin.CreateTopicsAsync(missing, cancellation: cancellation).ConfigureAwait(false);

            // Another client may have created a topic meanwhile.
            if (created.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.TopicAlreadyExists)
                is { } rejection)
            {
                throw new ClientException(rejection.Code, rejection.Message, rejection);
            }
        }

        /// <summary>Creates topics. The result has an error for each that exists already, or is refused.</summary>
        /// <param name="validateOnly">Checks everything and creates nothing.</param>
        public async Task<Results<string, CreatedTopic>> CreateTopicsAsync(
            IEnumerable<NewTopic> topics, bool validateOnly = false, CancellationToken cancellation = default)
        {
            var topicsByName = IndexByTopicName(topics, topic => topic.Name);
            var results = await admin.Calls.ForEachAsync<string, CreatedTopic>(
                "create the topic",
                topicsByName.Keys,
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new CreateTopicsRequest
                    {
                        TimeoutMs = request.TimeoutMs,
                        ValidateOnly = validateOnly,
                        Topics = [.. request.Keys.Select(name => ToCreatableTopic(topicsByName[name]))],
                    }).ConfigureAwait(false);
                    foreach (var topic in response.Topics)
                    {
                        var configs = topic.Configs?.ToDictionary(config => config.Name, config => config.Value);
                        request.SetResult(topic.Name, topic.ErrorCode, topic.ErrorMessage,
                            new CreatedTopic(
                                topic.Name, topic.TopicId, topic.NumPartitions, topic.ReplicationFactor, configs));
                    }
                },
                cancellation,
                changes: !validateOnly).ConfigureAwait(false);
            if (!validateOnly)
            {
                NotifyTopicsChanged(admin, results.Succeeded);
            }

            return results;
        }

        /// <summary>Deletes a topic with all its records.</summary>
        /// <exception cref="ClientException">There is no such topic, or it cannot be deleted.</exception>
        public async Task DeleteTopicAsync(string name, CancellationToken cancellation = default) =>
            (await admin.DeleteTopicsAsync([name], cancellation).ConfigureAwait(false)).ThrowIfFailed();

        /// <summary>Deletes a topic by its id, so that a recreated topic with the same name is not affected.</summary>
        /// <exception cref="ClientException">
        /// There is no such topic, or it cannot be deleted. <see cref="ErrorCode.UnsupportedVersion"/>: the cluster is
        /// older than Kafka 2.8, which introduced topic ids.
        /// </exception>
        public async Task DeleteTopicAsync(Guid id, CancellationToken cancellation = default)
        {
            var results = await admin.Calls.ForEachAsync<Guid, bool>(
                "delete the topic",
                [id],
                admin.Calls.Routes.Controller,
                async request =>
                {
                    if (request.VersionOf(ApiKey.DeleteTopics) < FirstDeleteVersionWithTopicIds)
                    {
                        request.SetResult(
                            id,
                            ErrorCode.UnsupportedVersion,
                            "the cluster deletes topics by their names alone.",
                            false);
                        return;
                    }

                    var response = await request.RequestAsync(new DeleteTopicsRequest
                    {
                        TimeoutMs = request.TimeoutMs,
                        Topics =
                        [
                            .. request.Keys.Select(
                                topic => new DeleteTopicsRequest.DeleteTopicState { TopicId = topic }),
                        ],
                    }).ConfigureAwait(false);
                    foreach (var topic in response.Responses)
                    {
                        if (topic is { ErrorCode: ErrorCode.None, Name: { } name })
                        {
                            admin.Calls.OnTopicDeleting(name);
                        }

                        request.SetResult(topic.TopicId, topic.ErrorCode, topic.ErrorMessage, value: true);
                    }
                },
                cancellation,
                changes: true).ConfigureAwait(false);
            results.ThrowIfFailed();
        }

        /// <summary>
        /// Deletes topics with all their records. The result has an error for each that is unknown or refused.
        /// </summary>
        public async Task<Results<string>> DeleteTopicsAsync(
            IEnumerable<string> names, CancellationToken cancellation = default)
        {
            string[] topicNames = [.. names];
            Array.ForEach(topicNames, admin.Calls.OnTopicDeleting);
            return await admin.Calls.ForEachAsync<string, bool>(
                "delete the topic",
                topicNames,
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var deletion = new DeleteTopicsRequest
                    {
                        TimeoutMs = request.TimeoutMs,
                        Topics = [],
                        TopicNames = [],
                    };
                    if (request.VersionOf(ApiKey.DeleteTopics) >= FirstDeleteVersionWithTopicIds)
                    {
                        deletion.Topics.AddRange(
                            request.Keys.Select(name => new DeleteTopicsRequest.DeleteTopicState { Name = name }));
                    }
                    else
                    {
                        deletion.TopicNames.AddRange(request.Keys);
                    }

                    var response = await request.RequestAsync(deletion).ConfigureAwait(false);
                    foreach (var topic in response.Responses)
                    {
                        request.SetResult(topic.Name!, topic.ErrorCode, topic.ErrorMessage, value: true);
                    }
                },
                cancellation,
                changes: true).ConfigureAwait(false);
        }

        /// <summary>All topics that this client may see, in the order of their names.</summary>
        /// <param name="includeInternal">Whether to include internal topics, which only the brokers write to.</param>
        public Task<IReadOnlyList<TopicListing>> ListTopicsAsync(
            bool includeInternal = false, CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<IReadOnlyList<TopicListing>>(
                "list the topics",
                admin.Calls.Routes.Any,
                async request =>
                {
                    var response = await request.RequestAsync(
                        new MetadataRequest { Topics = null, AllowAutoTopicCreation = false }).ConfigureAwait(false);
                    var listings = response.Topics
                        .Where(topic => topic.Name is not null)
                        .Where(topic => includeInternal || !topic.IsInternal)
                        .OrderBy(topic => topic.Name, StringComparer.Ordinal)
                        .Select(topic => new TopicListing(topic.Name!, topic.TopicId, topic.IsInternal));
                    request.SetResult(key: "", response.ErrorCode, message: null, [.. listings]);
                },
                cancellation);

        /// <summary>A topic's partitions, with their leaders and replicas.</summary>
        /// <param name="includeAuthorizedOperations">Whether to ask what this client may do with it.</param>
        /// <exception cref="ClientException">There is no such topic, or this client may not see it.</exception>
        public async Task<TopicDescription> DescribeTopicAsync(
            string name, bool includeAuthorizedOperations = false, CancellationToken cancellation = default) =>
            (await admin.DescribeTopicsAsync([name], includeAuthorizedOperations, cancellation)
                .ConfigureAwait(false))[name];

        /// <summary>
        /// Describes topics with their partitions. The result has an error for each that is unknown or refused.
        /// </summary>
        public Task<Results<string, TopicDescription>> DescribeTopicsAsync(
            IEnumerable<string> names,
            bool includeAuthorizedOperations = false,
            CancellationToken cancellation = default) =>
            admin.Calls.ForEachAsync<string, TopicDescription>(
                "describe the topic",
                names,
                admin.Calls.Routes.Any,
                request =>
                {
                    if (request.VersionOf(ApiKey.DescribeTopicPartitions) < 0)
                    {
                        return DescribeByMetadataAsync(request, includeAuthorizedOperations);
                    }

                    return DescribeByPagesAsync(request, includeAuthorizedOperations);
                },
                cancellation);

        /// <summary>Gives a topic more partitions. Keys may then belong to other partitions than before.</summary>
        /// <param name="total">The total number of partitions afterwards.</param>
        /// <exception cref="ClientException">There is no such topic, or it has as many already.</exception>
        public async Task CreatePartitionsAsync(string topic, int total, CancellationToken cancellation = default) =>
            (await admin.CreatePartitionsAsync([new NewPartitions(topic, total)], cancellation: cancellation)
                .ConfigureAwait(false)).ThrowIfFailed();

        /// <summary>Adds partitions to topics. The result has an error for each topic that is refused.</summary>
        /// <param name="validateOnly">Checks everything and creates nothing.</param>
        public async Task<Results<string>> CreatePartitionsAsync(
            IEnumerable<NewPartitions> partitions, bool validateOnly = false, CancellationToken cancellation = default)
        {
            var requestsByTopic = IndexByTopicName(partitions, topic => topic.Topic);
            var results = await admin.Calls.ForEachAsync<string, bool>(
                "add partitions to the topic",
                requestsByTopic.Keys,
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new CreatePartitionsRequest
                    {
                        TimeoutMs = request.TimeoutMs,
                        ValidateOnly = validateOnly,
                        Topics =
                        [
                            .. request.Keys.Select(name => new CreatePartitionsRequest.CreatePartitionsTopic
                            {
                                Name = name,
                                Count = requestsByTopic[name].Total,
                                Assignments = requestsByTopic[name].Replicas?.Select(
                                    brokers => new CreatePartitionsRequest.CreatePartitionsAssignment
                                    {
                                        BrokerIds = [.. brokers],
                                    }).ToList(),
                            }),
                        ],
                    }).ConfigureAwait(false);
                    foreach (var topic in response.Results)
                    {
                        request.SetResult(topic.Name, topic.ErrorCode, topic.ErrorMessage, value: true);
                    }
                },
                cancellation,
                changes: !validateOnly).ConfigureAwait(false);
            if (!validateOnly)
            {
                NotifyTopicsChanged(admin, results.Succeeded);
            }

            return results;
        }
    }

    private static void NotifyTopicsChanged(AdminClient admin, IEnumerable<string> topics)
    {
        foreach (var topic in topics)
        {
            admin.Calls.OnTopicChanged(topic);
        }
    }

    private static Dictionary<string, T> IndexByTopicName<T>(IEnumerable<T> entries, Func<T, string> nameOf)
    {
        var byName = new Dictionary<string, T>();
        foreach (var entry in entries)
        {
            if (!byName.TryAdd(nameOf(entry), entry))
            {
                throw new ArgumentException(
                    $"The topic '{nameOf(entry)}' is named twice in one call.", nameof(entries));
            }
        }

        return byName;
    }

    private static CreateTopicsRequest.CreatableTopic ToCreatableTopic(NewTopic topic)
    {
        const short unspecified = -1;
        var creatable = new CreateTopicsRequest.CreatableTopic { Name = topic.Name, Assignments = [], Configs = [] };
        if (topic.Replicas is null)
        {
            creatable.NumPartitions = topic.Partitions ?? unspecified;
            creatable.ReplicationFactor = checked((short)(topic.ReplicationFactor ?? unspecified));
        }
        else
        {
            // With a manual replica assignment, Kafka requires both numbers to be -1.
            creatable.NumPartitions = unspecified;
            creatable.ReplicationFactor = unspecified;
            foreach (var (partition, brokers) in topic.Replicas.Index())
            {
                creatable.Assignments.Add(new() { PartitionIndex = partition, BrokerIds = [.. brokers] });
            }
        }

        if (topic.Configs is not null)
        {
            foreach (var (name, value) in topic.Configs)
            {
                creatable.Configs.Add(new() { Name = name, Value = value });
            }
        }

        return creatable;
    }

    /// <summary>
    /// Uses the paginated API of Kafka 3.8 and later, which also reports the eligible leader replicas.
    /// </summary>
    private static async Task DescribeByPagesAsync(
        AdminRequest<string, TopicDescription> request, bool includeAuthorizedOperations)
    {
        var partitions = new Dictionary<string, List<PartitionDescription>>();
        DescribeTopicPartitionsRequest.CursorStruct? cursor = null;
        do
        {
            var response = await request.RequestAsync(new DescribeTopicPartitionsRequest
            {
                ResponsePartitionLimit = PartitionsPerResponse,
                Cursor = cursor,
                Topics =
                [
                    .. request.Keys.Order(StringComparer.Ordinal)
                        .Select(name => new DescribeTopicPartitionsRequest.TopicRequest { Name = name })
                ],
            }).ConfigureAwait(false);
            cursor = null;
            if (response.NextCursor is { } next)
            {
                cursor = new() { TopicName = next.TopicName, PartitionIndex = next.PartitionIndex };
            }

            foreach (var topic in response.Topics)
            {
                if (!partitions.TryGetValue(topic.Name!, out var topicPartitions))
                {
                    topicPartitions = [];
                    partitions[topic.Name!] = topicPartitions;
                }

                topicPartitions.AddRange(topic.Partitions.Select(partition => new PartitionDescription(
                    partition.PartitionIndex,
                    ToLeaderOrNull(partition.LeaderId),
                    partition.LeaderEpoch,
                    partition.ReplicaNodes,
                    partition.IsrNodes,
                    partition.OfflineReplicas,
                    partition.EligibleLeaderReplicas)));
                var continuesOnNextPage = cursor?.TopicName == topic.Name;
                if (!continuesOnNextPage)
                {
                    var operations = includeAuthorizedOperations
                        ? AuthorizedOperations.FromBitMask(topic.TopicAuthorizedOperations)
                        : null;
                    request.SetResult(
                        topic.Name!,
                        topic.ErrorCode,
                        null,
                        new TopicDescription(
                            topic.Name!, topic.TopicId, topic.IsInternal, topicPartitions, operations));
                }
            }
        }
        while (cursor is not null);
    }

    private static async Task DescribeByMetadataAsync(
        AdminRequest<string, TopicDescription> request, bool includeAuthorizedOperations)
    {
        var response = await request.RequestAsync(new MetadataRequest
        {
            AllowAutoTopicCreation = false,
            IncludeTopicAuthorizedOperations = includeAuthorizedOperations,
            Topics = [.. request.Keys.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })],
        }).ConfigureAwait(false);
        foreach (var topic in response.Topics)
        {
            var partitions = topic.Partitions
                .OrderBy(partition => partition.PartitionIndex)
                .Select(partition => new PartitionDescription(
                    partition.PartitionIndex,
                    ToLeaderOrNull(partition.LeaderId),
                    partition.LeaderEpoch,
                    partition.ReplicaNodes,
                    partition.IsrNodes,
                    partition.OfflineReplicas,
                    EligibleLeaders: null));
            var operations = AuthorizedOperations.FromBitMask(topic.TopicAuthorizedOperations);
            var description =
                new TopicDescription(topic.Name!, topic.TopicId, topic.IsInternal, [.. partitions], operations);
            request.SetResult(topic.Name!, topic.ErrorCode, message: null, description);
        }
    }

    private static int? ToLeaderOrNull(int leaderId) => leaderId < 0 ? null : leaderId;
}
