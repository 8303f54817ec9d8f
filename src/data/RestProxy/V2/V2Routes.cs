using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Milena.RestProxy.V2;

/// <summary>
/// Maps routes with the media types of API version 2, and converts cluster errors to API errors.
/// </summary>
internal sealed class V2Routes(IEndpointRouteBuilder routes)
{
    public void Get(string path, RequestDelegate handler) => MapRoute(HttpMethods.Get, path, handler);

    public IEndpointConventionBuilder Post(string path, RequestDelegate handler) =>
        MapRoute(HttpMethods.Post, path, handler);

    public void Delete(string path, RequestDelegate handler) => MapRoute(HttpMethods.Delete, path, handler);

    private IEndpointConventionBuilder MapRoute(string method, string path, RequestDelegate handler) =>
        routes.MapMethods(path, [method], context => InvokeHandlerAsync(context, handler))
            .WithMetadata(V2MediaTypes.All);

    private static async Task InvokeHandlerAsync(HttpContext context, RequestDelegate handler)
    {
        try
        {
            await handler(context);
        }
        catch (ClientException e)
        {
            throw V2Errors.FromClusterError(e);
        }
    }
}

internal static class V2Requests
{
    public static string GetTopic(this HttpContext context) => context.PathValue("topic")!;

    /// <exception cref="RejectedException">The partition in the path is not a number, so it cannot exist.</exception>
    public static int GetPartition(this HttpContext context)
    {
        if (!int.TryParse(
            context.PathValue("partition"), NumberStyles.None, CultureInfo.InvariantCulture, out var partition))
        {
            throw V2Errors.PartitionNotFound(context);
        }

        return partition;
    }

    /// <returns>Null if the query string does not have the parameter.</returns>
    /// <exception cref="RejectedException">The parameter is not a number.</exception>
    public static long? GetQueryNumber(this HttpContext context, string name)
    {
        string? text = context.Request.Query[name];
        if (string.IsNullOrEmpty(text))
        {
            return null;
        }

        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
        {
            throw new RejectedException(StatusCodes.Status400BadRequest, $"'{text}' is no number for {name}.");
        }

        return number;
    }

    /// <returns>Null if the request has no body.</returns>
    /// <exception cref="RejectedException">The body is not valid JSON.</exception>
    public static async Task<JsonDocument?> ReadDocumentAsync(this HttpContext context)
    {
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body, context.RequestAborted);
        try
        {
            return body.Length == 0 ? null : JsonDocument.Parse(body.ToArray());
        }
        catch (JsonException e)
        {
            throw JsonExchange.Unreadable(e);
        }
    }

    /// <exception cref="RejectedException">The JSON does not match the expected type.</exception>
    public static T ReadAs<T>(this JsonElement json, JsonTypeInfo<T> type)
    {
        try
        {
            return json.Deserialize(type)
                ?? throw V2Errors.Malformed("The request's body is null. It must be a JSON object.");
        }
        catch (JsonException e)
        {
            throw JsonExchange.Unreadable(e, type);
        }
    }

    /// <summary>Responds with 204 No Content.</summary>
    public static Task WriteNoContentAsync(this HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }
}
