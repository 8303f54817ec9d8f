using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Platform;

namespace Milena.Connectors.ClickHouse;

/// <summary>
/// An error that does not come from ClickHouse itself, but from a proxy or load balancer in front of it.
/// </summary>
internal sealed class ProxyException(HttpResponseMessage response, string text)
    : HttpRequestException($"HTTP {(int)response.StatusCode} {text}", null, response.StatusCode)
{
    public TimeSpan RetryAfter { get; } = HttpRetry.RetryAfterOf(response);
}

/// <summary>A server, over its HTTP interface.</summary>
internal sealed partial class ClickHouseServer : IDisposable
{
    private const int MaxReasonLength = 500;
    private const int AuthenticationFailedCode = 516;

    private readonly HttpClient _http;
    private readonly Dictionary<string, string> _settings;
    private Dictionary<string, string>? _serverSettings;

    public ClickHouseServer(ConfigValues config)
    {
        var scheme = config.GetBoolean(ClickHouseSinkConnector.Ssl) ? "https" : "http";
        Database = config.GetString(ClickHouseSinkConnector.Database);
        var host = config.GetString(ClickHouseSinkConnector.Host);
        var port = config.GetInt(ClickHouseSinkConnector.Port);
        _http = HttpClientFactory.CreateClient(new HttpHandlerOptions(), new HttpClientOptions
        {
            BaseAddress = new UriBuilder(scheme, host, port).Uri,
            Timeout = TimeSpan.FromSeconds(config.GetInt(ClickHouseSinkConnector.Timeout)),
        });
        _http.DefaultRequestHeaders.TryAddWithoutValidation(
            "X-ClickHouse-User", config.GetString(ClickHouseSinkConnector.User));
        if (config.Find(ClickHouseSinkConnector.Secret) is { Length: > 0 } password)
        {
            _http.DefaultRequestHeaders.TryAddWithoutValidation("X-ClickHouse-Key", password);
        }

        // Only this setting makes the server read times with a zone. The user's settings come last, so they can
        // override it.
        _settings = ClickHouseSinkConnector.ParsePairs(config, ClickHouseSinkConnector.ServerSettings)
            .Prepend(KeyValuePair.Create("date_time_input_format", "best_effort"))
            .GroupBy(pair => pair.Key)
            .ToDictionary(group => Uri.EscapeDataString(group.Key), group => Uri.EscapeDataString(group.Last().Value));
    }

    public string Name => _http.BaseAddress!.GetLeftPart(UriPartial.Authority);

    public string Database { get; }

    /// <summary>
    /// Whether the server's version has a setting. Older servers refuse settings that they do not know.
    /// </summary>
    public async ValueTask<bool> HasSettingAsync(string name, CancellationToken cancellation) =>
        await FindSettingAsync(name, cancellation) is not null;

    /// <returns>The value that a setting has for this connector; null if the server does not know it.</returns>
    public async ValueTask<string?> FindSettingAsync(string name, CancellationToken cancellation)
    {
        _serverSettings ??= (await QueryAsync("SELECT name, value FROM system.settings", cancellation))
            .ToDictionary(row => row[0], row => row[^1]);
        return _serverSettings.GetValueOrDefault(name);
    }

    /// <summary>Runs a query and returns its rows as strings.</summary>
    public async Task<IReadOnlyList<IReadOnlyList<string>>> QueryAsync(string query, CancellationToken cancellation)
    {
        using var response = JsonDocument.Parse(
            await SendAsync(System.Text.Encoding.UTF8.GetBytes($"{query} FORMAT JSONCompact"), "", cancellation));
        return
        [
            .. response.RootElement.GetProperty("data").EnumerateArray()
                .Select(row => (IReadOnlyList<string>)[.. row.EnumerateArray().Select(value => value.ToString())])
        ];
    }

    /// <param name="settings">Settings that override others for this statement: <c>&amp;name=value</c>.</param>
    /// <exception cref="ClickHouseException">The server responds with an error.</exception>
    /// <exception cref="HttpRequestException">
    /// There is no response, or it comes from something else, such as a proxy.
    /// </exception>
    public async Task<byte[]> SendAsync(ReadOnlyMemory<byte> statement, string settings, CancellationToken cancellation)
    {
        using var content = new ReadOnlyMemoryContent(statement);
        var commonSettings = string.Concat(_settings
            .Where(pair => !settings.Contains($"&{pair.Key}=", StringComparison.Ordinal))
            .Select(pair => $"&{pair.Key}={pair.Value}"));
        using var response = await _http.PostAsync(
            $"/?database={Uri.EscapeDataString(Database)}{commonSettings}{settings}", content, cancellation);
        var result = await response.Content.ReadAsByteArrayAsync(cancellation);
        if (response.IsSuccessStatusCode)
        {
            return result;
        }

        if ((int)response.StatusCode is >= 300 and < 400)
        {
            throw new ConnectException(
                $"{Name} responds with a redirect (HTTP {(int)response.StatusCode}), which is not followed, to protect "
                + "the password. Set hostname, port and ssl to the server's own address.");
        }

        var text = System.Text.Encoding.UTF8.GetString(result).Trim();
        var error = ErrorCodePattern().Match(text);
        if (error.Success)
        {
            throw new ClickHouseException(int.Parse(error.Groups[1].Value, CultureInfo.InvariantCulture), text);
        }

        text = text[..Math.Min(text.Length, MaxReasonLength)];
        if (response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
        {
            throw new ClickHouseException(AuthenticationFailedCode, $"HTTP {(int)response.StatusCode} {text}");
        }

        throw new ProxyException(response, text);
    }

    public void Dispose() => _http.Dispose();

    [GeneratedRegex(@"^Code: (\d{1,5})[.,]")]
    private static partial Regex ErrorCodePattern();
}
