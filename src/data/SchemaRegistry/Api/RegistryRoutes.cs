using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Milena.Http;

namespace Milena.SchemaRegistry.Api;

/// <summary>Adds each path twice, alone and below <c>/contexts/{context}</c>, and turns failures of the cluster into errors of the API.</summary>
internal sealed class RegistryRoutes(IEndpointRouteBuilder routes)
{
    public void Get(string path, RequestDelegate answer) => Map(HttpMethods.Get, path, answer);

    public void Post(string path, RequestDelegate answer) => Map(HttpMethods.Post, path, answer);

    public void Put(string path, RequestDelegate answer) => Map(HttpMethods.Put, path, answer);

    public void Delete(string path, RequestDelegate answer) => Map(HttpMethods.Delete, path, answer);

    private void Map(string method, string path, RequestDelegate answer)
    {
        foreach (var prefix in new[] { "", "/contexts/{context}" })
        {
            routes.MapMethods(prefix + path, [method], context => AnswerAsync(context, answer));
        }
    }

    private static async Task AnswerAsync(HttpContext context, RequestDelegate answer)
    {
        try
        {
            await answer(context);
        }
        catch (Exception e) when (e is not RefusedException && Refusals.Of(e) is { } refusal)
        {
            throw refusal;
        }
    }
}
