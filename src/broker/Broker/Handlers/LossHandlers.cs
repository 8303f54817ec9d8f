using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Handlers;

/// <summary>A Milena-specific API that lists the losses in the metadata.</summary>
public sealed class DescribeLossesHandler(BrokerContext broker) : GuardedApiHandler<DescribeLossesRequest>(
    ApiKey.DescribeLosses, new(0, 0), [new(Operation.Describe, ResourceType.Cluster)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, DescribeLossesRequest request)
    {
        var image = broker.Image;
        var losses = image.Losses.All.Select(loss => Describe(image, loss));
        return ResponseTo(new DescribeLossesResponse { Losses = [.. losses] });
    }

    protected override IResponseMessage Reject(DescribeLossesRequest request, short version, ErrorCode error) =>
        new DescribeLossesResponse { ErrorCode = error };

    private static DescribeLossesResponse.DescribedLoss Describe(MetadataImage image, RecordedLoss recorded) => new()
    {
        LossId = recorded.Id,
        Topic = image.TopicsById[recorded.TopicId].Name,
        PartitionIndex = recorded.Partition,
        BrokerId = recorded.Loss.BrokerId,
        Kind = (sbyte)recorded.Loss.Kind,
        FirstOffset = recorded.Loss.FirstOffset,
        EndOffset = recorded.Loss.EndOffset,
        FoundAtMs = recorded.Loss.FoundAtMs,
        Reason = recorded.Loss.Reason,
    };
}

/// <summary>A Milena-specific API that removes losses from the metadata, through the controller.</summary>
public sealed class AcknowledgeLossesHandler(BrokerContext broker) : ForwardingHandler<AcknowledgeLossesRequest>(
    broker, ApiKey.AcknowledgeLosses, new(0, 0), [new(Operation.Alter, ResourceType.Cluster)])
{
    protected override AcknowledgeLossesResponse Failed(
        AcknowledgeLossesRequest request, ErrorCode error, string? message) => new() { ErrorCode = error };
}
