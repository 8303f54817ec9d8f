using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Settings;

namespace Milena.Broker.Handlers;

/// <summary>Creates topics through the controller.</summary>
public sealed class CreateTopicsHandler(BrokerContext broker) : ApiHandler<CreateTopicsRequest>(
    ApiKey.CreateTopics, new(2, 7),
    [
        new(Operation.Create, ResourceType.Cluster),
        new(Operation.Create, ResourceType.Topic),
        new(Operation.DescribeConfigs, ResourceType.Topic),
    ])
{
    private const short ConfigsVersion = 5;
    private const short StrictQuotaVersion = 6;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, CreateTopicsRequest request)
    {
        var rejected = context.TakeRejected(
            request.Topics, Operation.Create, topic => Resource.Topic(topic.Name), elsewhere: Resource.Cluster);
        var rejectedCopies = SignedLogAccess.TakeRejected(context, request.Topics);
        var quota = new MutationQuota(broker, context, StrictQuotaVersion);
        var overQuota = request.ValidateOnly
            ? []
            : quota.TakeExceeding(request.Topics, topic => topic.Name, CountNewPartitions);
        var response = await CreateTopicsAsync(context, request);
        response.Topics.ForEach(topic => quota.RefundIfRefused(topic.Name, topic.ErrorCode));
        response.ThrottleTimeMs = quota.GetThrottleTimeMs();
        response.Topics.AddRange(
            overQuota.Select(
                topic => CreateTopicError(topic, ErrorCode.ThrottlingQuotaExceeded, MutationQuota.ExceededMessage)));
        response.Topics.AddRange(rejectedCopies.Select(
            topic => CreateTopicError(topic, ErrorCode.ClusterAuthorizationFailed, SignedLogAccess.Error)));
        response.Topics.AddRange(rejected.Select(
            topic => CreateTopicError(
                topic,
                ErrorCode.TopicAuthorizationFailed,
                RequestAuthorization.Explain(ErrorCode.TopicAuthorizationFailed))));
        return response;
    }

    private static CreateTopicsResponse.CreatableTopicResult CreateTopicError(
        CreateTopicsRequest.CreatableTopic topic, ErrorCode error, string? message = null) =>
        new() { Name = topic.Name, ErrorCode = error, ErrorMessage = message };

    private int CountNewPartitions(CreateTopicsRequest.CreatableTopic topic)
    {
        if (broker.Image.FindTopic(topic.Name) is not null)
        {
            return 0;
        }

        if (topic.Assignments.Count > 0)
        {
            return topic.Assignments.Count;
        }

        return topic.NumPartitions > 0 ? topic.NumPartitions : broker.Settings.GetInt("num.partitions");
    }

    private async Task<CreateTopicsResponse> CreateTopicsAsync(RequestContext context, CreateTopicsRequest request)
    {
        var (response, error) = await ControllerCalls.RequestAsync(broker, request, request.TimeoutMs);
        if (response is null)
        {
            return new CreateTopicsResponse
            {
                Topics = request.Topics.ConvertAll(topic => CreateTopicError(topic, error)),
            };
        }

        if (!request.ValidateOnly)
        {
            await broker.WhenLeadingAsync(
                response.Topics.Where(topic => topic.ErrorCode == ErrorCode.None).Select(topic => topic.Name));
        }

        if (context.ApiVersion >= ConfigsVersion)
        {
            AddTopicConfigs(context, request, response);
        }

        return response;
    }

    private void AddTopicConfigs(RequestContext context, CreateTopicsRequest request, CreateTopicsResponse response)
    {
        var requestedTopics = request.Topics.ToLookup(topic => topic.Name);
        foreach (var topic in response.Topics.Where(topic => topic.ErrorCode == ErrorCode.None))
        {
            var rejection = context.Check(Operation.DescribeConfigs, Resource.Topic(topic.Name));
            if (rejection != ErrorCode.None)
            {
                topic.TopicConfigErrorCode = rejection;
                topic.NumPartitions = -1;
                topic.ReplicationFactor = -1;
                continue;
            }

            var overrides = KeyIndexFeature.AddDefaults(requestedTopics[topic.Name].First().Configs);
            topic.Configs = DescribeTopicConfigs(topic.Name, overrides);
        }
    }

    /// <summary>The settings as DescribeConfigs would report them, even if the topic was only validated.</summary>
    private List<CreateTopicsResponse.CreatableTopicConfigs> DescribeTopicConfigs(
        string topic, List<CreateTopicsRequest.CreatableTopicConfig> overrides)
    {
        var configs = new List<CreateTopicsResponse.CreatableTopicConfigs>();
        foreach (var definition in SettingTable.Topic.All.OrderBy(setting => setting.Name, StringComparer.Ordinal))
        {
            var topicOverride = overrides.Find(config => config.Name == definition.Name);
            if (definition.IsBeyondKafka && topicOverride is null)
            {
                continue;
            }

            var resolved = broker.Configs.Topic(broker.Image, topic, definition);
            var source = topicOverride is null ? resolved.Source : ConfigSource.Topic;
            configs.Add(new()
            {
                Name = definition.Name,
                Value = topicOverride?.Value ?? resolved.Value,
                ConfigSource = (sbyte)source,
                IsSensitive = definition.IsSensitive,
            });
        }

        return configs;
    }
}

/// <summary>Deletes topics through the controller.</summary>
public sealed class DeleteTopicsHandler(BrokerContext broker) : ApiHandler<DeleteTopicsRequest>(
    ApiKey.DeleteTopics,
    new(1, 6),
    [
        new(Operation.Delete, ResourceType.Cluster),
        new(Operation.Delete, ResourceType.Topic),
        new(Operation.Describe, ResourceType.Topic),
    ])
{
    private const short DeletionDisabledErrorVersion = 3;

    private const short StrictQuotaVersion = 5;

    private const short TopicIdVersion = 6;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DeleteTopicsRequest request)
    {
        var topics = request.Topics;
        if (context.ApiVersion < TopicIdVersion)
        {
            topics = [.. request.TopicNames.Select(name => new DeleteTopicsRequest.DeleteTopicState { Name = name })];
        }

        if (!broker.Settings.GetBool("delete.topic.enable"))
        {
            var knowsError = context.ApiVersion >= DeletionDisabledErrorVersion;
            var disabledError = knowsError ? ErrorCode.TopicDeletionDisabled : ErrorCode.InvalidRequest;
            return CreateErrorResponse(topics, disabledError);
        }

        if (topics.Any(topic => topic.Name is not null && topic.TopicId != Guid.Empty))
        {
            return CreateErrorResponse(topics, ErrorCode.InvalidRequest);
        }

        var rejected = TakeUnauthorizedTopics(context, topics);
        var quota = new MutationQuota(broker, context, StrictQuotaVersion);
        var overQuota = quota.TakeExceeding(topics, topic => topic.Name ?? "", CountPartitions);
        var (response, error) = await ControllerCalls.RequestAsync(
            broker, new DeleteTopicsRequest { Topics = topics }, request.TimeoutMs);
        response ??= CreateErrorResponse(topics, error);
        response.ThrottleTimeMs = quota.GetThrottleTimeMs();
        response.Responses.AddRange(rejected);
        response.Responses.AddRange(
            overQuota.Select(
                topic => CreateTopicError(topic, ErrorCode.ThrottlingQuotaExceeded, MutationQuota.ExceededMessage)));
        return response;
    }

    /// <summary>
    /// Removes the topics that the client may not delete from the list. The results reveal a topic's name and existence
    /// only if the client may describe it.
    /// </summary>
    /// <remarks>
    /// The controller checks no permissions, and may know a topic that this broker has not seen yet. Such a topic is
    /// forwarded only if the client is authorized for its name, or for the whole cluster.
    /// </remarks>
    private IEnumerable<DeleteTopicsResponse.DeletableTopicResult> TakeUnauthorizedTopics(
        RequestContext context, List<DeleteTopicsRequest.DeleteTopicState> topics)
    {
        var image = broker.Image;
        var rejected = topics.FindAll(topic => !CanDeleteTopic(context, FindTopicName(image, topic)));
        topics.RemoveAll(rejected.Contains);
        return rejected.Select(topic => CreateUnauthorizedResult(context, image, topic));
    }

    private static string? FindTopicName(MetadataImage image, DeleteTopicsRequest.DeleteTopicState topic) =>
        topic.Name ?? image.FindTopic(topic.TopicId)?.Name;

    private static bool CanDeleteTopic(RequestContext context, string? name)
    {
        // If the id is unknown here, so is the name: require the permission on the whole cluster instead.
        if (name is null)
        {
            return context.Allows(Operation.Delete, Resource.Cluster);
        }

        return context.Allows(Operation.Delete, Resource.Topic(name), elsewhere: Resource.Cluster);
    }

    private static DeleteTopicsResponse.DeletableTopicResult CreateUnauthorizedResult(
        RequestContext context, MetadataImage image, DeleteTopicsRequest.DeleteTopicState topic)
    {
        var name = FindTopicName(image, topic);
        if (name is null)
        {
            return DeleteTopicsDecision.Unknown(topic);
        }

        var canDescribe = context.WouldAllow(Operation.Describe, Resource.Topic(name));
        if (canDescribe && image.FindTopic(name) is null)
        {
            return DeleteTopicsDecision.Unknown(topic);
        }

        return new DeleteTopicsResponse.DeletableTopicResult
        {
            Name = canDescribe ? name : topic.Name,
            TopicId = topic.TopicId,
            ErrorCode = ErrorCode.TopicAuthorizationFailed,
            ErrorMessage = RequestAuthorization.Explain(ErrorCode.TopicAuthorizationFailed),
        };
    }

    private int CountPartitions(DeleteTopicsRequest.DeleteTopicState topic)
    {
        var image = broker.Image;
        var existing = topic.Name is { } name ? image.FindTopic(name) : image.FindTopic(topic.TopicId);
        return existing?.Partitions.Length ?? 0;
    }

    private static DeleteTopicsResponse CreateErrorResponse(
        List<DeleteTopicsRequest.DeleteTopicState> topics, ErrorCode error) =>
        new() { Responses = topics.ConvertAll(topic => CreateTopicError(topic, error)) };

    private static DeleteTopicsResponse.DeletableTopicResult CreateTopicError(
        DeleteTopicsRequest.DeleteTopicState topic, ErrorCode error, string? message = null) =>
        new() { Name = topic.Name, TopicId = topic.TopicId, ErrorCode = error, ErrorMessage = message };
}

/// <summary>Adds partitions to topics through the controller.</summary>
public sealed class CreatePartitionsHandler(BrokerContext broker) : ApiHandler<CreatePartitionsRequest>(
    ApiKey.CreatePartitions, new(0, 3), [new(Operation.Alter, ResourceType.Topic)])
{
    private const short StrictQuotaVersion = 3;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, CreatePartitionsRequest request)
    {
        var rejected = context.TakeRejected(request.Topics, Operation.Alter, topic => Resource.Topic(topic.Name));
        var quota = new MutationQuota(broker, context, StrictQuotaVersion);
        var overQuota = request.ValidateOnly
            ? []
            : quota.TakeExceeding(request.Topics, topic => topic.Name, CountNewPartitions);
        var (response, error) = await ControllerCalls.RequestAsync(broker, request, request.TimeoutMs);
        if (response is not null && !request.ValidateOnly)
        {
            await broker.WhenLeadingAsync(
                response.Results.Where(topic => topic.ErrorCode == ErrorCode.None).Select(topic => topic.Name));
        }

        response ??= new CreatePartitionsResponse
        {
            Results = request.Topics.ConvertAll(topic => CreateTopicError(topic, error)),
        };
        response.Results.ForEach(topic => quota.RefundIfRefused(topic.Name, topic.ErrorCode));
        response.ThrottleTimeMs = quota.GetThrottleTimeMs();
        response.Results.AddRange(
            overQuota.Select(
                topic => CreateTopicError(topic, ErrorCode.ThrottlingQuotaExceeded, MutationQuota.ExceededMessage)));
        response.Results.AddRange(rejected.Select(
            topic => CreateTopicError(
                topic,
                ErrorCode.TopicAuthorizationFailed,
                RequestAuthorization.Explain(ErrorCode.TopicAuthorizationFailed))));
        return response;
    }

    private int CountNewPartitions(CreatePartitionsRequest.CreatePartitionsTopic topic)
    {
        if (broker.Image.FindTopic(topic.Name) is not { } existing)
        {
            return 0;
        }

        return Math.Max(0, topic.Count - existing.Partitions.Length);
    }

    private static CreatePartitionsResponse.CreatePartitionsTopicResult CreateTopicError(
        CreatePartitionsRequest.CreatePartitionsTopic topic, ErrorCode error, string? message = null) =>
        new() { Name = topic.Name, ErrorCode = error, ErrorMessage = message };
}

/// <summary>
/// Forwards a client's request to the controller, and maps failures to error codes, retriable ones where a retry can
/// help.
/// </summary>
internal static class ControllerCalls
{
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(5);

    public static async Task<(TResponse? Response, ErrorCode Error)> RequestAsync<TResponse>(
        BrokerContext broker, IRequestMessage<TResponse> request, int timeoutMs)
        where TResponse : class, IResponseMessage
    {
        try
        {
            var effectiveMs = timeoutMs > 0 ? timeoutMs : broker.Settings.GetInt("request.timeout.ms");
            var timeout = TimeSpan.FromMilliseconds(effectiveMs);
            if (timeout > MaxTimeout)
            {
                timeout = MaxTimeout;
            }

            var response = await broker.Controller.RequestAsync<TResponse>(request, timeout);
            return (response, ErrorCode.None);
        }
        catch (TimeoutException)
        {
            return (null, ErrorCode.RequestTimedOut);
        }
        catch (Exception e) when (e is NotControllerException or Storage.LogIOException)
        {
            return (null, ErrorCode.NotController);
        }
        catch (InvalidOperationException)
        {
            // The request is too large for a message between nodes, or the controller has another version. A retry
            // cannot help; the log has the reason.
            return (null, ErrorCode.UnknownServerError);
        }
    }
}
