using Milena.Broker.Handlers;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests a broker's responses to controller requests while no controller is known.</summary>
public sealed class MissingControllerTests
{
    [Fact]
    public async Task NotController_errors_have_a_null_message_instead_of_an_empty_one()
    {
        await using var cluster = TestCluster.Start();
        var broker = cluster.Nodes[1].Context;
        var created = (await RequestAsync<CreateTopicsResponse>(new CreateTopicsHandler(broker),
            new CreateTopicsRequest { Topics = [new() { Name = "new" }] })).Topics[0];
        var updated =
            await RequestAsync<UpdateFeaturesResponse>(new UpdateFeaturesHandler(broker), new UpdateFeaturesRequest());
        var unregistered = await RequestAsync<UnregisterBrokerResponse>(
            new UnregisterBrokerHandler(broker), new UnregisterBrokerRequest());
        var reassigned = await RequestAsync<AlterPartitionReassignmentsResponse>(
            new AlterPartitionReassignmentsHandler(broker), new AlterPartitionReassignmentsRequest());
        Assert.Equal((ErrorCode.NotController, null), (created.ErrorCode, created.ErrorMessage));
        Assert.Equal((ErrorCode.NotController, null), (updated.ErrorCode, updated.ErrorMessage));
        Assert.Equal((ErrorCode.NotController, null), (unregistered.ErrorCode, unregistered.ErrorMessage));
        Assert.Equal((ErrorCode.NotController, null), (reassigned.ErrorCode, reassigned.ErrorMessage));
    }

    private static async Task<TResponse> RequestAsync<TResponse>(IApiHandler handler, IRequestMessage request) =>
        (TResponse)(await handler.HandleAsync(TestNode.CreateRequestContext(handler.Key), request))!;
}
