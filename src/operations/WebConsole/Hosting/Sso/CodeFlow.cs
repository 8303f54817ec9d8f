using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Authentication.OpenIdConnect;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Milena.Http;
using Milena.Operations.Oidc;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Hosting.Sso;

/// <summary>
/// Logs users in with the OpenID Connect code flow. ASP.NET Core's handler takes care of PKCE, state and nonce.
/// </summary>
internal sealed class CodeFlow(SsoProvider provider, SsoSessions sessions)
{
    private const string CallbackPath = "/sso/callback";

    /// <summary>
    /// The session cookie's name. It includes the port, because browsers share cookies between the ports of a host.
    /// The <c>__Host-</c> prefix prevents other hosts in the domain from setting the cookie.
    /// </summary>
    public string CookieName => $"{(HasTls ? "__Host-" : "")}milena-session-{Settings.Url.Port}";

    public string RedirectUri => new Uri(Settings.Url, CallbackPath).AbsoluteUri;

    private SsoSettings Settings => provider.Options.Settings;

    private bool HasTls => Settings.Url.Scheme == Uri.UriSchemeHttps;

    public void AddServices(IServiceCollection services)
    {
        services.AddAuthentication(CookieAuthenticationDefaults.AuthenticationScheme)
            .AddCookie(options =>
            {
                options.Cookie.Name = CookieName;
                options.Cookie.Path = "/";
                SetCookiePolicy(options.Cookie);
            })
            .AddOpenIdConnect(ConfigureOpenIdConnect);
        // The handler would log the provider's errors unredacted. This class reports them instead.
        services.AddTransient(serviceProvider => new OpenIdConnectHandler(
            serviceProvider.GetRequiredService<IOptionsMonitor<OpenIdConnectOptions>>(),
            NullLoggerFactory.Instance,
            HtmlEncoder.Default,
            UrlEncoder.Default));
    }

    /// <param name="returnPath">The page that the user gets after the login.</param>
    public async Task BeginAsync(HttpContext context, string returnPath)
    {
        try
        {
            // Run discovery on every login, so that the user sees an error instead of a hanging redirect if the
            // provider is down.
            var discovery = await provider.Client.DiscoverAsync(context.RequestAborted);
            var scopes = (Settings.Scopes ?? OidcClient.DefaultScopes(discovery)).Split(' ').Union(["openid"]);
            await context.ChallengeAsync(
                OpenIdConnectDefaults.AuthenticationScheme,
                new OpenIdConnectChallengeProperties { RedirectUri = returnPath, Scope = [.. scopes] });
        }
        catch (Exception e) when (e is OidcException or InvalidOperationException)
        {
            await ReportFailedLoginAsync(
                context, StatusCodes.Status503ServiceUnavailable, e.GetBaseException().Message);
        }
    }

    private void ConfigureOpenIdConnect(OpenIdConnectOptions options)
    {
        options.Authority = Settings.Issuer;
        options.RequireHttpsMetadata = !new Uri(Settings.Issuer).IsLoopback;
        options.ClientId = Settings.ClientId;
        options.ClientSecret = Settings.ClientSecret;
        options.ResponseType = "code";
        // The default mode is a form POST from the provider's site, which the console would reject as cross-site.
        options.ResponseMode = "query";
        // A provider may offer pushed requests and yet deny them to this client.
        options.PushedAuthorizationBehavior = PushedAuthorizationBehavior.Disable;
        options.DisableTelemetry = true;
        options.CallbackPath = CallbackPath;
        options.RemoteSignOutPath = PathString.Empty;
        options.SignedOutCallbackPath = PathString.Empty;
        SetCookiePolicy(options.CorrelationCookie);
        SetCookiePolicy(options.NonceCookie);
        options.Events.OnRedirectToIdentityProvider = CompleteRequestAsync;
        options.Events.OnTokenResponseReceived = ReadTokensAsync;
        options.Events.OnTicketReceived = OpenSessionAsync;
        options.Events.OnRemoteFailure = context =>
        {
            context.HandleResponse();
            return ReportFailedLoginAsync(
                context.HttpContext, StatusCodes.Status403Forbidden, DescribeFailure(context.Failure!));
        };
    }

    /// <summary>Decides by the public URL, as the request's scheme is wrong behind a TLS-terminating proxy.</summary>
    private void SetCookiePolicy(CookieBuilder cookie)
    {
        cookie.SameSite = SameSiteMode.Lax;
        cookie.SecurePolicy = HasTls ? CookieSecurePolicy.Always : CookieSecurePolicy.None;
    }

    private Task CompleteRequestAsync(RedirectContext context)
    {
        context.ProtocolMessage.RedirectUri = RedirectUri;
        if (Settings.Issuer == "https://accounts.google.com")
        {
            // Google's replacement for the scope offline_access.
            context.ProtocolMessage.SetParameter("access_type", "offline");
            context.ProtocolMessage.Prompt = "consent";
        }

        return Task.CompletedTask;
    }

    /// <summary>Validates the ID token before the handler does, because the handler's errors omit the cause.</summary>
    private async Task ReadTokensAsync(TokenResponseReceivedContext context)
    {
        var tokens = context.TokenEndpointResponse;
        context.HttpContext.Features.Set(
            new SsoSession(provider, await provider.ValidateAsync(tokens.IdToken ?? ""), tokens.RefreshToken));
    }

    private async Task OpenSessionAsync(TicketReceivedContext context)
    {
        // End any previous session. Its cookie is about to be replaced, so a logout would no longer reach its tabs.
        sessions.Find((await context.HttpContext.AuthenticateAsync()).Principal)?.End();
        context.Principal = sessions.Add(context.HttpContext.Features.Get<SsoSession>()!);
    }

    private string DescribeFailure(Exception failure) => failure switch
    {
        _ when failure.Data["error"] is string error =>
            provider.Client.Explain(error, failure.Data["error_description"] as string),
        HttpRequestException or OperationCanceledException => string.Format(LoginTexts.Unreachable, failure.Message),
        AuthenticationFailureException => string.Format(LoginTexts.NotCompleted, failure.Message, Settings.Url),
        _ => failure.Message,
    };

    private Task ReportFailedLoginAsync(HttpContext context, int status, string reason)
    {
        var redactedReason = provider.Client.Hide(reason);
        provider.Options.ReportFailure(HttpAccess.HostOf(context.Connection.RemoteIpAddress), redactedReason);
        return PlainPage.WriteAsync(context, status, LoginTexts.Failed, redactedReason, (LoginTexts.TryAgain, "/"));
    }
}
