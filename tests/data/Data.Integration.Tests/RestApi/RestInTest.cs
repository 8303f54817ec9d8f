using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.RestProxy;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi;

/// <summary>A REST proxy on a test broker, with an in-memory schema registry and an HTTP client.</summary>
internal sealed class RestInTest : IAsyncDisposable
{
    private readonly RestServer _server;

    private RestInTest(MilenaClient client, RestServer server)
    {
        Client = client;
        _server = server;
        Http = new HttpClient { BaseAddress = server.Address, Timeout = Wait.Timeout };
    }

    /// <summary>Bypasses the proxy, so that a test can prepare data and check the effects of HTTP requests.</summary>
    public MilenaClient Client { get; }

    public HttpClient Http { get; }

    public MemoryRegistry Schemas { get; } = new();

    /// <summary>The proxy's base URL, without a trailing slash.</summary>
    public string Url => _server.Address.ToString().TrimEnd('/');

    /// <param name="options">
    /// The proxy's options. The default has a long read timeout, so that reads return records even on a slow machine.
    /// </param>
    /// <param name="client">The client that the proxy uses, or null to create one.</param>
    public static async Task<RestInTest> StartAsync(
        MilenaTestBroker broker, RestOptions? options = null, MilenaClient? client = null)
    {
        options ??= new RestOptions { ReadTimeout = TimeSpan.FromMinutes(1) };
        var rest = new RestInTest(
            client ?? broker.CreateClient(),
            await RestServer.BindAsync(
                new IPEndPoint(IPAddress.Loopback, 0), options, new LoggerFactory([new UnreadLogs()])));
        rest._server.Open(rest.Client, rest.Schemas);
        return rest;
    }

    public Task<Response> GetAsync(string path, string? accept = null) =>
        SendAsync(HttpMethod.Get, path, accept: accept);

    public Task<Response> PostAsync(string path, JsonNode body, string mediaType = "application/json") =>
        SendAsync(HttpMethod.Post, path, body.ToJsonString(), mediaType);

    public Task<Response> PutAsync(string path, JsonNode body) => SendAsync(HttpMethod.Put, path, body.ToJsonString());

    public Task<Response> DeleteAsync(string path) => SendAsync(HttpMethod.Delete, path);

    /// <param name="path">Sent as it is, with its encoded characters.</param>
    public async Task<Response> SendAsync(
        HttpMethod method,
        string path,
        string? body = null,
        string mediaType = "application/json",
        string? accept = null)
    {
        using var request = new HttpRequestMessage(method, new Uri(Url + path));
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, mediaType);
        if (accept is not null)
        {
            request.Headers.TryAddWithoutValidation("Accept", accept);
        }

        using var response = await Http.SendAsync(request);
        return new Response(
            (int)response.StatusCode,
            await response.Content.ReadAsStringAsync(),
            response.Content.Headers.ContentType?.MediaType,
            response.Headers.Location);
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await _server.DisposeAsync();
        await Client.DisposeAsync();
    }
}

internal sealed record Response(int Status, string Text, string? MediaType, Uri? Location)
{
    public JsonNode Json => JsonNode.Parse(Text)!;

    /// <summary>Asserts the status and returns the parsed body.</summary>
    public JsonNode Expect(int status)
    {
        Assert.True(Status == status, $"{Status}: {Text}");
        return Text.Length == 0 ? new JsonObject() : Json;
    }

    /// <summary>
    /// Asserts the error code and the HTTP status (the code's first three digits). Returns the message.
    /// </summary>
    public string AssertError(int code)
    {
        Assert.Equal((code, code > 999 ? code / 100 : code), ((int?)Json["error_code"], Status));
        return (string)Json["message"]!;
    }
}
