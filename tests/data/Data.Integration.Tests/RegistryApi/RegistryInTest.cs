using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.SchemaRegistry;
using Milena.Schemas;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>A registry on a test's broker, and a client that speaks plain HTTP with it.</summary>
internal sealed class RegistryInTest : IAsyncDisposable
{
    public const string MediaType = "application/vnd.schemaregistry.v1+json";

    private readonly MilenaClient _client;
    private readonly RegistryServer _server;

    private RegistryInTest(MilenaClient client, RegistryServer server, string topic)
    {
        _client = client;
        _server = server;
        Topic = topic;
        Http = new HttpClient { BaseAddress = server.Address, Timeout = Wait.Timeout };
        // Identify as an old Java client, which gets minimal responses that are easy to compare as text.
        Http.DefaultRequestHeaders.UserAgent.ParseAdd("Java/1.8.0_202");
    }

    /// <summary>
    /// Options with a stopped clock. With the real clock, a read that takes two seconds on a busy machine would fall
    /// back to the in-memory state and miss the writes of other registries.
    /// </summary>
    public static RegistryOptions WithoutTimeouts =>
        new() { Time = new FakeTimeProvider(), WriteTimeout = Wait.Timeout };

    public HttpClient Http { get; }

    public string Topic { get; }

    public ISchemaRegistry Schemas => _server.Schemas;

    public LocalRegistry Local => (LocalRegistry)_server.Schemas;

    public string Url => _server.Address.ToString().TrimEnd('/');

    /// <param name="topic">The schemas topic, or null to use a new one.</param>
    public static async Task<RegistryInTest> StartAsync(
        MilenaTestBroker broker, string? topic = null, RegistryOptions? options = null, ILoggerFactory? logs = null)
    {
        topic ??= $"_schemas-{Guid.NewGuid():N}";
        // As in a node, a metadata request does not create the topic.
        var client = broker.CreateClient(new ClientOptions { AllowTopicCreation = false });
        options = (options ?? WithoutTimeouts) with { Topic = topic };
        return new RegistryInTest(
            client,
            await RegistryServer.StartAsync(new IPEndPoint(IPAddress.Loopback, 0), client, options, logs),
            topic);
    }

    public IReadOnlyList<Model.ServiceWarning> ListWarnings() => _server.ListWarnings();

    public Task<Response> GetAsync(string path) => SendAsync(HttpMethod.Get, path);

    public Task<Response> PostAsync(string path, JsonNode body) =>
        SendAsync(HttpMethod.Post, path, body.ToJsonString());

    public Task<Response> PutAsync(string path, JsonNode body) => SendAsync(HttpMethod.Put, path, body.ToJsonString());

    public Task<Response> DeleteAsync(string path) => SendAsync(HttpMethod.Delete, path);

    /// <param name="path">Sent as it is, with its encoded characters.</param>
    public async Task<Response> SendAsync(
        HttpMethod method, string path, string? body = null, string mediaType = MediaType)
    {
        using var request = new HttpRequestMessage(method, new Uri(Url + path));
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, mediaType);
        using var response = await Http.SendAsync(request);
        return new Response(
            (int)response.StatusCode,
            await response.Content.ReadAsStringAsync(),
            response.Content.Headers.ContentType?.MediaType);
    }

    /// <returns>The schema's id.</returns>
    public async Task<int> RegisterAsync(string subject, string schema)
    {
        var response = await PostAsync($"/subjects/{subject}/versions", Body(schema));
        Assert.True(response.Status == 200, response.Text);
        return (int)response.Json["id"]!;
    }

    public static JsonObject Body(string schema) => new() { ["schema"] = schema };

    /// <summary>Builds the schema of an Avro record.</summary>
    /// <param name="fields">The fields, each given as JSON or as <c>name:type</c>.</param>
    public static string Record(string name, params string[] fields)
    {
        return $$"""{"type":"record","name":"{{name}}","fields":[{{string.Join(',', fields.Select(FormatField))}}]}""";

        static string FormatField(string field)
        {
            if (field.StartsWith('{'))
            {
                return field;
            }

            var parts = field.Split(':');
            return $$"""{"name":"{{parts[0]}}","type":"{{parts[1]}}"}""";
        }
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await _server.DisposeAsync();
        await _client.DisposeAsync();
    }
}

internal sealed record Response(int Status, string Text, string? MediaType)
{
    public JsonNode Json => JsonNode.Parse(Text)!;

    public IEnumerable<int> Numbers => Json.AsArray().Select(node => (int)node!);

    public IEnumerable<string> Texts => Json.AsArray().Select(node => (string)node!);

    /// <summary>
    /// Asserts the error code and the HTTP status (the code's first three digits). Returns the message.
    /// </summary>
    public string AssertError(int code)
    {
        Assert.Equal((code, code > 999 ? code / 100 : code), ((int?)Json["error_code"], Status));
        return (string)Json["message"]!;
    }
}
