using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Handlers;

/// <summary>Elects leaders on request, through the controller.</summary>
public sealed class ElectLeadersHandler(BrokerContext broker) : GuardedApiHandler<ElectLeadersRequest>(
    ApiKey.ElectLeaders, new(0, 2), [new(Operation.Alter, ResourceType.Cluster)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, ElectLeadersRequest request)
    {
        var (response, error) = await ControllerCalls.RequestAsync(broker, request, request.TimeoutMs);
        return response ?? new ElectLeadersResponse { ErrorCode = error };
    }

    protected override IResponseMessage Reject(ElectLeadersRequest request, short version, ErrorCode error) =>
        new ElectLeadersResponse
        {
            ErrorCode = error,
            ReplicaElectionResults = (request.TopicPartitions ?? []).ConvertAll(
                topic => new ElectLeadersResponse.ReplicaElectionResult
                {
                    Topic = topic.Topic,
                    PartitionResult = topic.Partitions.ConvertAll(
                        partition => new ElectLeadersResponse.PartitionResultStruct
                        {
                            PartitionId = partition,
                            ErrorCode = error,
                            ErrorMessage = RequestAuthorization.Explain(error),
                        }),
                }),
        };
}

/// <summary>Unregisters a broker that is permanently gone, through the controller.</summary>
public sealed class UnregisterBrokerHandler(BrokerContext broker) : ForwardingHandler<UnregisterBrokerRequest>(
    broker, ApiKey.UnregisterBroker, new(0, 0), [new(Operation.Alter, ResourceType.Cluster)])
{
    protected override UnregisterBrokerResponse Failed(
        UnregisterBrokerRequest request, ErrorCode error, string? message) =>
        new() { ErrorCode = error, ErrorMessage = message };
}
