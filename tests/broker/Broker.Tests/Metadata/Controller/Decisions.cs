using Milena.Metadata.Controller;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller;

internal static class Decisions
{
    /// <summary>What a broker of this release registers, or one of the release with that level.</summary>
    public static List<BrokerRegistrationRequest.Feature> BrokerFeatures(short level = ReleaseFeatures.Current) =>
    [
        .. Features.Supported.Concat(ReleaseFeatures.Registered).Select(feature => new BrokerRegistrationRequest.Feature
        {
            Name = feature.Name,
            MinSupportedVersion = feature.Min,
            MaxSupportedVersion = feature.Name == ReleaseLevels.Feature ? level : feature.Max,
        }),
    ];

    /// <summary>Creates a controller context with deterministic random numbers and ids.</summary>
    public static ControllerContext Context(StaticSettings? settings = null)
    {
        var random = new Random(1);
        return new ControllerContext(settings ?? StaticSettings.Defaults, random, () =>
        {
            var bytes = new byte[16];
            random.NextBytes(bytes);
            return new Guid(bytes);
        });
    }
}
