using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Milena.RestProxy.V3.Documentation;

/// <summary>
/// Serves the OpenAPI document, which describes all routes of the proxy, including those of version 2.
/// </summary>
internal static class DocumentEndpoint
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        // Build it on the first request, when all routes are mapped.
        var document = new Lazy<byte[]>(
            () => OpenApiDocument.Write(
                routes.DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>()));
        routes.MapMethods("/v3/openapi.json", [HttpMethods.Get], context => context.WriteAsync(document.Value))
            .WithMetadata(new RouteDoc("This document."));
    }
}
