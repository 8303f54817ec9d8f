using Microsoft.AspNetCore.Routing;
using Milena.RestProxy.V3.Administration;
using Milena.RestProxy.V3.Consuming;
using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Keys;
using Milena.RestProxy.V3.Producing;

namespace Milena.RestProxy.V3;

/// <summary>Maps the routes of API version 3: cluster administration, producing and consuming.</summary>
internal static class V3Endpoints
{
    public static void Map(IEndpointRouteBuilder routes, Upstream upstream)
    {
        var clusters = new ClusterRoutes(routes, upstream);
        ClusterEndpoints.Map(clusters);
        TopicEndpoints.Map(clusters);
        ConfigEndpoints.Map(clusters);
        PartitionEndpoints.Map(clusters);
        GroupEndpoints.Map(clusters);
        AclEndpoints.Map(clusters);
        new ProduceEndpoints(upstream).Map(clusters);
        new ConsumeEndpoints(upstream).Map(clusters);
        new KeyEndpoints(upstream).Map(clusters);
        DocumentEndpoint.Map(routes);
    }
}
