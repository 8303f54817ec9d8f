using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Milena.RestProxy.V3;

/// <summary>Relaxes the server's limits, so that a streamed body may be of any size and idle for any time.</summary>
internal static class StreamLimits
{
    /// <summary>A client that reads its response slower than this, after the grace period, is disconnected.</summary>
    private static readonly MinDataRate MinRate = new(bytesPerSecond: 100, gracePeriod: TimeSpan.FromMinutes(5));

    public static void Apply(HttpContext context)
    {
        RequestMemory.Of(context).AllowStreamedBody();
        context.Features.Get<IHttpMinRequestBodyDataRateFeature>()?.MinDataRate = null;
        context.Features.Get<IHttpMinResponseDataRateFeature>()?.MinDataRate = MinRate;
    }
}
