using Milena.Coordinators.Runtime;
using Milena.Coordinators.Transactions;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Transactions;

/// <summary>
/// Writes transaction markers to the partitions that this broker leads, for a coordinator or for an administrator who
/// ends a hanging transaction.
/// </summary>
public sealed class WriteTxnMarkersHandler(MarkerWriter writer) : GuardedApiHandler<WriteTxnMarkersRequest>(
    ApiKey.WriteTxnMarkers, new(1, 2), [new(Operation.ClusterAction, ResourceType.Cluster)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, WriteTxnMarkersRequest request)
    {
        var results = await Task.WhenAll(request.Markers.Select(WriteMarkerAsync));
        return new WriteTxnMarkersResponse { Markers = [.. results] };
    }

    protected override IResponseMessage Reject(WriteTxnMarkersRequest request, short version, ErrorCode error) =>
        new WriteTxnMarkersResponse
        {
            Markers = request.Markers.ConvertAll(marker => CreateMarkerResult(marker, _ => error)),
        };

    private async Task<WriteTxnMarkersResponse.WritableTxnMarkerResult> WriteMarkerAsync(
        WriteTxnMarkersRequest.WritableTxnMarker request)
    {
        var producer = new TransactionalProducer(request.ProducerId, request.ProducerEpoch);
        var type = request.TransactionResult ? ControlRecordType.Commit : ControlRecordType.Abort;
        var marker = new EndTransactionMarker(type, request.CoordinatorEpoch);
        var partitions = request.Topics.SelectMany(
            topic => topic.PartitionIndexes.Select(partition => new TopicPartition(topic.Name, partition)))
            .Distinct()
            .ToList();
        var errors = await Task.WhenAll(
            partitions.Select(partition => writer.WriteAsync(partition, producer, marker, request.TransactionVersion)));
        return CreateMarkerResult(request, partition => errors[partitions.IndexOf(partition)]);
    }

    private static WriteTxnMarkersResponse.WritableTxnMarkerResult CreateMarkerResult(
        WriteTxnMarkersRequest.WritableTxnMarker request, Func<TopicPartition, ErrorCode> errorOf) => new()
        {
            ProducerId = request.ProducerId,
            Topics = request.Topics.ConvertAll(topic => new WriteTxnMarkersResponse.WritableTxnMarkerTopicResult
            {
                Name = topic.Name,
                Partitions = topic.PartitionIndexes.ConvertAll(
                    partition => new WriteTxnMarkersResponse.WritableTxnMarkerPartitionResult
                    {
                        PartitionIndex = partition,
                        ErrorCode = errorOf(new TopicPartition(topic.Name, partition)),
                    }),
            }),
        };
}
