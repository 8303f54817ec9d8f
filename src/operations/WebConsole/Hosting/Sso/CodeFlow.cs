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
/// Turns a visit to the provider into a session. ASP.NET Core's handler does the code flow, with PKCE, state and nonce.
/// </summary>
internal sealed class CodeFlow(SsoProvider provider, SsoSessions sessions)
{
    private const string CallbackPath = "/sso/callback";

    /// <summary>
    /// Browsers share cookies between the ports of a host. The prefix keeps other hosts of the domain from setting this
    /// one.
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
            // Asking each time tells the user that the provider is down, where a redirect would only hang.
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
        // The default is a POST from the provider's site, which the console rejects like any other site's.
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

    /// <summary>Behind a proxy that ends TLS, only the console's URL tells whether the browser has it.</summary>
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

    /// <summary>Runs before the handler's own checks, whose messages leave out what is wrong.</summary>
    private async Task ReadTokensAsync(TokenResponseReceivedContext context)
    {
        var tokens = context.TokenEndpointResponse;
        context.HttpContext.Features.Set(
            new SsoSession(provider, await provider.ValidateAsync(tokens.IdToken ?? ""), tokens.RefreshToken));
    }

    private async Task OpenSessionAsync(TicketReceivedContext context)
    {
        // The new cookie replaces the old one, so a logout would no longer reach the tabs of the old session.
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
