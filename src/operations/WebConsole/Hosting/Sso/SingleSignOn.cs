using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Components.Server.Circuits;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Milena.Http;
using Milena.Security;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Hosting.Sso;

/// <summary>
/// Authenticates requests by their session cookie, and sends browsers without a session to the login. Requests with
/// other credentials are left to the web host.
/// </summary>
internal sealed class SingleSignOn
{
    /// <summary>
    /// This path is at the root, because browsers resend basic credentials only below the folder that requested them.
    /// </summary>
    private const string PasswordPath = "/password-login";

    /// <summary>Web servers reject a URL of over 8 KiB, and an ID token grows with its groups.</summary>
    private const int MaxLogoutHintLength = 7_000;

    private readonly SsoSessions _sessions = new();
    private readonly SsoOptions _options;
    private readonly SsoProvider _provider;
    private readonly CodeFlow _flow;
    private readonly bool _hasPasswords;

    public SingleSignOn(SsoOptions options, IHttpLogins logins, ILoggerFactory logs)
    {
        _options = options;
        _provider = new SsoProvider(options, logs.CreateLogger("Milena.Http"));
        _flow = new CodeFlow(_provider, _sessions);
        _hasPasswords = logins.Challenges.Any(challenge => challenge.StartsWith("Basic ", StringComparison.Ordinal));
        _provider.LogStart(options.Settings.Issuer, _flow.RedirectUri);
    }

    public Uri Url => _options.Settings.Url;

    public void AddServices(IServiceCollection services)
    {
        _flow.AddServices(services);
        services.AddSingleton(_sessions);
        services.AddScoped<CircuitHandler, SsoCircuit>();
    }

    public void Use(IApplicationBuilder application) => application.UseAuthentication().Use(AdmitRequestAsync);

    public void Map(IEndpointRouteBuilder routes)
    {
        var anonymousRoutes = routes.MapGroup("/sso").WithMetadata(new OpenToEverybody());
        anonymousRoutes.MapGet("/login", context => _flow.BeginAsync(context, GetSafeReturnPath(context)));
        anonymousRoutes.MapGet("/logout", LogOutAsync);
        anonymousRoutes.MapGet("/grant", WriteGrantAsync);
        routes.MapGet(PasswordPath, async context =>
        {
            _sessions.Find((await context.AuthenticateAsync()).Principal)?.End();
            await context.SignOutAsync();
            context.Response.Redirect(GetSafeReturnPath(context));
        });
    }

    private static string GetSafeReturnPath(HttpContext context)
    {
        if (context.Request.Query["return"] is not [['/', ..] path])
        {
            return "/";
        }

        var isSafe = RedirectHttpResult.IsLocalUrl(path) && path.All(char.IsAscii);
        return isSafe ? path : "/";
    }

    private static bool IsPageRequest(HttpRequest request) =>
        HttpMethods.IsGet(request.Method)
        && request.Headers.Accept.ToString().Contains("text/html", StringComparison.Ordinal);

    private async Task AdmitRequestAsync(HttpContext context, RequestDelegate next)
    {
        var request = context.Request;
        if (request.Headers.Authorization.Count > 0
            || request.Path.StartsWithSegments("/sso")
            || request.Path.Value is "/logout" or PasswordPath)
        {
            await next(context);
        }
        else if (_sessions.Find(context.User) is { } session && await session.CheckAsync() is { } grant)
        {
            await ServeWithSessionAsync(context, next, session, grant);
        }
        else if (context.Connection.ClientCertificate is null && IsPageRequest(request))
        {
            await OfferLoginAsync(context);
        }
        else if (context.Connection.ClientCertificate is null && request.Cookies.ContainsKey(_flow.CookieName))
        {
            // Return 401 without a challenge, which would open the password dialog in a reconnecting tab.
            context.Response.StatusCode = StatusCodes.Status401Unauthorized;
        }
        else
        {
            await next(context);
        }
    }

    private Task OfferLoginAsync(HttpContext context)
    {
        var query = QueryString.Create("return", context.Request.GetEncodedPathAndQuery());
        // Start the login at the public URL. The provider redirects back to that host, which needs the login's cookies.
        var login = $"{Url.AbsoluteUri}sso/login{query}";
        if (!_hasPasswords)
        {
            return Results.Redirect(login).ExecuteAsync(context);
        }

        return PlainPage.WriteAsync(
            context,
            StatusCodes.Status200OK,
            "Milena",
            "",
            (LoginTexts.WithSso, login),
            (LoginTexts.WithPassword, $"{PasswordPath}{query}"));
    }

    private async Task ServeWithSessionAsync(
        HttpContext context, RequestDelegate next, SsoSession session, SsoGrant grant)
    {
        context.Features.Set(
            _options.CallerOf(new Requester(grant.User, HttpAccess.HostOf(context.Connection.RemoteIpAddress))));
        context.Features.Set(grant);
        try
        {
            if (context.Request.Path.StartsWithSegments("/_blazor"))
            {
                await ServeCircuitAsync(context, next, session, grant);
            }
            else
            {
                await next(context);
            }
        }
        catch (RejectedException e) when (e.ErrorCode == HttpAccess.Forbidden && IsPageRequest(context.Request))
        {
            var groups = (_options.Claims.GroupsClaim, grant.User.Groups) switch
            {
                (null, _) => LoginTexts.NoGroupsSetting,
                (var claim, []) => string.Format(LoginTexts.NoGroups, claim),
                (_, var names) => string.Format(LoginTexts.Groups, string.Join(", ", names)),
            };
            var logout = (CommonTexts.LogOut, $"/sso/logout?grant={grant.Id}");
            await PlainPage.WriteAsync(context, e.Status, LoginTexts.Denied, $"{e.Message} {groups}", logout);
        }
    }

    /// <summary>
    /// Serves a Blazor connection. An open page makes no further requests, so this method renews the session, and
    /// aborts the connection when the grant ends.
    /// </summary>
    private static async Task ServeCircuitAsync(
        HttpContext context, RequestDelegate next, SsoSession session, SsoGrant grant)
    {
        var lifetime = context.Features.GetRequiredFeature<IHttpRequestLifetimeFeature>();
        var serving = next(context);
        try
        {
            await session.RenewUntilAsync(Task.WhenAny(serving, grant.Ended));
        }
        finally
        {
            if (!serving.IsCompleted)
            {
                lifetime.Abort();
            }

            await serving;
        }
    }

    /// <summary>Reports the session state, so that <c>console.js</c> can tell why a connection was lost.</summary>
    private async Task WriteGrantAsync(HttpContext context)
    {
        var session = _sessions.Find(context.User);
        var grant = session is null ? null : await session.CheckAsync();
        context.Response.ContentType = "text/plain";
        context.Response.Headers.CacheControl = "no-store";
        await context.Response.WriteAsync(session is { IsLoggedOut: true } ? "logged-out" : grant?.Id ?? "none");
    }

    /// <remarks>
    /// The cookie stays, so that other tabs learn of the logout and do not log in again by themselves.
    /// </remarks>
    private async Task LogOutAsync(HttpContext context)
    {
        if (_sessions.Find(context.User) is not { IsLoggedOut: false } session)
        {
            context.Response.Redirect("/logout");
            return;
        }

        var grant = session.Grant;
        if (context.Request.Query["grant"] != grant.Id)
        {
            // The link is outdated or comes from another site, so ask the user to confirm the logout.
            await PlainPage.WriteAsync(
                context, StatusCodes.Status200OK, grant.User.Name, "", (CommonTexts.LogOut, $"?grant={grant.Id}"));
            return;
        }

        var idToken = await session.LogOutAsync();
        var query = new Dictionary<string, string?>
        {
            ["id_token_hint"] = idToken.Length <= MaxLogoutHintLength ? idToken : null,
            ["client_id"] = _options.Settings.ClientId,
            ["post_logout_redirect_uri"] = $"{Url.AbsoluteUri}logout",
        };
        var endpoint = await _provider.Client.FindEndpointAsync("end_session_endpoint", context.RequestAborted);
        context.Response.Redirect(endpoint is null ? "/logout" : QueryHelpers.AddQueryString(endpoint, query));
    }
}
