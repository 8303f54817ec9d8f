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
        var admin = await AdminAsync(context);
        var topics = await admin.ListTopicsAsync(cancellation: context.RequestAborted);
        await context.WriteJsonAsync([.. topics.Select(topic => topic.Name)], V2Json.Relaxed.IReadOnlyListString);
    }

    private async Task GetTopicAsync(HttpContext context)
    {
        var topic = await DescribeAsync(context.Topic(), context);
        var admin = await AdminAsync(context);
        var configs = await admin.DescribeConfigsAsync(ConfigResource.Topic(topic.Name), context.RequestAborted);
        var configValues = configs.ToDictionary(config => config.Key, config => config.Value.Value);
        var response = new TopicResponse(topic.Name, configValues, [.. topic.Partitions.Select(ResponseOf)]);
        await context.WriteJsonAsync(response, V2Json.Relaxed.TopicResponse);
    }

    private async Task ListPartitionsAsync(HttpContext context)
    {
        var topic = await DescribeAsync(context.Topic(), context);
        var partitions = topic.Partitions.Select(ResponseOf);
        await context.WriteJsonAsync([.. partitions], V2Json.Relaxed.IReadOnlyListPartitionResponse);
    }

    private async Task GetPartitionAsync(HttpContext context)
    {
        var partition = await DescribeAsync(context.Topic(), context.Partition(), context);
        await context.WriteJsonAsync(ResponseOf(partition), V2Json.Relaxed.PartitionResponse);
    }

    private async Task GetOffsetsAsync(HttpContext context)
    {
        var partition = new TopicPartition(context.Topic(), context.Partition());
        // This rejects an unknown topic or partition with the API's own error.
        await DescribeAsync(partition.Topic, partition.Partition, context);
        var admin = await AdminAsync(context);
        var beginning = await OffsetAsync(admin, partition, OffsetSpec.Earliest, context.RequestAborted);
        var end = await OffsetAsync(admin, partition, OffsetSpec.Latest, context.RequestAborted);
        await context.WriteJsonAsync(new OffsetsResponse(beginning, end), V2Json.Relaxed.OffsetsResponse);
    }

    private async Task ListBrokersAsync(HttpContext context)
    {
        var admin = await AdminAsync(context);
        var cluster = await admin.DescribeClusterAsync(cancellation: context.RequestAborted);
        var brokerIds = cluster.Brokers.Select(broker => broker.Id).Order();
        await context.WriteJsonAsync(new BrokersResponse([.. brokerIds]), V2Json.Relaxed.BrokersResponse);
    }

    private static PartitionResponse ResponseOf(PartitionDescription partition)
    {
        var replicas = partition.Replicas.Select(
            broker => new ReplicaResponse(broker, broker == partition.Leader, partition.InSyncReplicas.Contains(broker)));
        return new PartitionResponse(partition.Partition, partition.Leader ?? -1, [.. replicas]);
    }

    private async ValueTask<AdminClient> AdminAsync(HttpContext context) => (await upstream.ClientAsync(context)).Admin;

    private async Task<TopicDescription> DescribeAsync(string topic, HttpContext context)
    {
        try
        {
            var admin = await AdminAsync(context);
            return await admin.DescribeTopicAsync(topic, cancellation: context.RequestAborted);
        }
        catch (ClientException e) when (e.Code is ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidTopicException)
        {
            throw V2Errors.TopicNotFound(topic, e);
        }
    }

    private async Task<PartitionDescription> DescribeAsync(string topic, int partition, HttpContext context) =>
        (await DescribeAsync(topic, context)).Partitions.FirstOrDefault(description => description.Partition == partition)
            ?? throw V2Errors.PartitionNotFound(context);

    private static async Task<long> OffsetAsync(AdminClient admin, TopicPartition partition, OffsetSpec spec, CancellationToken cancellation)
    {
        var request = new Dictionary<TopicPartition, OffsetSpec> { [partition] = spec };
        var offsets = await admin.ListOffsetsAsync(request, cancellation: cancellation);
        return offsets[partition].Offset ?? 0;
    }
}
