using System.Collections.Concurrent;
using System.Net;
using System.Security.Claims;
using System.Security.Cryptography;
using Microsoft.AspNetCore;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.IdentityModel.Tokens;
using Milena.Support;
using OpenIddict.Abstractions;
using OpenIddict.Server;
using OpenIddict.Server.AspNetCore;

namespace Milena.Operations.Tests.Sso;

/// <summary>
/// An OpenIddict server on loopback. It requires PKCE, accepts each refresh token only once, and logs users in by name
/// without a password.
/// </summary>
public sealed class IdentityProvider : IAsyncDisposable
{
    public const string Secret = "PLANTED-client-secret";

    private const string Scheme = OpenIddictServerAspNetCoreDefaults.AuthenticationScheme;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-oidc-");
    private readonly WebApplication _application;

    public IdentityProvider()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options => options.Listen(IPAddress.Loopback, 0));
        builder.Services.AddRoutingCore().AddDataProtection().PersistKeysToFileSystem(_folder);
        builder.Services.AddDbContext<DbContext>(
            options => options.UseSqlite($"Data Source={_folder}/db;Pooling=false").UseOpenIddict());
        builder.Services.AddOpenIddict()
            .AddCore(core => core.UseEntityFrameworkCore().UseDbContext<DbContext>())
            .AddServer(Configure);
        _application = builder.Build();
        _application.Use((context, next) => IsDown ? Results.StatusCode(503).ExecuteAsync(context) : next(context));
        _application.UseAuthentication();
        _application.Map("/authorize", AskUserAsync);
        _application.Map("/verify", AskUserAsync);
        _application.Map("/token", IssueTokenAsync);
        _application.Map("/end", async context =>
        {
            Events.Add($"logout {(await context.AuthenticateAsync(Scheme)).Principal?.GetClaim("sub")}");
            await context.SignOutAsync(Scheme);
        });
    }

    public string Issuer => $"{_application.Urls.Single()}/";

    public ConcurrentDictionary<string, string[]> Groups { get; } = new();

    /// <summary>The handled requests, such as <c>refresh_token ada</c>, <c>revoke ada</c>, <c>logout ada</c>.</summary>
    public Recorded<string> Events { get; } = new();

    public bool IsDown { get; set; }

    /// <summary>
    /// Registers the clients <c>console</c>, <c>cli</c> and <c>other</c>, and starts the server. Only the access tokens
    /// of <c>cli</c> have Milena as their audience.
    /// </summary>
    public async Task StartAsync(params Uri[] consoles)
    {
        await using var scope = _application.Services.CreateAsyncScope();
        await scope.ServiceProvider.GetRequiredService<DbContext>().Database.EnsureCreatedAsync();
        var console = new OpenIddictApplicationDescriptor { ClientId = "console", ClientSecret = Secret };
        console.RedirectUris.UnionWith(consoles.Select(url => new Uri(url, "sso/callback")));
        console.PostLogoutRedirectUris.UnionWith(consoles.Select(url => new Uri(url, "logout")));
        foreach (var client in new[] { console, new() { ClientId = "cli" }, new() { ClientId = "other" } })
        {
            await scope.ServiceProvider.GetRequiredService<IOpenIddictApplicationManager>().CreateAsync(client);
        }

        await _application.StartAsync();
    }

    public async Task RevokeAsync(string user)
    {
        await using var scope = _application.Services.CreateAsyncScope();
        await scope.ServiceProvider.GetRequiredService<IOpenIddictAuthorizationManager>().RevokeBySubjectAsync(user);
        // The authorization of a device code has no subject.
        await scope.ServiceProvider.GetRequiredService<IOpenIddictTokenManager>().RevokeBySubjectAsync(user);
    }

    public async ValueTask DisposeAsync()
    {
        await _application.StopAsync();
        await _application.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    private void Configure(OpenIddictServerBuilder server)
    {
        server.SetAuthorizationEndpointUris("authorize").SetTokenEndpointUris("token").SetEndSessionEndpointUris("end")
            .SetDeviceAuthorizationEndpointUris("device")
            .SetEndUserVerificationEndpointUris("verify")
            .SetRevocationEndpointUris("revoke");
        server.AllowAuthorizationCodeFlow()
            .RequireProofKeyForCodeExchange()
            .AllowDeviceAuthorizationFlow()
            .AllowRefreshTokenFlow();
        server.SetRefreshTokenReuseLeeway(null)
            .SetAccessTokenLifetime(TimeSpan.FromHours(1))
            .SetIdentityTokenLifetime(TimeSpan.FromHours(1));
        server.IgnoreEndpointPermissions()
            .IgnoreGrantTypePermissions()
            .IgnoreResponseTypePermissions()
            .IgnoreScopePermissions();
        server.AddEphemeralSigningKey()
            .AddEncryptionKey(new SymmetricSecurityKey(RandomNumberGenerator.GetBytes(32)))
            .DisableAccessTokenEncryption();
        server.UseAspNetCore()
            .DisableTransportSecurityRequirement()
            .EnableAuthorizationEndpointPassthrough()
            .EnableTokenEndpointPassthrough()
            .EnableEndUserVerificationEndpointPassthrough().EnableEndSessionEndpointPassthrough();
        On<OpenIddictServerEvents.ApplyDeviceAuthorizationResponseContext>(context => context.Response["interval"] = 1);
        On<OpenIddictServerEvents.HandleRevocationRequestContext>(
            context => Events.Add($"revoke {context.GenericTokenPrincipal.GetClaim("sub")}"));

        void On<T>(Action<T> handle)
            where T : OpenIddictServerEvents.BaseContext =>
                server.AddEventHandler<T>(handler => handler.UseInlineHandler(context =>
                {
                    handle(context);
                    return default;
                }));
    }

    private async Task AskUserAsync(HttpContext context)
    {
        var request = context.GetOpenIddictServerRequest()!;
        if ((string?)request["user"] is not { } user)
        {
            var fields = context.Request.Query.Select(
                pair => $"<input type=hidden name={pair.Key} value='{WebUtility.HtmlEncode(pair.Value)}'>");
            context.Response.ContentType = "text/html";
            await context.Response.WriteAsync(
                $"<form method=post>{string.Concat(fields)}<input name=user><button>Continue</button></form>");
            return;
        }

        var scopes = request.UserCode is null
            ? request.GetScopes()
            : (await context.AuthenticateAsync(Scheme)).Principal!.GetScopes();
        var principal = new ClaimsPrincipal(new ClaimsIdentity("form")).SetClaim("sub", user).SetScopes(scopes);
        await context.SignInAsync(Scheme, principal, new() { RedirectUri = "/verify" });
    }

    private async Task IssueTokenAsync(HttpContext context)
    {
        var request = context.GetOpenIddictServerRequest()!;
        var principal = (await context.AuthenticateAsync(Scheme)).Principal!;
        var user = principal.GetClaim("sub")!;
        principal.SetClaims("groups", [.. Groups.GetValueOrDefault(user, [])])
            .SetResources(request.ClientId == "cli" ? "milena" : "elsewhere");
        Events.Add($"{request.GrantType} {user}");
        await context.SignInAsync(
            Scheme, principal.SetDestinations(claim => claim.Type == "groups" ? ["id_token", "access_token"] : []));
    }
}
