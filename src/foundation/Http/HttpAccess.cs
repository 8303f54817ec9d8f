using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Milena.Security;
using Milena.Security.Auditing;
using Milena.Security.Authentication;

namespace Milena.Http;

/// <summary>The authentication, TLS, host names and auditing of a port.</summary>
public sealed record HttpSecurity
{
    public const string AllowedHostsSetting = "milena.http.allowed-hosts";

    /// <summary>
    /// The host names under which browsers are served, besides the local ones. A leading asterisk matches any text.
    /// </summary>
    /// <remarks>If there are none, ports with logins or TLS do not check the name.</remarks>
    public IReadOnlyList<string> AllowedHosts { get; init; } = [];

    /// <summary>Null for a port that lets in every client.</summary>
    public IHttpLogins? Logins { get; init; }

    /// <summary>Called for each connection with the client's address; null for a port without TLS.</summary>
    public Func<string, SslServerAuthenticationOptions>? Tls { get; init; }

    /// <summary>
    /// Whether a port with TLS also takes connections without it. Its routes must then check
    /// <see cref="HttpRequest.IsHttps"/>.
    /// </summary>
    public bool AlsoTakesClearText { get; init; }

    /// <summary>Records what clients are allowed and denied; null if nothing is audited.</summary>
    public AuditTrail? Audit { get; init; }
}

/// <summary>Authenticates the client of a request.</summary>
public interface IHttpLogins
{
    /// <summary>The ways to log in, as values of the header <c>WWW-Authenticate</c>.</summary>
    IReadOnlyList<string> Challenges { get; }

    /// <param name="authorization">The header of the request; null where it has none.</param>
    /// <param name="certificate">The client's certificate; null for none.</param>
    /// <param name="host">The client's address without its port.</param>
    /// <param name="cancellation">Fires when the client is gone.</param>
    /// <returns>
    /// Null if the login is refused. That result is delayed, so that passwords cannot be guessed quickly.
    /// </returns>
    ValueTask<HttpCaller?> LogInAsync(
        string? authorization, X509Certificate2? certificate, string host, CancellationToken cancellation);
}

/// <summary>A client that has logged in.</summary>
/// <param name="Host">Its address without the port.</param>
/// <param name="Authorizer">Decides what it may do.</param>
public sealed record HttpCaller(Principal Principal, string Host, IAuthorizer Authorizer)
{
    /// <summary>Records the decisions about this client; null if nothing is audited.</summary>
    public AuditTrail? Audit { get; init; }

    /// <summary>What the client has logged in with. Its open requests end with it.</summary>
    public SessionCredential Credential { get; init; } = SessionCredential.Permanent;

    /// <summary>The request's name in the audit trail, and its path.</summary>
    public (string Method, string? Path) Request { get; init; }

    public Requester Requester => new(Principal, Host);

    /// <summary>Whether the client may do what it asks for. The decision is audited.</summary>
    public bool May(Operation operation, Resource resource)
    {
        var isAllowed = WouldAllow(operation, resource);
        if (Audit is { } audit && audit.Wants(Principal, operation, resource, isAllowed))
        {
            audit.Add(new AuditEvent.Decision(
                audit.Now, Request.Method, Principal, Host, operation, resource, isAllowed)
            { Path = Request.Path });
        }

        return isAllowed;
    }

    /// <summary>
    /// Like <see cref="May"/>, but not audited. Use it to filter what a client is shown, where nothing that it asked
    /// for is denied.
    /// </summary>
    public bool WouldAllow(Operation operation, Resource resource) =>
        Authorizer.IsAllowed(Principal, Host, operation, resource);
}

public static class HttpAccess
{
    /// <summary>Confluent's error code for an authenticated client that lacks a permission.</summary>
    public const int Forbidden = 40301;

    /// <summary>The client that has logged in; null where the port lets in every client.</summary>
    public static HttpCaller? Caller(this HttpContext context) => context.Features.Get<HttpCaller>();

    /// <summary>Whether the client may do something. Always true on a port without logins.</summary>
    public static bool May(this HttpContext context, Operation operation, Resource resource) =>
        context.Caller()?.May(operation, resource) ?? true;

    /// <exception cref="RejectedException">The client may not do it.</exception>
    public static void Require(this HttpContext context, Operation operation, Resource resource)
    {
        if (context.Caller() is { } caller)
        {
            Require(caller, operation, resource);
        }
    }

    /// <summary>Requires a login and a permission on the cluster, on a port that is otherwise open.</summary>
    /// <param name="api">The port's name in the audit trail.</param>
    /// <exception cref="RejectedException">The client is not authenticated, or lacks the permission.</exception>
    public static async Task RequireLoginAsync(
        this HttpContext context, IHttpLogins logins, Operation operation, AuditTrail? audit, string api)
    {
        var request = context.Request;
        var caller = await LogInAsync(context, logins, HostOf(context.Connection.RemoteIpAddress));
        var auditedCaller = caller with { Audit = audit, Request = ($"{api}.{request.Method}", request.Path) };
        Require(auditedCaller, operation, Resource.Cluster);
    }

    /// <exception cref="RejectedException">
    /// The client is not authenticated, or lacks the cluster permission that the route needs.
    /// </exception>
    internal static async Task AuthorizeAsync(
        HttpContext context, RequestDelegate next, HttpSecurity security, HttpApi api)
    {
        var route = context.GetEndpoint()?.Metadata;
        if (route?.GetMetadata<OpenToEverybody>() is not null)
        {
            await next(context);
            return;
        }

        // Use the connection's address, not forwarding headers, because any client can send those.
        var host = HostOf(context.Connection.RemoteIpAddress);
        // Earlier middleware may have authenticated the request from a session. That middleware is then responsible for
        // ending the request when the session ends.
        HttpCaller caller;
        if (security.Logins is { } logins)
        {
            caller = context.Caller() ?? await LogInAsync(context, logins, host);
        }
        else
        {
            caller = new HttpCaller(Principal.Anonymous, host, AllowAllAuthorizer.Instance);
        }

        if (security.Audit is { } audit)
        {
            var pattern = (context.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText;
            var requestName = $"{api.Name}.{context.Request.Method} {pattern}";
            caller = caller with { Audit = audit, Request = (requestName, context.Request.Path) };
        }

        if (security.Logins is not null)
        {
            context.Features.Set(caller);
        }

        var requiredOperation = api.NeedsClusterRights ? GetClusterOperation(route, context.Request.Method) : null;
        if (IsManagement(context.Request.Method, requiredOperation) && security.Audit is { IsFull: true } fullAudit)
        {
            await WaitForAuditAsync(fullAudit, caller);
        }

        if (requiredOperation is { } operation)
        {
            Require(caller, operation, Resource.Cluster);
        }

        if (security.Logins is not null)
        {
            await ServeWhileLoggedInAsync(context, next, caller, requiredOperation);
            return;
        }

        await next(context);
    }

    /// <summary>A client's address as access rules name it.</summary>
    public static string HostOf(IPAddress? address) => address switch
    {
        null => "",
        { IsIPv4MappedToIPv6: true } => address.MapToIPv4().ToString(),
        _ => address.ToString(),
    };

    /// <summary>Records travel by GET and POST. A POST that changes topics waits at the broker instead.</summary>
    private static bool IsManagement(string method, Operation? requiredOperation) =>
        requiredOperation == Operation.Alter || HttpMethods.IsPut(method) || HttpMethods.IsDelete(method);

    private static async Task WaitForAuditAsync(AuditTrail audit, HttpCaller caller)
    {
        if (!await audit.WaitForRoomAsync(caller.Principal, caller.Host, caller.Authorizer))
        {
            throw new RejectedException(
                StatusCodes.Status503ServiceUnavailable, $"Try again: {AuditTrail.FullReason}.");
        }
    }

    /// <returns>Null for a route that checks permissions itself.</returns>
    private static Operation? GetClusterOperation(EndpointMetadataCollection? route, string method)
    {
        if (route?.GetMetadata<ClusterRight>() is { } right)
        {
            return right.Operation;
        }

        return HttpMethods.IsGet(method) ? Operation.Describe : Operation.Alter;
    }

    /// <summary>Aborts a long request, such as a stream or a WebSocket, once it would no longer be admitted.</summary>
    /// <param name="requiredOperation">The operation that must be allowed on the cluster; null for none.</param>
    private static async Task ServeWhileLoggedInAsync(
        HttpContext context, RequestDelegate next, HttpCaller caller, Operation? requiredOperation)
    {
        // Read this first: the context is not thread-safe, and from here on the request's handler uses it.
        var lifetime = context.Features.GetRequiredFeature<IHttpRequestLifetimeFeature>();
        var serving = next(context);
        try
        {
            do
            {
                await serving.WaitAsync(SessionCredential.CheckInterval)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            while (!serving.IsCompleted && IsAdmitted(caller, requiredOperation));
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

    private static bool IsAdmitted(HttpCaller caller, Operation? requiredOperation) =>
        caller.Credential.IsValid
        && (requiredOperation is not { } operation || caller.WouldAllow(operation, Resource.Cluster));

    private static async Task<HttpCaller> LogInAsync(HttpContext context, IHttpLogins logins, string host)
    {
        var header = context.Request.Headers.Authorization;
        if (header.Count <= 1)
        {
            var authorization = header.Count == 0 ? null : header.ToString();
            var certificate = context.Connection.ClientCertificate;
            var caller = await logins.LogInAsync(authorization, certificate, host, context.RequestAborted);
            if (caller is not null)
            {
                return caller;
            }
        }

        if (context.Connection.ClientCertificate is not null)
        {
            // The certificate may be the cause, and the client can show another only on a new connection.
            context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        }

        context.Response.Headers.WWWAuthenticate = logins.Challenges.ToArray();
        throw new RejectedException(StatusCodes.Status401Unauthorized, "Unauthorized");
    }

    private static void Require(HttpCaller caller, Operation operation, Resource resource)
    {
        if (!caller.May(operation, resource))
        {
            throw new RejectedException(
                Forbidden,
                $"{caller.Principal} is denied the operation {operation} on {resource.Type}:{resource.Name}.");
        }
    }
}
