using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Cli.Logins;
using Milena.Operations;
using Milena.Platform;

namespace Milena.Cli.Services;

/// <summary>Asks a <see cref="Service"/> over HTTP: Milena's, or any other with Confluent's paths.</summary>
internal sealed class ServiceClient : IDisposable
{
    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(30);

    private readonly HttpClient _http;
    private readonly Service _service;
    private readonly Uri _address;
    private readonly WaitIndicator _waitIndicator;

    /// <param name="url">Null to find it by the settings. A user and a password in it are sent along.</param>
    /// <param name="settings">
    /// The certificates to trust, and the login if the address has none; null for neither.
    /// </param>
    /// <param name="timeout">For each request; null for 30 s.</param>
    /// <exception cref="CommandException">The address is not an HTTP URL, or a setting is invalid.</exception>
    public ServiceClient(
        Service service, string? url, Terminal terminal, ClientSettings? settings = null, TimeSpan? timeout = null)
    {
        url ??= ServiceUrls.FindOrDefault(service, settings ?? ClientSettings.None, terminal);
        _service = service;
        _waitIndicator = new WaitIndicator(terminal);
        if (!Uri.TryCreate(url.TrimEnd('/') + "/", UriKind.Absolute, out var address)
            || address.Scheme is not ("http" or "https"))
        {
            var shownUrl = Redactor.HideUserInfo(url);
            throw new CommandException($"'{shownUrl}' is no URL for {service.Option}, such as {service.Address}.");
        }

        _http = ServiceHttp.Open(address, settings ?? ClientSettings.None);
        _http.Timeout = timeout ?? Timeout;
        LogsIn = _http.DefaultRequestHeaders.Authorization is not null
            || LoginStore.ForCurrentUser.Find(address) is not null
            || HasClientCertificate(address, settings);
        // Remove the credentials, because error messages print the address.
        _address = new UriBuilder(address) { UserName = "", Password = "" }.Uri;
    }

    /// <summary>Whether requests name a user. The service then lists only what that user may see.</summary>
    public bool LogsIn { get; }

    /// <inheritdoc cref="RequestAsync(HttpMethod, string, JsonNode?, CancellationToken)"/>
    public Task<string> RequestAsync(string path, JsonNode? body = null) =>
        RequestAsync(body is null ? HttpMethod.Get : HttpMethod.Post, path, body);

    /// <param name="path">Below the server's address, with its names encoded.</param>
    /// <param name="body">Null for none.</param>
    /// <returns>The body of the response.</returns>
    /// <exception cref="RejectedException">The server rejects the request.</exception>
    /// <exception cref="CommandException">
    /// There is no response, or it does not come from this kind of service.
    /// </exception>
    public async Task<string> RequestAsync(
        HttpMethod method, string path, JsonNode? body = null, CancellationToken cancellation = default)
    {
        using var request = new HttpRequestMessage(method, new Uri(_address, path));
        request.Content = body is null
            ? null
            : new StringContent(body.ToJsonString(), Encoding.UTF8, _service.MediaType);
        using var waitNotice = _waitIndicator.BeginWait($"{_address}");
        try
        {
            using var response = await _http.SendAsync(request, cancellation).ConfigureAwait(false);
            var text = await response.Content.ReadAsStringAsync(cancellation).ConfigureAwait(false);
            if (response.IsSuccessStatusCode)
            {
                return text;
            }

            var message = ParseErrorMessage(text);
            if (response.StatusCode == HttpStatusCode.Unauthorized)
            {
                throw CreateAuthenticationError(request, response);
            }

            if (message is not null && IsRejection(response.StatusCode))
            {
                throw new RejectedException(message);
            }

            throw new CommandException(
                $"{_address} responds with status {(int)response.StatusCode}: {message ?? response.ReasonPhrase}",
                ExitCodes.Unreachable);
        }
        catch (Exception e)
            when (e is HttpRequestException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            var reason = e is HttpRequestException ? e.Message : $"no response within {_http.Timeout.TotalSeconds} s";
            throw new CommandException(
                $"The {_service.Name} {_address} cannot be reached: {reason}", ExitCodes.Unreachable);
        }
    }

    /// <summary>
    /// As <see cref="RequestAsync(HttpMethod, string, JsonNode?, CancellationToken)"/>, for a response that is JSON.
    /// </summary>
    public async Task<JsonNode> RequestJsonAsync(string path, CancellationToken cancellation = default)
    {
        var text = await RequestAsync(HttpMethod.Get, path, cancellation: cancellation).ConfigureAwait(false);
        try
        {
            return JsonNode.Parse(text) ?? throw new JsonException();
        }
        catch (JsonException)
        {
            throw new CommandException($"The server at {_address} is no {_service.Name}.", ExitCodes.Unreachable);
        }
    }

    public void Dispose() => _http.Dispose();

    private static bool HasClientCertificate(Uri address, ClientSettings? settings) =>
        address.Scheme == Uri.UriSchemeHttps && settings?.ServiceTls.Current.Identity is not null;

    private static bool IsRejection(HttpStatusCode status) =>
        status is HttpStatusCode.BadRequest or HttpStatusCode.Forbidden or HttpStatusCode.NotFound
            or HttpStatusCode.Conflict or HttpStatusCode.UnprocessableEntity;

    private CommandException CreateAuthenticationError(HttpRequestMessage request, HttpResponseMessage response)
    {
        var problem = request.Headers.Authorization is null ? "requires authentication" : "rejects the credentials";
        var message = $"{_address} {problem}: give it a file with basic.auth.user.info=NAME:PASSWORD by --config.";
        if (response.Headers.WwwAuthenticate.Any(challenge => challenge.Scheme == "Bearer"))
        {
            message += $" For single sign-on, give 'milena login' this address with {_service.Option}.";
        }

        return new CommandException(message, ExitCodes.Failure);
    }

    /// <summary>The message of an error response; null if the text does not have the service's error format.</summary>
    private static string? ParseErrorMessage(string text)
    {
        try
        {
            return JsonNode.Parse(text) is JsonObject error && error.ContainsKey("error_code")
                ? (string?)error["message"]
                : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
