using System.Globalization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http;
using Milena.RestProxy.V3.Resources;

namespace Milena.RestProxy.V3;

/// <summary>A request under <c>/v3/clusters</c>, with helpers to read its parameters and to respond.</summary>
internal sealed record ClusterRequest(HttpContext Http, MilenaClient Client, string ClusterId)
{
    private Place? _cluster;

    /// <summary>The cluster's URL and resource name, as the client sees them.</summary>
    public Place Cluster => _cluster ??= Place.Clusters(Http.Request).AppendItem(collection: null, "kafka", ClusterId);

    public AdminClient Admin => Client.Admin;

    /// <summary>Cancelled when the client disconnects.</summary>
    public CancellationToken Cancellation => Http.RequestAborted;

    public string Topic => GetPathValue("topic_name");

    /// <summary>Returns a route parameter.</summary>
    public string GetPathValue(string name) => Http.PathValue(name)!;

    /// <summary>Returns a route parameter as a number.</summary>
    /// <exception cref="RejectedException">The value is not a number, so the resource cannot exist.</exception>
    public int GetPathNumber(string name)
    {
        if (!int.TryParse(GetPathValue(name), NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            throw V3Errors.NotFound($"'{GetPathValue(name)}' is no number: there is no such {name}.");
        }

        return number;
    }

    /// <summary>Returns the last value of a query parameter; null if it is absent.</summary>
    public string? GetQueryValue(string name) =>
        Http.Request.Query.TryGetValue(name, out var values) ? values[^1] : null;

    /// <exception cref="RejectedException">It is neither true nor false.</exception>
    public bool GetQueryFlag(string name)
    {
        var text = GetQueryValue(name);
        if (string.IsNullOrEmpty(text))
        {
            return false;
        }

        if (!bool.TryParse(text, out var flag))
        {
            throw V3Errors.BadRequest($"{name}={text} is neither true nor false.");
        }

        return flag;
    }

    /// <exception cref="RejectedException">The body is missing, or does not match the expected type.</exception>
    public ValueTask<T> ReadBodyAsync<T>(JsonTypeInfo<T> type)
    {
        // Only in HTTP/1.1 does the lack of Content-Length and Transfer-Encoding mean that there is no body.
        var announcesNoBody = Http.Request is { ContentLength: null or 0, Headers.TransferEncoding.Count: 0 };
        if (announcesNoBody && Http.Request.Protocol == "HTTP/1.1")
        {
            throw V3Errors.InvalidPayload("The request's body is empty.");
        }

        return Http.ReadJsonAsync(type);
    }

    public Task RespondAsync<T>(T value, JsonTypeInfo<T> type, int status = StatusCodes.Status200OK) =>
        Http.WriteJsonAsync(value, type, status);

    public Task RespondNoContentAsync()
    {
        Http.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }
}
