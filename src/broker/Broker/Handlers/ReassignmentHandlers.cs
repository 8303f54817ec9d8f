using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Handlers;

/// <summary>Moves partitions to other brokers, through the controller.</summary>
public sealed class AlterPartitionReassignmentsHandler(BrokerContext broker)
    : ForwardingHandler<AlterPartitionReassignmentsRequest>(
        broker, ApiKey.AlterPartitionReassignments, new(0, 1), [new(Operation.Alter, ResourceType.Cluster)])
{
    protected override int TimeoutMsOf(AlterPartitionReassignmentsRequest request) => request.TimeoutMs;

    protected override AlterPartitionReassignmentsResponse Failed(
        AlterPartitionReassignmentsRequest request, ErrorCode error, string? message) =>
        new() { ErrorCode = error, ErrorMessage = message };
}

/// <summary>Lists the ongoing partition reassignments, from this broker's metadata image.</summary>
public sealed class ListPartitionReassignmentsHandler(BrokerContext broker)
    : GuardedApiHandler<ListPartitionReassignmentsRequest>(
        ApiKey.ListPartitionReassignments, new(0, 0), [new(Operation.Describe, ResourceType.Cluster)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, ListPartitionReassignmentsRequest request) =>
        ValueTask.FromResult<IResponseMessage?>(OngoingReassignments.List(broker.Image, request.Topics));

    protected override IResponseMessage Reject(
        ListPartitionReassignmentsRequest request, short version, ErrorCode error) =>
        new ListPartitionReassignmentsResponse
        {
            ErrorCode = error,
            ErrorMessage = RequestAuthorization.Explain(error),
        };
}
