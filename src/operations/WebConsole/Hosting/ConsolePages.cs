using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Components.Server;
using Microsoft.AspNetCore.Components.Server.Circuits;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.XmlEncryption;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Milena.Http;
using Milena.Security;
using Milena.WebConsole.Components;
using Milena.WebConsole.Hosting.Sso;
using MudBlazor;
using MudBlazor.Services;

namespace Milena.WebConsole.Hosting;

/// <summary>The console as an API of the web host.</summary>
internal static class ConsolePages
{
    private const int MaxMessageLength = 1 << 20;

    /// <param name="logins">Null where the console asks for no login.</param>
    /// <param name="sso">Null without single sign-on.</param>
    public static HttpApi Api(ConsoleCluster cluster, IHttpLogins? logins, SingleSignOn? sso) =>
        new("console", [], routes => MapRoutes(routes, logins, sso))
        {
            NeedsClusterRights = true,
            Pages = new PageHosting(services => AddServices(services, cluster, sso), UsePageMiddleware)
            {
                PublicUrl = sso?.Url,
                UseFirst = application => UseEarlyMiddleware(application, cluster, sso),
            },
        };

    private static void MapRoutes(IEndpointRouteBuilder routes, IHttpLogins? logins, SingleSignOn? sso)
    {
        EmbeddedFiles.Map(routes);
        Logout.Map(routes, logins?.Challenges ?? []);
        sso?.Map(routes);
        // Opening a page needs only Describe. The cluster checks each change, because pages call it with their user's
        // rights.
        routes.MapRazorComponents<App>()
            .AddInteractiveServerRenderMode(options => options.ContentSecurityFrameAncestorsPolicy = "'none'")
            .WithMetadata(new ClusterRight(Operation.Describe));
    }

    private static void AddServices(IServiceCollection services, ConsoleCluster cluster, SingleSignOn? sso)
    {
        services.AddSingleton(cluster);
        services.AddScoped<ClusterAccess>();
        services.AddScoped<CircuitHandler, OrderedCircuit>();
        sso?.AddServices(services);
        // Allow large messages: schemas and records are pasted whole, and a browser sends each text in one message.
        services.AddRazorComponents().AddInteractiveServerComponents().AddHubOptions(options =>
        {
            options.MaximumReceiveMessageSize = MaxMessageLength;
            // console.js assumes that the node has stopped after three intervals without a message.
            options.KeepAliveInterval = TimeSpan.FromSeconds(5);
        });
        services.Configure<CircuitOptions>(options =>
        {
            // Limit how many disconnected pages keep their state on the node, and for how long.
            options.DisconnectedCircuitMaxRetained = 20;
            options.DisconnectedCircuitRetentionPeriod = TimeSpan.FromMinutes(1);
        });
        services.AddMudServices(
            options => options.SnackbarConfiguration.PositionClass = Defaults.Classes.Position.BottomRight);
        services.Configure<KeyManagementOptions>(options =>
        {
            options.XmlRepository = new MemoryKeys();
            options.XmlEncryptor = new NullXmlEncryptor();
        });
    }

    private static void UseEarlyMiddleware(IApplicationBuilder application, ConsoleCluster cluster, SingleSignOn? sso)
    {
        application.Use(SecurityHeaders.AddHeadersAsync);
        application.Use(Logout.DropEmptyLoginAsync);
        application.Use((context, next) => SetClusterPathBaseAsync(cluster, context, next));
        sso?.Use(application);
    }

    private static void UsePageMiddleware(IApplicationBuilder application)
    {
        application.Use((context, next) =>
        {
            if (context.Caller() is { } caller)
            {
                context.User = ClusterAccess.IdentityOf(caller.Requester, context.Features.Get<SsoGrant>());
            }

            return next(context);
        });
        application.Use(ReaderZone.TakeAsync);
        application.UseAntiforgery();
    }

    /// <summary>
    /// Moves a <c>/clusters/NAME</c> prefix from the request's path to its path base. <c>UsePathBase</c> is not used,
    /// because it would route the request immediately, before the other clusters' prefixes are tried.
    /// </summary>
    private static Task SetClusterPathBaseAsync(ConsoleCluster cluster, HttpContext context, RequestDelegate next)
    {
        foreach (var other in cluster.Others)
        {
            if (context.Request.Path.StartsWithSegments(other.PathBase, out var rest))
            {
                context.Request.PathBase = other.PathBase;
                context.Request.Path = rest;
                break;
            }
        }

        return next(context);
    }
}
