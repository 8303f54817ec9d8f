using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Milena.Security;
using Milena.Security.Auditing;

namespace Milena.Http;

/// <summary>How the clients of a port are known, and how they are spoken to.</summary>
public sealed record HttpSecurity
{
    /// <summary>Null for a port that lets in every client.</summary>
    public IHttpLogins? Logins { get; init; }

    /// <summary>After so long the login of an open request is checked again (<c>connections.max.reauth.ms</c>); zero for never.</summary>
    /// <remarks>At most 49 days, which is what a timer takes.</remarks>
    public TimeSpan MaxSession { get; init; }

    /// <summary>Asked for each connection, with the client's address; null for a port without TLS.</summary>
    public Func<string, SslServerAuthenticationOptions>? Tls { get; init; }

    /// <summary>Hears what clients may do and may not; null where nothing is audited.</summary>
    public AuditTrail? Audit { get; init; }
}

/// <summary>Finds out which client has sent a request.</summary>
public interface IHttpLogins
{
    /// <summary>The ways to log in, as values of the header <c>WWW-Authenticate</c>.</summary>
    IReadOnlyList<string> Challenges { get; }

    /// <param name="authorization">The header of the request; null where it has none.</param>
    /// <param name="certificate">That the client has shown; null for none.</param>
    /// <param name="host">The client's address without its port.</param>
    /// <param name="cancellation">Fires when the client is gone.</param>
    /// <returns>Null for a login that is not accepted. It comes late then, so that passwords cannot be tried out fast.</returns>
    ValueTask<HttpCaller?> LogInAsync(string? authorization, X509Certificate2? certificate, string host, CancellationToken cancellation);
}

/// <summary>A client that has logged in.</summary>
/// <param name="Host">Its address without the port.</param>
/// <param name="Authorizer">Decides what it may do.</param>
public sealed record HttpCaller(Principal Principal, string Host, IAuthorizer Authorizer)
{
    /// <summary>Hears what the client may do; null where nothing is audited.</summary>
    public AuditTrail? Audit { get; init; }

    /// <summary>What the client asks for, as an audit names it, and the path of its request.</summary>
    public (string Method, string? Path) Request { get; init; }

    public Requester Requester => new(Principal, Host);

    /// <summary>Whether the client may do what it asks for. An audit hears of it.</summary>
    public bool May(Operation operation, Resource resource)
    {
        var isAllowed = WouldAllow(operation, resource);
        if (Audit is { } audit && audit.Wants(Principal, operation, resource, isAllowed))
        {
            audit.Add(new AuditEvent.Decision(audit.Now, Request.Method, Principal, Host, operation, resource, isAllowed) { Path = Request.Path });
        }

        return isAllowed;
    }

    /// <summary>As <see cref="May"/>, to choose what a client is shown: it is refused nothing that it has asked for, and no audit hears of it.</summary>
    public bool WouldAllow(Operation operation, Resource resource) => Authorizer.IsAllowed(Principal, Host, operation, resource);
}

public static class HttpAccess
{
    /// <summary>Confluent's number for a client that is known, and lacks a right.</summary>
    public const int Forbidden = 40301;

    /// <summary>The client that has logged in; null where the port lets in every client.</summary>
    public static HttpCaller? Caller(this HttpContext context) => context.Features.Get<HttpCaller>();

    /// <summary>Whether the client may do something. One that need not log in may do everything.</summary>
    public static bool May(this HttpContext context, Operation operation, Resource resource) => context.Caller()?.May(operation, resource) ?? true;

    /// <exception cref="RefusedException">The client may not do it.</exception>
    public static void Require(this HttpContext context, Operation operation, Resource resource)
    {
        if (context.Caller() is { } caller)
        {
            Require(caller, operation, resource);
        }
    }

    /// <exception cref="RefusedException">The client has to log in, or has not the right that all requests of its kind need.</exception>
    internal static async Task LetInAsync(HttpContext context, RequestDelegate next, HttpSecurity security, HttpApi api)
    {
        var route = context.GetEndpoint()?.Metadata;
        if (route?.GetMetadata<OpenToEverybody>() is null)
        {
            // Headers that name another address are not believed: every client can send them.
            var host = HostOf(context.Connection.RemoteIpAddress);
            var caller = security.Logins is { } logins ? await LogInAsync(context, logins, host) : new HttpCaller(Principal.Anonymous, host, AllowEverything.Instance);
            if (security.Audit is { } audit)
            {
                var pattern = (context.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText;
                caller = caller with { Audit = audit, Request = ($"{api.Name}.{context.Request.Method} {pattern}", context.Request.Path) };
            }

            if (security.Logins is not null)
            {
                context.Features.Set(caller);
            }

            var right = route?.GetMetadata<ClusterRight>() ?? new ClusterRight(HttpMethods.IsGet(context.Request.Method) ? Operation.Describe : Operation.Alter);
            if (api.NeedsClusterRights && right.Operation is { } operation)
            {
                Require(caller, operation, Resource.Cluster);
            }

            if (security.Logins is not null && security.MaxSession > TimeSpan.Zero)
            {
                await ServeWhileLoggedInAsync(context, next, security, caller, api.NeedsClusterRights ? right.Operation : null);
                return;
            }
        }

        await next(context);
    }

    internal static string HostOf(IPAddress? address) => address is null ? "" : (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString();

    /// <summary>Cuts a request off, be it a stream or a socket, once the same request would no longer be let in.</summary>
    /// <remarks>HTTP has no way to log in again within a request, so the node does it for the client, with what that has shown.</remarks>
    /// <param name="needed">On the cluster; null for nothing.</param>
    private static async Task ServeWhileLoggedInAsync(
        HttpContext context, RequestDelegate next, HttpSecurity security, HttpCaller caller, Operation? needed)
    {
        // The context is the request's own from here on, and not safe for two threads.
        var (authorization, certificate) = ((string?)context.Request.Headers.Authorization, context.Connection.ClientCertificate);
        var (lifetime, gone) = (context.Features.GetRequiredFeature<IHttpRequestLifetimeFeature>(), context.RequestAborted);
        var serving = next(context);
        try
        {
            HttpCaller? again;
            do
            {
                await serving.WaitAsync(security.MaxSession).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                again = serving.IsCompleted ? null : await security.Logins!.LogInAsync(authorization, certificate, caller.Host, gone);
            }
            while (again?.Principal == caller.Principal && (needed is not { } operation || again.WouldAllow(operation, Resource.Cluster)));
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

    private static async Task<HttpCaller> LogInAsync(HttpContext context, IHttpLogins logins, string host)
    {
        var header = context.Request.Headers.Authorization;
        if (header.Count <= 1 && await logins.LogInAsync(header.Count == 0 ? null : header.ToString(), context.Connection.ClientCertificate, host, context.RequestAborted) is { } caller)
        {
            return caller;
        }

        context.Response.Headers.WWWAuthenticate = logins.Challenges.ToArray();
        throw new RefusedException(StatusCodes.Status401Unauthorized, "Unauthorized");
    }

    private static void Require(HttpCaller caller, Operation operation, Resource resource)
    {
        if (!caller.May(operation, resource))
        {
            throw new RefusedException(Forbidden, $"{caller.Principal} is denied the operation {operation} on {resource.Type}:{resource.Name}.");
        }
    }
}
