using Microsoft.AspNetCore.Http;
using Milena.Model;
using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Resources;

namespace Milena.RestProxy.V3.Administration;

/// <summary>Creates, describes and deletes topics, and adds partitions to them.</summary>
internal static class TopicEndpoints
{
    private static readonly QueryParameter IncludeAuthorizedOperations = new(
        "include_authorized_operations", "Whether to say what the proxy may do with the topic.", "boolean");

    public static void Map(ClusterRoutes routes)
    {
        routes.Get(
            "/topics",
            ListTopicsAsync,
            new RouteDoc("All topics.")
            {
                Response = typeof(Collection<TopicData>),
                Query = [IncludeAuthorizedOperations],
            });
        routes.Post(
            "/topics",
            CreateTopicAsync,
            new RouteDoc("Creates a topic.")
            {
                Body = typeof(CreateTopicRequest),
                Response = typeof(TopicData),
                Status = 201,
            });
        routes.Get(
            "/topics/{topic_name}",
            GetTopicAsync,
            new RouteDoc("A topic.") { Response = typeof(TopicData), Query = [IncludeAuthorizedOperations] });
        routes.Patch(
            "/topics/{topic_name}",
            AddPartitionsAsync,
            new RouteDoc("Adds partitions to a topic.")
            {
                Body = typeof(UpdateTopicRequest),
                Response = typeof(TopicData),
            });
        routes.Delete(
            "/topics/{topic_name}",
            DeleteTopicAsync,
            new RouteDoc("Deletes a topic with its records.") { Status = 204 });
    }

    /// <summary>Describes all topics, except those that are deleted in the meantime.</summary>
    public static async Task<IReadOnlyCollection<TopicDescription>> DescribeAllAsync(
        ClusterRequest request, bool includeInternal, bool includeAuthorizedOperations = false)
    {
        var topics = await request.Admin.ListTopicsAsync(includeInternal, request.Cancellation);
        var described = await request.Admin.DescribeTopicsAsync(
            topics.Select(topic => topic.Name), includeAuthorizedOperations, request.Cancellation);
        if (described.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition)
            is { } error)
        {
            throw error;
        }

        return [.. described.Values.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal)];
    }

    private static async Task ListTopicsAsync(ClusterRequest request)
    {
        // Omit internal topics, as Confluent's proxy does.
        var topics = await DescribeAllAsync(
            request, includeInternal: false, request.GetQueryFlag(IncludeAuthorizedOperations.Name));
        await request.RespondAsync(
            Collection<TopicData>.Of(
                TopicData.Name,
                request.Cluster.AppendPath("topics"),
                topics.Select(topic => TopicData.Of(request.Cluster, request.ClusterId, topic))),
            V3Json.Relaxed.CollectionTopicData);
    }

    private static Task GetTopicAsync(ClusterRequest request) =>
        RespondWithTopicAsync(request, request.GetQueryFlag(IncludeAuthorizedOperations.Name));

    private static async Task CreateTopicAsync(ClusterRequest request)
    {
        var body = await request.ReadBodyAsync(V3Json.Relaxed.CreateTopicRequest);
        if (!TopicNames.TryValidate(body.TopicName, out var reason))
        {
            throw V3Errors.InvalidPayload(reason);
        }

        if (body.Configs?.Any(config => config is not { Name.Length: > 0, Value: not null }) == true)
        {
            throw V3Errors.InvalidPayload("Each of the configs needs a name and a value.");
        }

        var name = body.TopicName!;
        var topic = new NewTopic(name, body.PartitionsCount, body.ReplicationFactor)
        {
            Replicas = body.ReplicasAssignments is { Count: > 0 } assignments
                ? OrderAssignmentsByPartition(assignments)
                : null,
            // If a setting is given twice, the last value is used.
            Configs = body.Configs?.GroupBy(config => config.Name!)
                .ToDictionary(configs => configs.Key, configs => configs.Last().Value!),
        };
        var validateOnly = body.ValidateOnly ?? false;
        var created = (await request.Admin.CreateTopicsAsync([topic], validateOnly, request.Cancellation))[name];
        request.Http.Response.Headers.Location = request.Cluster.AppendItem("topics", "topic", name).Url;
        var data = TopicData.Of(
            request.Cluster,
            request.ClusterId,
            name,
            TopicNames.IsInternal(name),
            Math.Max(0, created.ReplicationFactor),
            Math.Max(0, created.Partitions));
        var status = validateOnly ? StatusCodes.Status200OK : StatusCodes.Status201Created;
        await request.RespondAsync(data, V3Json.Relaxed.TopicData, status);
    }

    private static async Task AddPartitionsAsync(ClusterRequest request)
    {
        var body = await request.ReadBodyAsync(V3Json.Relaxed.UpdateTopicRequest);
        var topic = request.Topic;
        var partitionCount = body.PartitionsCount
            ?? throw V3Errors.InvalidPayload("Give the new number of partitions in the field partitions_count.");
        await request.Admin.CreatePartitionsAsync(topic, partitionCount, request.Cancellation);
        await RespondWithTopicAsync(request);
    }

    private static async Task DeleteTopicAsync(ClusterRequest request)
    {
        await request.Admin.DeleteTopicAsync(request.Topic, request.Cancellation);
        await request.RespondNoContentAsync();
    }

    private static async Task RespondWithTopicAsync(ClusterRequest request, bool includeAuthorizedOperations = false)
    {
        var topic =
            await request.Admin.DescribeTopicAsync(request.Topic, includeAuthorizedOperations, request.Cancellation);
        await request.RespondAsync(TopicData.Of(request.Cluster, request.ClusterId, topic), V3Json.Relaxed.TopicData);
    }

    private static IReadOnlyList<int>[] OrderAssignmentsByPartition(
        IReadOnlyDictionary<int, IReadOnlyList<int>> assignments)
    {
        var ordered = new IReadOnlyList<int>[assignments.Count];
        for (var partition = 0; partition < ordered.Length; partition++)
        {
            if (!assignments.TryGetValue(partition, out var replicas) || replicas is null)
            {
                throw V3Errors.InvalidPayload(
                    $"The replicas_assignments are for {assignments.Count} partitions, and lack partition {partition}.");
            }

            ordered[partition] = replicas;
        }

        return ordered;
    }
}
