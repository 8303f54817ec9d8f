using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Milena.Http;

namespace Milena.SchemaRegistry.Api;

/// <summary>
/// Maps each route both at the root and under <c>/contexts/{context}</c>, and converts cluster errors to API errors.
/// </summary>
internal sealed class RegistryRoutes(IEndpointRouteBuilder routes)
{
    public void Get(string path, RequestDelegate handler, params object[] metadata) =>
        MapRoute(HttpMethods.Get, path, handler, metadata);

    public void Post(string path, RequestDelegate handler, params object[] metadata) =>
        MapRoute(HttpMethods.Post, path, handler, metadata);

    public void Put(string path, RequestDelegate handler) => MapRoute(HttpMethods.Put, path, handler);

    public void Delete(string path, RequestDelegate handler) => MapRoute(HttpMethods.Delete, path, handler);

    private void MapRoute(string method, string path, RequestDelegate handler, params object[] metadata)
    {
        foreach (var prefix in new[] { "", "/contexts/{context}" })
        {
            routes.MapMethods(prefix + path, [method], context => InvokeHandlerAsync(context, handler))
                .WithMetadata(metadata);
        }
    }

    private static async Task InvokeHandlerAsync(HttpContext context, RequestDelegate handler)
    {
        try
        {
            await handler(context);
        }
        catch (Exception e) when (e is not RejectedException && RegistryErrors.FromException(e) is { } error)
        {
            throw error;
        }
    }
}
