using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Handlers;

/// <summary>Describes the brokers (KIP-700), including fenced brokers on request (KIP-1073).</summary>
public sealed class DescribeClusterHandler(BrokerContext broker) : ApiHandler<DescribeClusterRequest>(
    ApiKey.DescribeCluster, new(0, 2), [new(Operation.Describe, ResourceType.Cluster)])
{
    private const sbyte BrokerEndpointType = 1;
    private const sbyte ControllerEndpointType = 2;
    private const short FencedBrokersVersion = 2;

    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, DescribeClusterRequest request)
    {
        if (request.EndpointType != BrokerEndpointType)
        {
            return ResponseTo(new DescribeClusterResponse
            {
                ErrorCode = request.EndpointType == ControllerEndpointType
                    ? ErrorCode.MismatchedEndpointType
                    : ErrorCode.UnsupportedEndpointType,
                ErrorMessage = "This listener serves brokers.",
                EndpointType = BrokerEndpointType,
            });
        }

        var image = broker.Image;
        var response = new DescribeClusterResponse
        {
            ClusterId = broker.ClusterId,
            ClusterAuthorizedOperations = request.IncludeClusterAuthorizedOperations
                ? context.OperationsOnCluster()
                : int.MinValue,
            ControllerId = image.Brokers.Values.FirstOrDefault(registration => !registration.Fenced)?.Id ?? -1,
        };
        foreach (var registration in image.Brokers.Values.Where(
            registration => !registration.Fenced || request.IncludeFencedBrokers))
        {
            if (registration.EndPoint(context.Connection.ListenerName) is { } endPoint)
            {
                response.Brokers.Add(new()
                {
                    BrokerId = registration.Id,
                    Host = endPoint.Host,
                    Port = endPoint.Port,
                    Rack = registration.Rack,
                    IsFenced = context.ApiVersion >= FencedBrokersVersion && registration.Fenced
                });
            }
        }

        return ResponseTo(response);
    }
}

/// <summary>Describes topics a page at a time (KIP-966).</summary>
public sealed class DescribeTopicPartitionsHandler(BrokerContext broker) : ApiHandler<DescribeTopicPartitionsRequest>(
    ApiKey.DescribeTopicPartitions, new(0, 0), [new(Operation.Describe, ResourceType.Topic)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeTopicPartitionsRequest request)
    {
        var image = broker.Image;
        var describer = new TopicDescriber(image, context.Connection.ListenerName);
        var names = request.Topics.Count > 0
            ? request.Topics.Select(topic => topic.Name).Distinct()
            : image.TopicsByName.Keys;
        var cursor = request.Cursor;
        if (cursor is { PartitionIndex: < 0 })
        {
            return ResponseTo(new DescribeTopicPartitionsResponse());
        }

        var response = new DescribeTopicPartitionsResponse();
        var rejected = new List<DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic>();
        var remainingPartitions = Math.Clamp(
            request.ResponsePartitionLimit, 1, broker.Settings.GetInt("max.request.partition.size.limit"));
        var namesFromCursor = names
            .Order(StringComparer.Ordinal)
            .Where(name => cursor is null || string.CompareOrdinal(name, cursor.TopicName) >= 0);
        foreach (var name in namesFromCursor)
        {
            // A request for all topics omits the unauthorized ones without an error.
            if (request.Topics.Count == 0 && !context.WouldAllow(Operation.Describe, Resource.Topic(name)))
            {
                continue;
            }

            var error = context.Check(Operation.Describe, Resource.Topic(name));
            if (error != ErrorCode.None)
            {
                // Return the same error whether or not the topic exists, so that its existence is not revealed.
                rejected.Add(new() { Name = name, ErrorCode = error });
                continue;
            }

            if (remainingPartitions == 0)
            {
                response.NextCursor = new() { TopicName = name, PartitionIndex = 0 };
                break;
            }

            var firstPartition = cursor?.TopicName == name ? cursor.PartitionIndex : 0;
            var described = DescribeTopicPage(
                describer, name, firstPartition, remainingPartitions, out var nextPartition);
            described.TopicAuthorizedOperations = context.AuthorizedOperations(Resource.Topic(name));
            response.Topics.Add(described);
            remainingPartitions -= described.Partitions.Count;
            if (nextPartition is { } partition)
            {
                response.NextCursor = new() { TopicName = name, PartitionIndex = partition };
                break;
            }
        }

        if (request.Topics.Count > 0)
        {
            response.Topics.AddRange(rejected);
        }

        return ResponseTo(response);
    }

    private DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic DescribeTopicPage(
        TopicDescriber describer, string name, int firstPartition, int limit, out int? nextPartition)
    {
        nextPartition = null;
        var described = new DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic
        {
            Name = name,
            IsInternal = TopicNames.IsInternal(name),
        };
        if (!TopicNames.IsValid(name))
        {
            described.ErrorCode = ErrorCode.InvalidTopicException;
            return described;
        }

        if (broker.Image.FindTopic(name) is not { } topic)
        {
            described.ErrorCode = ErrorCode.UnknownTopicOrPartition;
            return described;
        }

        described.TopicId = topic.Id;
        var end = Math.Min(topic.Partitions.Length, firstPartition + limit);
        for (var index = firstPartition; index < end; index++)
        {
            described.Partitions.Add(describer.Describe(topic.Partitions[index], index));
        }

        if (end < topic.Partitions.Length)
        {
            nextPartition = end;
        }

        return described;
    }
}
