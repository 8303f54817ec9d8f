using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Milena.RestProxy.V3;

/// <summary>Lets bodies be streams: without an end that could be too far, and silent for as long as nothing happens.</summary>
internal static class StreamLimits
{
    /// <summary>A client that takes nothing of its answer for so long is given up.</summary>
    private static readonly MinDataRate LeastRate = new(bytesPerSecond: 100, gracePeriod: TimeSpan.FromMinutes(5));

    public static void Apply(HttpContext context)
    {
        context.Features.Get<IHttpMaxRequestBodySizeFeature>()?.MaxRequestBodySize = null;
        context.Features.Get<IHttpMinRequestBodyDataRateFeature>()?.MinDataRate = null;
        context.Features.Get<IHttpMinResponseDataRateFeature>()?.MinDataRate = LeastRate;
    }
}
