namespace Milena.Cli.Logins;

/// <summary>
/// Adds a saved login's bearer token to requests for that login's services that have no credentials yet.
/// </summary>
/// <remarks>
/// A redirect cannot leak the token, because .NET removes the Authorization header when it follows one.
/// </remarks>
internal sealed class LoginHandler(LoginStore logins, HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (request.Headers.Authorization is null && logins.Find(request.RequestUri!) is { } login)
        {
            request.Headers.Authorization = new("Bearer", await logins.GetTokenAsync(login).ConfigureAwait(false));
        }

        return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
    }
}
