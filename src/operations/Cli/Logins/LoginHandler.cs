namespace Milena.Cli.Logins;

/// <summary>Adds the token of a saved login to requests for its services, unless they have other credentials.</summary>
/// <remarks>.NET removes the header when it follows a redirect.</remarks>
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
