using Duende.IdentityModel.Client;
using Milena.Platform;

namespace Milena.OAuth;

/// <summary>Sends requests to OAuth 2.0 providers, within limits and without redirects. Thread-safe.</summary>
/// <param name="timeout">Limits each request, from connecting to the response's last byte.</param>
internal sealed class OAuthClient(HttpHandlerOptions connection, TimeSpan timeout) : IDisposable
{
    private const int MaxResponseBytes = 1 << 20;

    private readonly HttpClient _http = HttpClientFactory.CreateClient(
        new Utf8Responses(
            HttpClientFactory.CreateHandler(connection with { FollowsRedirects = false, KeepsCookies = false })),
        new HttpClientOptions { Timeout = Timeout.InfiniteTimeSpan, MaxResponseBytes = MaxResponseBytes });

    /// <param name="request">
    /// The library's request for a grant, with its <see cref="HttpRequestMessage.RequestUri"/>. A plain
    /// <see cref="ProtocolRequest"/> is sent as it is: for a document, or a service that departs from the standard.
    /// </param>
    /// <returns>The response, whatever its status.</returns>
    /// <exception cref="OAuthException">There is no complete response.</exception>
    public async Task<OAuthResponse> SendAsync(ProtocolRequest request, CancellationToken cancellation)
    {
        // The rest of a URL may contain secrets.
        var provider = request.RequestUri!.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);
        var secrets = CollectSecrets(request);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        ProtocolResponse response;
        try
        {
            response = await DispatchAsync(request, deadline.Token).ConfigureAwait(false);
        }
        catch (Exception e)
            when (e is HttpRequestException or IOException or InvalidDataException or OperationCanceledException)
        {
            response = ProtocolResponse.FromException<ProtocolResponse>(e);
        }

        if (response.HttpResponse is not null)
        {
            return new OAuthResponse(response, secrets);
        }

        cancellation.ThrowIfCancellationRequested();
        var failure = response.Exception!;
        if (failure is HttpRequestException { HttpRequestError: HttpRequestError.ConfigurationLimitExceeded })
        {
            throw new OAuthException(
                $"{provider} responds with more than {MaxResponseBytes >> 20} MiB.", isTemporary: false, failure);
        }

        var reason = failure is OperationCanceledException
            ? $"it does not respond within {timeout.TotalSeconds:0.###} s"
            : secrets.Hide(failure.GetBaseException().Message.TrimEnd('.'));
        throw new OAuthException($"{provider} cannot be reached: {reason}.", isTemporary: true, failure);
    }

    public void Dispose() => _http.Dispose();

    private static Redactor CollectSecrets(ProtocolRequest request)
    {
        var secrets = new Redactor();
        secrets.Add(request.ClientSecret);
        secrets.Add(request switch
        {
            PasswordTokenRequest grant => grant.Password,
            RefreshTokenRequest grant => grant.RefreshToken,
            DeviceTokenRequest grant => grant.DeviceCode,
            TokenRevocationRequest revocation => revocation.Token,
            _ => request.Parameters["assertion"].FirstOrDefault(),
        });
        return secrets;
    }

    private async Task<ProtocolResponse> DispatchAsync(ProtocolRequest request, CancellationToken cancellation) =>
        request switch
        {
            ClientCredentialsTokenRequest grant =>
                await _http.RequestClientCredentialsTokenAsync(grant, cancellation).ConfigureAwait(false),
            PasswordTokenRequest grant =>
                await _http.RequestPasswordTokenAsync(grant, cancellation).ConfigureAwait(false),
            RefreshTokenRequest grant =>
                await _http.RequestRefreshTokenAsync(grant, cancellation).ConfigureAwait(false),
            DeviceTokenRequest grant => await _http.RequestDeviceTokenAsync(grant, cancellation).ConfigureAwait(false),
            TokenRequest grant => await _http.RequestTokenAsync(grant, cancellation).ConfigureAwait(false),
            DeviceAuthorizationRequest device =>
                await _http.RequestDeviceAuthorizationAsync(device, cancellation).ConfigureAwait(false),
            TokenRevocationRequest revocation =>
                await _http.RevokeTokenAsync(revocation, cancellation).ConfigureAwait(false),
            _ => await SendAsItIsAsync(request, cancellation).ConfigureAwait(false),
        };

    private async Task<ProtocolResponse> SendAsItIsAsync(ProtocolRequest request, CancellationToken cancellation)
    {
        request.Prepare();
        var response = await _http.SendAsync(request, cancellation).ConfigureAwait(false);
        return await ProtocolResponse.FromHttpResponseAsync<ProtocolResponse>(response).ConfigureAwait(false);
    }

    /// <summary>JSON is UTF-8. The library would fail on an unknown charset, such as <c>utf8</c>.</summary>
    private sealed class Utf8Responses(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            response.Content.Headers.ContentType?.CharSet = null;
            return response;
        }
    }
}
