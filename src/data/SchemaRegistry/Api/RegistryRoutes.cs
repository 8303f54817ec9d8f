using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Milena.Http;

namespace Milena.SchemaRegistry.Api;

/// <summary>Adds each path twice, alone and below <c>/contexts/{context}</c>, and turns failures of the cluster into errors of the API.</summary>
internal sealed class RegistryRoutes(IEndpointRouteBuilder routes)
{
    public void Get(string path, RequestDelegate handler, params object[] metadata) => Map(HttpMethods.Get, path, handler, metadata);

    public void Post(string path, RequestDelegate handler, params object[] metadata) => Map(HttpMethods.Post, path, handler, metadata);

    public void Put(string path, RequestDelegate handler) => Map(HttpMethods.Put, path, handler);

    public void Delete(string path, RequestDelegate handler) => Map(HttpMethods.Delete, path, handler);

    private void Map(string method, string path, RequestDelegate handler, params object[] metadata)
    {
        foreach (var prefix in new[] { "", "/contexts/{context}" })
        {
            routes.MapMethods(prefix + path, [method], context => RespondAsync(context, handler)).WithMetadata(metadata);
        }
    }

    private static async Task RespondAsync(HttpContext context, RequestDelegate handler)
    {
        try
        {
            await handler(context);
        }
        catch (Exception e) when (e is not RejectedException && RegistryErrors.Of(e) is { } error)
        {
            throw error;
        }
    }
}
