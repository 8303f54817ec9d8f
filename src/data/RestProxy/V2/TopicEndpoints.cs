using Microsoft.AspNetCore.Http;
using Milena.Model;

namespace Milena.RestProxy.V2;

/// <summary>Describes the cluster's topics, partitions and brokers.</summary>
internal sealed class TopicEndpoints(Upstream upstream)
{
    public void Map(V2Routes routes)
    {
        // Clients use this route as a health check.
        routes.Get("/", context => context.WriteAsync("{}"u8.ToArray()));
        routes.Post("/", context => context.WriteAsync("{}"u8.ToArray()));
        routes.Get("/topics", ListTopicsAsync);
        routes.Get("/topics/{topic}", GetTopicAsync);
        routes.Get("/topics/{topic}/partitions", ListPartitionsAsync);
        routes.Get("/topics/{topic}/partitions/{partition}", GetPartitionAsync);
        routes.Get("/topics/{topic}/partitions/{partition}/offsets", GetOffsetsAsync);
        routes.Get("/brokers", ListBrokersAsync);
    }

    private async Task ListTopicsAsync(HttpContext context)
    {
        var admin = await GetAdminAsync(context);
        var topics = await admin.ListTopicsAsync(cancellation: context.RequestAborted);
        await context.WriteJsonAsync([.. topics.Select(topic => topic.Name)], V2Json.Relaxed.IReadOnlyListString);
    }

    private async Task GetTopicAsync(HttpContext context)
    {
        var topic = await DescribeTopicAsync(context.GetTopic(), context);
        var admin = await GetAdminAsync(context);
        var configs = await admin.DescribeConfigsAsync(ConfigResource.Topic(topic.Name), context.RequestAborted);
        var configValues = configs.ToDictionary(config => config.Key, config => config.Value.Value);
        var response = new TopicResponse(topic.Name, configValues, [.. topic.Partitions.Select(ToPartitionResponse)]);
        await context.WriteJsonAsync(response, V2Json.Relaxed.TopicResponse);
    }

    private async Task ListPartitionsAsync(HttpContext context)
    {
        var topic = await DescribeTopicAsync(context.GetTopic(), context);
        var partitions = topic.Partitions.Select(ToPartitionResponse);
        await context.WriteJsonAsync([.. partitions], V2Json.Relaxed.IReadOnlyListPartitionResponse);
    }

    private async Task GetPartitionAsync(HttpContext context)
    {
        var partition = await DescribePartitionAsync(context.GetTopic(), context.GetPartition(), context);
        await context.WriteJsonAsync(ToPartitionResponse(partition), V2Json.Relaxed.PartitionResponse);
    }

    private async Task GetOffsetsAsync(HttpContext context)
    {
        var partition = new TopicPartition(context.GetTopic(), context.GetPartition());
        // This rejects an unknown topic or partition with the API's own error.
        await DescribePartitionAsync(partition.Topic, partition.Partition, context);
        var admin = await GetAdminAsync(context);
        var beginning = await ListOffsetAsync(admin, partition, OffsetSpec.Earliest, context.RequestAborted);
        var end = await ListOffsetAsync(admin, partition, OffsetSpec.Latest, context.RequestAborted);
        await context.WriteJsonAsync(new OffsetsResponse(beginning, end), V2Json.Relaxed.OffsetsResponse);
    }

    private async Task ListBrokersAsync(HttpContext context)
    {
        var admin = await GetAdminAsync(context);
        var cluster = await admin.DescribeClusterAsync(cancellation: context.RequestAborted);
        var brokerIds = cluster.Brokers.Select(broker => broker.Id).Order();
        await context.WriteJsonAsync(new BrokersResponse([.. brokerIds]), V2Json.Relaxed.BrokersResponse);
    }

    private static PartitionResponse ToPartitionResponse(PartitionDescription partition)
    {
        var replicas = partition.Replicas.Select(
            broker =>
                new ReplicaResponse(broker, broker == partition.Leader, partition.InSyncReplicas.Contains(broker)));
        return new PartitionResponse(partition.Partition, partition.Leader ?? -1, [.. replicas]);
    }

    private async ValueTask<AdminClient> GetAdminAsync(HttpContext context) =>
        (await upstream.GetClientAsync(context)).Admin;

    private async Task<TopicDescription> DescribeTopicAsync(string topic, HttpContext context)
    {
        try
        {
            var admin = await GetAdminAsync(context);
            return await admin.DescribeTopicAsync(topic, cancellation: context.RequestAborted);
        }
        catch (ClientException e) when (e.Code is ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException)
        {
            throw V2Errors.TopicNotFound(topic, e);
        }
    }

    private async Task<PartitionDescription> DescribePartitionAsync(string topic, int partition, HttpContext context) =>
        (await DescribeTopicAsync(topic, context)).Partitions.FirstOrDefault(
            description => description.Partition == partition)
            ?? throw V2Errors.PartitionNotFound(context);

    private static async Task<long> ListOffsetAsync(
        AdminClient admin, TopicPartition partition, OffsetSpec spec, CancellationToken cancellation)
    {
        var request = new Dictionary<TopicPartition, OffsetSpec> { [partition] = spec };
        var offsets = await admin.ListOffsetsAsync(request, cancellation: cancellation);
        return offsets[partition].Offset ?? 0;
    }
}
