using System.Collections.Immutable;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Metadata.Controller;

/// <summary>
/// Creates topics. Validates names, counts, assignments and settings as Kafka does, then assigns ids, leaders and
/// epochs.
/// </summary>
/// <remarks>
/// Pure: reads the image, writes nothing. If one topic of a request is refused, the others are still created.
/// </remarks>
public static class CreateTopicsDecision
{
    public static Decision Decide(MetadataImage image, CreateTopicsRequest request, ControllerContext context)
    {
        var records = new List<IMessage>();
        var response = new CreateTopicsResponse();
        var repeated = request.Topics.GroupBy(topic => topic.Name)
            .Where(group => group.Count() > 1)
            .Select(group => group.Key)
            .ToHashSet();
        // Lazy: only names with a dot or an underscore can collide, and scanning all names is expensive in a large
        // cluster.
        var collisionKeys =
            new Lazy<ILookup<string, string>>(() => image.TopicsByName.Keys.ToLookup(TopicNames.CollisionKey));
        var created = new Dictionary<string, string>();
        var partitions = 0;
        foreach (var topic in request.Topics.DistinctBy(topic => topic.Name))
        {
            var destination = request.ValidateOnly ? [] : records;
            var result = repeated.Contains(topic.Name)
                ? CreateRejection(topic.Name, ErrorCode.InvalidRequest, "Duplicate topic name.")
                : CreateTopic(image, topic, context, collisionKeys, created, partitions, destination);
            partitions += Math.Max(0, result.NumPartitions);
            response.Topics.Add(result);
        }

        return new Decision(records, response);
    }

    private static CreateTopicsResponse.CreatableTopicResult CreateTopic(
        MetadataImage image,
        CreateTopicsRequest.CreatableTopic topic,
        ControllerContext context,
        Lazy<ILookup<string, string>> existingByCollisionKey,
        Dictionary<string, string> createdByCollisionKey,
        int partitionsBefore,
        List<IMessage> records)
    {
        if (!TopicNames.TryValidate(topic.Name, out var nameError))
        {
            return CreateRejection(topic.Name, ErrorCode.InvalidTopicException, nameError);
        }

        // Some file systems ignore the case.
        if (topic.Name.Equals(TopicNames.ClusterMetadata, StringComparison.OrdinalIgnoreCase))
        {
            return CreateRejection(
                topic.Name, ErrorCode.InvalidTopicException, $"'{topic.Name}' is the name of the metadata log.");
        }

        if (image.FindTopic(topic.Name) is not null)
        {
            return CreateRejection(topic.Name, ErrorCode.TopicAlreadyExists, $"Topic '{topic.Name}' already exists.");
        }

        var key = TopicNames.CollisionKey(topic.Name);
        var collidingNames = key.Contains('_') ? existingByCollisionKey.Value[key] : [];
        if ((collidingNames.FirstOrDefault() ?? createdByCollisionKey.GetValueOrDefault(key)) is { } other)
        {
            return CreateRejection(topic.Name, ErrorCode.InvalidTopicException,
                $"The name '{topic.Name}' collides with the topic {other}: metrics do not tell '.' from '_'. Choose another name.");
        }

        if ((CheckConfigs(topic, context) ?? ScheduleTopics.CheckNew(image, topic, context.ServiceTopics))
            is { } configError)
        {
            return CreateRejection(topic.Name, ErrorCode.InvalidConfig, configError);
        }

        var configs = KeyIndexFeature.AddDefaults(topic.Configs).ToDictionary(
            config => config.Name, config => SettingTable.Topic.Find(config.Name)!.ToStored(config.Value!));
        var defaultFactor = ChooseDefaultReplicationFactor(image, topic, configs, context);
        var (error, message) = AssignReplicas(
            image, topic, defaultFactor, context, partitionsBefore, out var assignment);
        if (error != ErrorCode.None)
        {
            return CreateRejection(topic.Name, error, message);
        }

        var id = context.NewId();
        createdByCollisionKey[key] = topic.Name;
        records.Add(new TopicRecord { Name = topic.Name, TopicId = id });
        records.AddRange(HistorySettings.CreateRecords(topic.Name, id, configs));
        if (NeedsDefaultTarget(topic, configs, context))
        {
            records.Add(TargetReplicationFactor.CreateRecord(topic.Name, context.DefaultReplicationFactor));
        }

        var leaderEpoch = DeletedTopicEpochs.FindNext(image, topic.Name);
        foreach (var (index, replicas) in assignment.Index())
        {
            var partition = PartitionAssignment.NewPartition(image, id, index, replicas);
            partition.LeaderEpoch = leaderEpoch;
            records.Add(partition);
        }

        return new CreateTopicsResponse.CreatableTopicResult
        {
            Name = topic.Name,
            TopicId = id,
            ErrorMessage = null,
            NumPartitions = assignment.Length,
            ReplicationFactor = (short)assignment[0].Length,
        };
    }

    /// <summary>Whether nothing says how many replicas the topic should have.</summary>
    private static bool NeedsDefaultTarget(
        CreateTopicsRequest.CreatableTopic topic, Dictionary<string, string> configs, ControllerContext context) =>
        topic is { ReplicationFactor: -1, Assignments.Count: 0 }
        && !context.HasChosenReplicationFactor
        && !configs.ContainsKey(TopicSettingRules.TargetReplicationFactor)
        && TargetReplicationFactor.Of(topic.Name, configs, context) == TargetReplicationFactor.None;

    /// <summary>The replicas that the topic starts with if the request names no number.</summary>
    private static int ChooseDefaultReplicationFactor(
        MetadataImage image,
        CreateTopicsRequest.CreatableTopic topic,
        Dictionary<string, string> configs,
        ControllerContext context)
    {
        var target = TargetReplicationFactor.Of(topic.Name, configs, context);
        if (target != TargetReplicationFactor.None)
        {
            return TargetReplicationFactor.LimitToBrokers(image, target);
        }

        return context.HasChosenReplicationFactor
            ? context.DefaultReplicationFactor
            : TargetReplicationFactor.LimitToBrokers(image, context.DefaultReplicationFactor);
    }

    private static string? CheckConfigs(CreateTopicsRequest.CreatableTopic topic, ControllerContext context)
    {
        foreach (var config in topic.Configs)
        {
            if (TopicSettingRules.Check(config.Name, config.Value) is { } problem)
            {
                return problem;
            }
        }

        if (topic.Configs.GroupBy(config => config.Name).FirstOrDefault(group => group.Count() > 1) is { } repeated)
        {
            return $"Duplicate config key: {repeated.Key}";
        }

        var configs = topic.Configs.ToDictionary(config => config.Name, config => config.Value!);
        var none = ImmutableDictionary<string, string>.Empty;
        return TopicSettingRules.CheckTogether(configs) ?? TopicSettingRules.CheckTier(none, configs, context.Settings);
    }

    private static (ErrorCode Error, string Message) AssignReplicas(
        MetadataImage image,
        CreateTopicsRequest.CreatableTopic topic,
        int defaultFactor,
        ControllerContext context,
        int partitionsBefore,
        out ImmutableArray<ImmutableArray<int>> assignment)
    {
        assignment = [];
        // In the request, -1 means that the replication factor or the number of partitions is not specified.
        if (topic.Assignments.Count > 0)
        {
            if (topic.ReplicationFactor != -1)
            {
                return (ErrorCode.InvalidRequest,
                    $"The assignment decides the replication factor. Give -1 in place of {topic.ReplicationFactor}.");
            }

            if (topic.NumPartitions != -1)
            {
                return (ErrorCode.InvalidRequest,
                    $"The assignment decides the number of partitions. Give -1 in place of {topic.NumPartitions}.");
            }

            if (PartitionAssignment.CheckCount(topic.Assignments.Count, partitionsBefore) is { } tooManyAssigned)
            {
                return (ErrorCode.PolicyViolation, tooManyAssigned);
            }

            return PartitionAssignment.TakeManual(image, topic.Assignments, out assignment);
        }

        if (topic.ReplicationFactor is < -1 or 0)
        {
            return (ErrorCode.InvalidReplicationFactor,
                $"{topic.ReplicationFactor} is no replication factor. Give 1 or more, or -1 for the brokers' default.");
        }

        if (topic.NumPartitions is < -1 or 0)
        {
            return (ErrorCode.InvalidPartitions,
                $"{topic.NumPartitions} is no number of partitions. Give 1 or more, or -1 for the brokers' default.");
        }

        var partitions = topic.NumPartitions == -1 ? context.DefaultPartitions : topic.NumPartitions;
        var replicationFactor = topic.ReplicationFactor == -1 ? defaultFactor : topic.ReplicationFactor;
        if (PartitionAssignment.CheckCount(partitions, partitionsBefore) is { } tooMany)
        {
            return (ErrorCode.PolicyViolation, tooMany);
        }

        return PartitionAssignment.PlaceNew(image, partitions, replicationFactor, context, out assignment);
    }

    private static CreateTopicsResponse.CreatableTopicResult CreateRejection(
        string name, ErrorCode error, string message) =>
        new() { Name = name, ErrorCode = error, ErrorMessage = ErrorText.Clip(message) };
}

/// <summary>
/// Deletes topics by name or id. Brokers delete the replicas' files when they see the committed record.
/// </summary>
public static class DeleteTopicsDecision
{
    /// <param name="request">The request in version 6 format: one entry per topic, with a name or an id.</param>
    public static Decision Decide(MetadataImage image, DeleteTopicsRequest request)
    {
        var records = new List<IMessage>();
        var response = new DeleteTopicsResponse();
        var removed = new HashSet<Guid>();
        foreach (var entriesForTopic in request.Topics.GroupBy(wanted => (wanted.Name, wanted.TopicId)))
        {
            var requested = entriesForTopic.First();
            if (entriesForTopic.Count() > 1)
            {
                response.Responses.Add(new()
                {
                    Name = requested.Name,
                    TopicId = requested.TopicId,
                    ErrorCode = ErrorCode.InvalidRequest,
                    ErrorMessage = "Duplicate topic."
                });
                continue;
            }

            var topic = requested.Name is not null
                ? image.FindTopic(requested.Name)
                : image.FindTopic(requested.TopicId);
            if (topic is null)
            {
                response.Responses.Add(Unknown(requested));
                continue;
            }

            if (topic.Name == TopicNames.ClusterMetadata)
            {
                response.Responses.Add(new()
                {
                    Name = topic.Name,
                    TopicId = topic.Id,
                    ErrorCode = ErrorCode.InvalidTopicException,
                    ErrorMessage = "This topic shares its folder with the metadata log, which would be deleted too.",
                });
                continue;
            }

            if (removed.Add(topic.Id))
            {
                records.Add(new RemoveTopicRecord { TopicId = topic.Id });
            }

            response.Responses.Add(new() { Name = topic.Name, TopicId = topic.Id });
        }

        records.AddRange(DeletedTopicEpochs.Remember(image, removed.Select(id => image.FindTopic(id)!)));
        return new Decision([.. records, .. MirrorDecisions.ForgetDeletedTopics(image, removed)], response);
    }

    /// <summary>The response for a topic that does not exist.</summary>
    public static DeleteTopicsResponse.DeletableTopicResult Unknown(DeleteTopicsRequest.DeleteTopicState wanted)
    {
        if (wanted.Name is not null)
        {
            return new()
            {
                Name = wanted.Name,
                ErrorCode = ErrorCode.UnknownTopicOrPartition,
                ErrorMessage = "No topic has this name."
            };
        }

        return new()
        {
            Name = null,
            TopicId = wanted.TopicId,
            ErrorCode = ErrorCode.UnknownTopicId,
            ErrorMessage = "No topic has this id."
        };
    }
}

/// <summary>Adds partitions to topics. The number of partitions can never decrease.</summary>
public static class CreatePartitionsDecision
{
    /// <param name="isOfMirror">True if the request comes from a mirror whose source topic has more partitions.</param>
    public static Decision Decide(
        MetadataImage image, CreatePartitionsRequest request, ControllerContext context, bool isOfMirror = false)
    {
        var response = new CreatePartitionsResponse();
        var repeated = request.Topics.GroupBy(topic => topic.Name)
            .Where(group => group.Count() > 1)
            .Select(group => group.Key)
            .ToHashSet();
        var added = new List<IMessage>();
        foreach (var topic in request.Topics.DistinctBy(topic => topic.Name))
        {
            var (error, message) = repeated.Contains(topic.Name)
                ? (ErrorCode.InvalidRequest, "Duplicate topic name.")
                : AddPartitions(image, topic, context, isOfMirror, added);
            response.Results.Add(new()
            {
                Name = topic.Name,
                ErrorCode = error,
                ErrorMessage = error == ErrorCode.None ? null : ErrorText.Clip(message)
            });
        }

        return new Decision(request.ValidateOnly ? [] : added, response);
    }

    private static (ErrorCode Error, string Message) AddPartitions(
        MetadataImage image, CreatePartitionsRequest.CreatePartitionsTopic request, ControllerContext context,
        bool isOfMirror, List<IMessage> records)
    {
        if (image.FindTopic(request.Name) is not { } topic)
        {
            return (ErrorCode.UnknownTopicOrPartition, $"The topic '{request.Name}' does not exist.");
        }

        if (!isOfMirror && image.Mirrors.Find(topic.Id) is { State: not Wire.MirrorState.Switched } mirrored)
        {
            return (ErrorCode.PolicyViolation,
                $"The topic belongs to the mirror '{mirrored.Mirror}', and has the partitions of its source.");
        }

        if (TopicNames.IsInternal(request.Name))
        {
            return (ErrorCode.InvalidTopicException,
                $"The number of partitions of {request.Name} cannot change: groups, transactional ids and share partitions are found by it.");
        }

        if (KeyIndexRules.IsOn(image.ConfigOf(ConfigResource.Topic(request.Name))))
        {
            return (ErrorCode.PolicyViolation,
                $"{request.Name} has a key index, so its number of partitions cannot change: keys would move.");
        }

        if (ScheduleTopics.IsScheduleTopic(image, request.Name))
        {
            return (ErrorCode.PolicyViolation,
                $"The number of partitions of the schedule topic {request.Name} cannot change: a cancel would miss its schedule.");
        }

        var current = topic.Partitions.Length;
        if (request.Count == current)
        {
            return (ErrorCode.InvalidPartitions, $"Topic already has {current} partition(s).");
        }

        if (request.Count < current)
        {
            return (ErrorCode.InvalidPartitions,
                $"{request.Name} has {current} partition(s), and cannot shrink to {request.Count}. Ask for more, or create a new topic.");
        }

        var additional = request.Count - current;
        if (PartitionAssignment.CheckCount(additional, records.Count) is { } tooMany)
        {
            return (ErrorCode.PolicyViolation, tooMany);
        }

        var replicationFactor = Reassignment.GetTarget(topic.Partitions[0]).Length;
        ImmutableArray<ImmutableArray<int>> assignment;
        ErrorCode error;
        string message;
        if (request.Assignments is { } manual)
        {
            if (manual.Count != additional)
            {
                return (ErrorCode.InvalidReplicaAssignment,
                    $"The request adds {additional} partition(s) and assigns brokers to {manual.Count}. Give one assignment for each new partition.");
            }

            (error, message) = PartitionAssignment.TakeManual(
                image, [.. manual.Select(partition => partition.BrokerIds)],
                replicationFactor, out assignment);
        }
        else
        {
            if (TargetReplicationFactor.Of(image, topic.Name, context) >= replicationFactor)
            {
                // The new partitions get the other replicas when the brokers are back.
                replicationFactor = TargetReplicationFactor.LimitToBrokers(image, replicationFactor);
            }

            (error, message) = PartitionAssignment.PlaceNew(
                image, additional, replicationFactor, context, out assignment);
        }

        if (error == ErrorCode.None)
        {
            foreach (var (index, replicas) in assignment.Index())
            {
                var partition = PartitionAssignment.NewPartition(image, topic.Id, current + index, replicas);
                partition.LeaderEpoch = Math.Max(
                    MirrorIdentities.FirstLeaderEpoch(image, topic), DeletedTopicEpochs.FindNext(image, topic.Name));
                records.Add(partition);
            }
        }

        return (error, message);
    }
}
