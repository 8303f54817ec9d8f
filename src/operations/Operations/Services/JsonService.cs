using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Milena.Operations.Services;

/// <summary>A client for a JSON HTTP service, such as a schema registry or a Connect worker.</summary>
/// <param name="name">The service's name in error messages, such as "The schema registry".</param>
/// <param name="mediaType">The media type of requests.</param>
public sealed class JsonService(HttpClient http, Uri address, string name, string mediaType)
{
    private readonly Uri _address = new(address.AbsoluteUri.TrimEnd('/') + "/");

    /// <param name="path">The URL-encoded path, relative to the service's address.</param>
    /// <param name="body">Null for none.</param>
    /// <returns>Null where the response has no body.</returns>
    /// <exception cref="ServiceException">The service refuses.</exception>
    /// <exception cref="HttpRequestException">There is no response.</exception>
    public async Task<JsonNode?> SendAsync(
        HttpMethod method, string path, JsonNode? body, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(method, new Uri(_address, path));
        request.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue("application/json"));
        request.Content = body is null ? null : new StringContent(body.ToJsonString(), Encoding.UTF8, mediaType);
        using var response = await http.SendAsync(request, cancellation).ConfigureAwait(false);
        var text = await response.Content.ReadAsStringAsync(cancellation).ConfigureAwait(false);
        var node = ParseBody(text, out var isJson);
        if (!response.IsSuccessStatusCode)
        {
            var error = node as JsonObject;
            if (error?["error_code"] is not JsonValue errorCode || !errorCode.TryGetValue<int>(out var code))
            {
                code = (int)response.StatusCode;
            }

            var message = (error?["message"] as JsonValue)?.ToString();
            throw new ServiceException(code, message ?? $"{name} responds with status {(int)response.StatusCode}.");
        }

        if (!isJson)
        {
            throw new ServiceException(
                (int)response.StatusCode, $"{name} responds with something else than JSON. Is {_address} its address?");
        }

        return node;
    }

    public Task<JsonNode?> GetAsync(string path, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Get, path, null, cancellation);

    private static JsonNode? ParseBody(string text, out bool isJson)
    {
        try
        {
            isJson = true;
            return text.Length == 0 ? null : JsonNode.Parse(text);
        }
        catch (JsonException)
        {
            isJson = false;
            return null;
        }
    }
}
