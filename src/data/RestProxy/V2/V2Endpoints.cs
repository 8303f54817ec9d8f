using Microsoft.AspNetCore.Routing;

namespace Milena.RestProxy.V2;

/// <summary>Version 2 of the API: topics, producing, and consumer instances.</summary>
internal static class V2Endpoints
{
    public static void Map(IEndpointRouteBuilder endpoints, Upstream upstream, ConsumerInstances instances)
    {
        var routes = new V2Routes(endpoints);
        new TopicEndpoints(upstream).Map(routes);
        new ProduceEndpoints(upstream).Map(routes);
        new ConsumerEndpoints(upstream, instances).Map(routes);
    }
}
