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
        var document = new Lazy<Task<byte[]>>(() => ApiDocument.WriteAsync(routes));
        routes.MapMethods(
                "/v3/openapi.json", [HttpMethods.Get], async context => await context.WriteAsync(await document.Value))
            .WithMetadata(new RouteDoc("This document."));
    }
}
