using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;

namespace Milena.Broker.Handlers;

/// <summary>Reports the brokers and the partition leaders. Creates the named topics if that is allowed.</summary>
public sealed class MetadataHandler(BrokerContext broker, TopicAutoCreation autoCreation) : ApiHandler<MetadataRequest>(
    ApiKey.Metadata, new(0, 13),
    [
        new(Operation.Describe, ResourceType.Topic),
        new(Operation.Create, ResourceType.Cluster),
        new(Operation.Create, ResourceType.Topic),
        new(Operation.Describe, ResourceType.Cluster),
    ])
{
    /// <summary>Versions 10 and 11 carry topic ids, but a request by id is only understood from 12 on.</summary>
    private const short TopicIdVersion = 12;
    private const short AutoCreationFlagVersion = 4;
    private const short FirstOperationsVersion = 8;
    private const short LastClusterOperationsVersion = 10;

    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, MetadataRequest request)
    {
        if (context.ApiVersion < TopicIdVersion && request.Topics?.Exists(IsRequestedById) == true)
        {
            return new MetadataResponse
            {
                Topics = request.Topics.ConvertAll(topic => new MetadataResponse.MetadataResponseTopic
                {
                    Name = topic.Name ?? "",
                    TopicId = topic.TopicId,
                    ErrorCode = ErrorCode.InvalidRequest
                }),
            };
        }

        // In version 0, an empty list requests all topics. In later versions, null requests all and empty requests
        // none.
        var isLegacyWildcard = context.ApiVersion == 0 && request.Topics is [];
        var wantsAll = request.Topics is null || isLegacyWildcard;
        var creationErrors = wantsAll ? NoErrors : await CreateMissingTopicsAsync(context, request);
        var outages = request.Topics is { Count: > 0 } ? broker.Replicas.LeaderOutages : [];
        foreach (var outage in outages)
        {
            await WaitForFailoverAsync(outage, request.Topics!);
        }

        var image = broker.Image;
        var response = new MetadataResponse
        {
            ClusterId = broker.ClusterId,
            ControllerId = image.Brokers.Values.FirstOrDefault(registration => !registration.Fenced)?.Id ?? -1,
        };
        // Keep listing a leader that has just failed, even if it is fenced. If one response both replaces a leader and
        // omits its broker, librdkafka 2.16 forgets the new leader for up to a second.
        var listedBrokers = image.Brokers.Values.Where(
            registration => !registration.Fenced || outages.Any(outage => outage.Leader == registration.Id));
        foreach (var registration in listedBrokers)
        {
            if (registration.EndPoint(context.Connection.ListenerName) is { } endPoint)
            {
                response.Brokers.Add(new()
                {
                    NodeId = registration.Id,
                    Host = endPoint.Host,
                    Port = endPoint.Port,
                    Rack = registration.Rack,
                });
            }
        }

        var describer = new TopicDescriber(image, context.Connection.ListenerName);
        if (wantsAll)
        {
            var visibleTopics = image.TopicsByName.Values
                .Where(topic => context.WouldAllow(Operation.Describe, Resource.Topic(topic.Name)));
            response.Topics.AddRange(visibleTopics.Select(topic => describer.Describe(topic, context.ApiVersion)));
        }
        else
        {
            response.Topics.AddRange(
                request.Topics!.Select(
                    topic => DescribeRequestedTopic(describer, image, topic, creationErrors, context)));
        }

        AddAuthorizedOperations(context, request, response);
        if (request.IncludeKeyPartitioning)
        {
            AddKeyPartitioning(image, response);
        }

        return response;
    }

    private static void AddKeyPartitioning(MetadataImage image, MetadataResponse response)
    {
        foreach (var topic in response.Topics.Where(topic => topic.ErrorCode == ErrorCode.None))
        {
            var settings = image.ConfigOf(ConfigResource.Topic(topic.Name!));
            topic.KeyPartitioning = (sbyte)KeyPartitioner.FindRequired(settings);
        }
    }

    private static bool IsRequestedById(MetadataRequest.MetadataRequestTopic topic) =>
        topic.TopicId != Guid.Empty || topic.Name is null;

    /// <summary>
    /// Briefly delays the response while a broker that has just failed still leads a requested topic.
    /// </summary>
    /// <remarks>
    /// A client refreshes its metadata as soon as it loses its connection to a leader. If the response still names that
    /// leader, librdkafka waits for up to a second before it tries again.
    /// </remarks>
    private async Task WaitForFailoverAsync(LeaderOutage outage, List<MetadataRequest.MetadataRequestTopic> topics)
    {
        var change = broker.Metadata.NextChange();
        while (outage.IsOngoing
            && topics.Exists(topic => IsLeaderOfAnyPartition(outage.Leader, FindRequestedTopic(broker.Image, topic))))
        {
            await outage.WaitAsync(change);
            change = broker.Metadata.NextChange();
        }
    }

    private static bool IsLeaderOfAnyPartition(int brokerId, TopicImage? topic) =>
        topic?.Partitions.Any(partition => partition.Leader == brokerId) == true;

    private static TopicImage? FindRequestedTopic(
        MetadataImage image, MetadataRequest.MetadataRequestTopic requested) =>
        requested.TopicId != Guid.Empty ? image.FindTopic(requested.TopicId) : image.FindTopic(requested.Name ?? "");

    private static void AddAuthorizedOperations(
        RequestContext context, MetadataRequest request, MetadataResponse response)
    {
        if (request.IncludeClusterAuthorizedOperations
            && context.ApiVersion is >= FirstOperationsVersion and <= LastClusterOperationsVersion)
        {
            response.ClusterAuthorizedOperations = context.OperationsOnCluster();
        }

        if (!request.IncludeTopicAuthorizedOperations)
        {
            return;
        }

        foreach (var topic in response.Topics.Where(topic => topic.ErrorCode == ErrorCode.None))
        {
            topic.TopicAuthorizedOperations = context.AuthorizedOperations(Resource.Topic(topic.Name!));
        }
    }

    private static readonly IReadOnlyDictionary<string, ErrorCode> NoErrors = new Dictionary<string, ErrorCode>();

    private async ValueTask<IReadOnlyDictionary<string, ErrorCode>> CreateMissingTopicsAsync(
        RequestContext context, MetadataRequest request)
    {
        var hasClientOptedOut = context.ApiVersion >= AutoCreationFlagVersion && !request.AllowAutoTopicCreation;
        if (hasClientOptedOut || !autoCreation.Enabled)
        {
            return NoErrors;
        }

        var image = broker.Image;
        var missing = request.Topics!
            .Where(
                topic => topic.TopicId == Guid.Empty && topic.Name is not null && image.FindTopic(topic.Name) is null)
            .Select(topic => topic.Name!)
            .Where(name => context.WouldAllow(Operation.Describe, Resource.Topic(name)))
            .ToList();
        if (missing.Count == 0)
        {
            return NoErrors;
        }

        var rejected = context.TakeRejected(missing, Operation.Create, Resource.Topic, elsewhere: Resource.Cluster);
        var created = missing.Count == 0 ? NoErrors : await autoCreation.CreateAsync(missing);
        if (rejected.Count == 0)
        {
            return created;
        }

        var denials = rejected.Distinct().Select(name => KeyValuePair.Create(name, ErrorCode.TopicAuthorizationFailed));
        return created.Concat(denials).ToDictionary();
    }

    private static MetadataResponse.MetadataResponseTopic DescribeRequestedTopic(
        TopicDescriber describer,
        MetadataImage image,
        MetadataRequest.MetadataRequestTopic requested,
        IReadOnlyDictionary<string, ErrorCode> creationErrors,
        RequestContext context)
    {
        var version = context.ApiVersion;
        var byId = requested.TopicId != Guid.Empty;
        var topic = FindRequestedTopic(image, requested);
        var isNameKnown = topic is not null || !byId;
        if (isNameKnown && !context.Allows(Operation.Describe, Resource.Topic(topic?.Name ?? requested.Name ?? "")))
        {
            // Return only what the client sent: it must not learn whether the topic exists, or its name.
            return new()
            {
                ErrorCode = ErrorCode.TopicAuthorizationFailed,
                Name = byId ? null : requested.Name,
                TopicId = requested.TopicId,
            };
        }

        if (topic is not null)
        {
            return describer.Describe(topic, version);
        }

        if (byId)
        {
            return new()
            {
                ErrorCode = ErrorCode.UnknownTopicId,
                Name = version >= TopicIdVersion ? null : "",
                TopicId = requested.TopicId,
            };
        }

        var name = requested.Name ?? "";
        var error = TopicNames.IsValid(name) ? creationErrors.GetValueOrDefault(name) : ErrorCode.InvalidTopicException;
        if (error == ErrorCode.None)
        {
            error = ErrorCode.UnknownTopicOrPartition;
        }

        return new() { ErrorCode = error, Name = name, IsInternal = TopicNames.IsInternal(name) };
    }
}
