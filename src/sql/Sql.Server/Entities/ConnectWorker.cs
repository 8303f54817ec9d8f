using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Milena.Http;
using Milena.Platform;

namespace Milena.Sql.Server.Entities;

/// <summary>Calls a Kafka Connect worker through its REST API.</summary>
internal sealed class ConnectWorker : IConnectWorker, IDisposable
{
    private const int Unavailable = 50300;
    private const int MaxResponseBytes = 64 << 20;

    private readonly HttpClient _http;
    private readonly Uri _address;

    /// <param name="address">
    /// The worker's base URL, such as <c>http://127.0.0.1:8083</c>. If the URL has a path, it prefixes every API path.
    /// If it has a user name and password, they are sent with basic authentication.
    /// </param>
    /// <param name="timeout">
    /// Null for 5 seconds, which is the default of <c>ksql.connect.request.timeout.ms</c>.
    /// </param>
    /// <param name="handler">
    /// Sends the requests, and is disposed with this object; null for the default handler.
    /// </param>
    public ConnectWorker(Uri address, TimeSpan? timeout = null, HttpMessageHandler? handler = null)
    {
        // A wildcard listen address cannot be a destination, so use the loopback address.
        var host = address.Host is "0.0.0.0" or "[::]" ? "127.0.0.1" : address.Host;
        var withoutLogin = new UriBuilder(address) { UserName = "", Password = "", Host = host }.Uri;
        _address = new Uri(withoutLogin.AbsoluteUri.TrimEnd('/') + "/");
        _http = HttpClientFactory.CreateClient(
            handler ?? HttpClientFactory.CreateHandler(HttpHandlerOptions.RuntimeDefaults),
            new HttpClientOptions
            {
                Timeout = timeout ?? TimeSpan.FromSeconds(5),
                MaxResponseBytes = MaxResponseBytes,
            });
        if (address.UserInfo.Length > 0)
        {
            _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue(
                "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(Uri.UnescapeDataString(address.UserInfo))));
        }
    }

    public Task<IReadOnlyList<string>> ListAsync(CancellationToken cancellation) =>
        SendAsync(HttpMethod.Get, "connectors", null, ConnectJson.Default.IReadOnlyListString, cancellation);

    public Task<ConnectorInfo> DescribeAsync(string connector, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Get, BuildConnectorPath(connector), null, ConnectJson.Default.ConnectorInfo, cancellation);

    public Task<ConnectorStatus> StatusAsync(string connector, CancellationToken cancellation) =>
        SendAsync(
            HttpMethod.Get,
            BuildConnectorPath(connector) + "/status",
            null,
            ConnectJson.Default.ConnectorStatus,
            cancellation);

    public async Task<IReadOnlyList<string>> TopicsAsync(string connector, CancellationToken cancellation)
    {
        var response = await SendAsync(
            HttpMethod.Get,
            BuildConnectorPath(connector) + "/topics",
            null,
            ConnectJson.Default.DictionaryStringUsedTopics,
            cancellation);
        return response.GetValueOrDefault(connector)?.Topics ?? [];
    }

    public async Task<IReadOnlyList<ConnectorPluginEntity>> ListPluginsAsync(CancellationToken cancellation)
    {
        var plugins = await SendAsync(
            HttpMethod.Get, "connector-plugins", null, ConnectJson.Default.IReadOnlyListPlugin, cancellation);
        return
        [
            .. plugins.Select(
                plugin => new ConnectorPluginEntity(plugin.Class, plugin.Type ?? "unknown", plugin.Version)),
        ];
    }

    public Task<ConnectorInfo> CreateAsync(
        string connector, IReadOnlyDictionary<string, string> config, CancellationToken cancellation) =>
        SendAsync(
            HttpMethod.Post,
            "connectors",
            JsonContent.Create(new NewConnector(connector, config), ConnectJson.Default.NewConnector),
            ConnectJson.Default.ConnectorInfo,
            cancellation);

    public Task DeleteAsync(string connector, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Delete, BuildConnectorPath(connector), null, cancellation);

    public void Dispose() => _http.Dispose();

    private static string BuildConnectorPath(string connector) => "connectors/" + Uri.EscapeDataString(connector);

    private async Task<T> SendAsync<T>(
        HttpMethod method, string path, HttpContent? body, JsonTypeInfo<T> type, CancellationToken cancellation)
    {
        var response = await SendAsync(method, path, body, cancellation);
        try
        {
            return JsonSerializer.Deserialize(response, type) ?? throw new JsonException("it is null");
        }
        catch (JsonException e)
        {
            throw new RejectedException(
                Unavailable, $"The server at {_address} is no worker of Kafka Connect: {e.Message}", e);
        }
    }

    private async Task<byte[]> SendAsync(
        HttpMethod method, string path, HttpContent? body, CancellationToken cancellation)
    {
        try
        {
            using var request = new HttpRequestMessage(method, new Uri(_address, path)) { Content = body };
            using var response = await _http.SendAsync(request, cancellation);
            var result = await response.Content.ReadAsByteArrayAsync(cancellation);
            if (!response.IsSuccessStatusCode)
            {
                throw new RejectedException(
                    (int)response.StatusCode * 100,
                    ParseErrorMessage(result) ?? $"The worker responds with status {(int)response.StatusCode}.");
            }

            return result;
        }
        catch (Exception e)
            when (e is HttpRequestException
                || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            var reason = e is HttpRequestException
                ? e.Message
                : $"it took longer than {_http.Timeout.TotalSeconds:0.#} seconds";
            throw new RejectedException(Unavailable, $"Kafka Connect does not respond at {_address}: {reason}", e);
        }
    }

    private static string? ParseErrorMessage(byte[] response)
    {
        try
        {
            return JsonSerializer.Deserialize(response, ConnectJson.Default.ConnectError)?.Message;
        }
        catch (JsonException)
        {
            // A proxy may respond with something other than JSON. The caller then reports only the status.
            return null;
        }
    }
}

internal sealed record NewConnector(string Name, IReadOnlyDictionary<string, string> Config);

internal sealed record UsedTopics(IReadOnlyList<string>? Topics);

internal sealed record Plugin([property: JsonRequired] string Class, string? Type, string? Version);

internal sealed record ConnectError(string? Message);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(IReadOnlyList<string>))]
[JsonSerializable(typeof(IReadOnlyList<Plugin>))]
[JsonSerializable(typeof(Dictionary<string, UsedTopics>))]
[JsonSerializable(typeof(ConnectorInfo))]
[JsonSerializable(typeof(ConnectorStatus))]
[JsonSerializable(typeof(ConnectError))]
[JsonSerializable(typeof(NewConnector))]
internal sealed partial class ConnectJson : JsonSerializerContext;
