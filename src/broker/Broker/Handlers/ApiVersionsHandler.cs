using System.Text.RegularExpressions;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;

namespace Milena.Broker.Handlers;

/// <summary>
/// Reports the served APIs and features, and stores the name and version of the client's software (KIP-511, KIP-584).
/// </summary>
public sealed partial class ApiVersionsHandler(BrokerContext broker, Func<IEnumerable<ApiInfo>> served)
    : ApiHandler<ApiVersionsRequest>(
        ApiKey.ApiVersions, new(0, 4), permissions: [])
{
    /// <summary>
    /// Produce is advertised from version 0, although no client sends 0 to 2: librdkafka switches compression off
    /// otherwise (KAFKA-18659).
    /// </summary>
    private const short AdvertisedProduceMin = 0;

    private const short ClientSoftwareVersion = 3;
    private const short LevelZeroVersion = 4;

    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, ApiVersionsRequest request)
    {
        if (context.ApiVersion >= ClientSoftwareVersion)
        {
            if (!SoftwareText().IsMatch(request.ClientSoftwareName)
                || !SoftwareText().IsMatch(request.ClientSoftwareVersion))
            {
                return ResponseTo(new ApiVersionsResponse { ErrorCode = ErrorCode.InvalidRequest });
            }

            context.Connection.SoftwareName = request.ClientSoftwareName;
            context.Connection.SoftwareVersion = request.ClientSoftwareVersion;
        }

        var image = broker.Image;
        var isOwnClient = request.ClientSoftwareName == Wire.BrokerVersions.SoftwareName;
        return ResponseTo(new ApiVersionsResponse
        {
            ApiKeys = [.. ListApis(isOwnClient)],
            SupportedFeatures = [.. ListSupportedFeatures(context.ApiVersion)],
            FinalizedFeaturesEpoch = image.Offset,
            FinalizedFeatures = [.. ListFinalizedFeatures(image)],
        });
    }

    private IEnumerable<ApiVersionsResponse.ApiVersion> ListApis(bool isOwnClient)
    {
        var visibleApis = served().Where(api => isOwnClient || api.Key < ApiCatalog.FirstOwnKey);
        return visibleApis.Select(api => new ApiVersionsResponse.ApiVersion
        {
            ApiKey = api.Key,
            MinVersion = api.Key == (short)ApiKey.Produce ? AdvertisedProduceMin : api.MinVersion,
            MaxVersion = api.MaxVersion,
        });
    }

    private static IEnumerable<ApiVersionsResponse.SupportedFeatureKey> ListSupportedFeatures(short version)
    {
        // Clients of version 3 or lower, such as Kafka's, fail on a feature whose lowest level is 0.
        var features = Features.Supported
            .Append(Features.Quorum)
            .Where(feature => feature.Min > 0 || version >= LevelZeroVersion);
        return features.Select(feature => new ApiVersionsResponse.SupportedFeatureKey
        {
            Name = feature.Name,
            MinVersion = feature.Min,
            MaxVersion = feature.Max,
        });
    }

    private static IEnumerable<ApiVersionsResponse.FinalizedFeatureKey> ListFinalizedFeatures(MetadataImage image)
    {
        var levels = image.Features.Where(feature => !ReleaseFeatures.IsOwn(feature.Key))
            .Append(new(Features.Quorum.Name, Features.Quorum.Max));
        return levels.Select(feature => new ApiVersionsResponse.FinalizedFeatureKey
        {
            Name = feature.Key,
            MinVersionLevel = feature.Value,
            MaxVersionLevel = feature.Value,
        });
    }

    [GeneratedRegex("^[a-zA-Z0-9](?:[a-zA-Z0-9\\-.]*[a-zA-Z0-9])?$")]
    private static partial Regex SoftwareText();
}
