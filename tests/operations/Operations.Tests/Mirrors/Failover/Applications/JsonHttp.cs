using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Host.Modules;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

internal static class JsonHttp
{
    /// <summary>Sends a request to one of the site's services over a new connection.</summary>
    /// <exception cref="HttpRequestException">The service responds with an error.</exception>
    public static async Task<JsonNode?> SendAsync(
        this Site site, ServicePort service, HttpMethod method, string path, JsonNode? body = null)
    {
        using var http = new HttpClient { BaseAddress = site.UrlOf(service), Timeout = Wait.Timeout };
        using var request = new HttpRequestMessage(method, path)
        {
            Content = body is null ? null : JsonContent.Create(body),
        };
        if (site.ServiceLogin is { } login)
        {
            var encoded = Convert.ToBase64String(Encoding.UTF8.GetBytes(login));
            request.Headers.Authorization = new AuthenticationHeaderValue("Basic", encoded);
        }

        using var response = await http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        if (!response.IsSuccessStatusCode)
        {
            throw new HttpRequestException($"{method} {path}: {text}", null, response.StatusCode);
        }

        return text.Length == 0 ? null : JsonNode.Parse(text);
    }
}
