using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Handlers;

/// <summary>Changes the levels of features, through the controller (KIP-584).</summary>
public sealed class UpdateFeaturesHandler(BrokerContext broker) : GuardedApiHandler<UpdateFeaturesRequest>(
    ApiKey.UpdateFeatures, new(0, 2), [new(Operation.Alter, ResourceType.Cluster)])
{
    private const short LastVersionWithResults = 1;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, UpdateFeaturesRequest request)
    {
        foreach (var update in request.FeatureUpdates)
        {
            // Version 0 has this flag instead of an upgrade type. Kafka ignores it, so a downgrade needs a later
            // version.
            update.AllowDowngrade = false;
        }

        var (response, error) = await ControllerCalls.RequestAsync(broker, request, request.TimeoutMs);
        if (response is { ErrorCode: ErrorCode.None } && context.ApiVersion <= LastVersionWithResults)
        {
            response.Results = request.FeatureUpdates.ConvertAll(
                update => new UpdateFeaturesResponse.UpdatableFeatureResult
                {
                    Feature = update.Feature,
                    ErrorMessage = null,
                });
        }

        return response ?? new UpdateFeaturesResponse { ErrorCode = error, ErrorMessage = null };
    }

    protected override IResponseMessage Reject(UpdateFeaturesRequest request, short version, ErrorCode error) =>
        new UpdateFeaturesResponse { ErrorCode = error, ErrorMessage = RequestAuthorization.Explain(error) };
}
