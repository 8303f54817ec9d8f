using System.Net;
using System.Net.Security;
using Microsoft.AspNetCore.Http;
using Milena.Host.Configuration;
using Milena.Http;
using Milena.Security;

namespace Milena.Host;

/// <summary>Decides which clients of the metrics port may read it, and which may drain the node.</summary>
/// <param name="needsLogin">See <see cref="NodeConfiguration.MetricsNeedLogin"/>.</param>
/// <param name="security">That of the node's HTTP services; null if they have none.</param>
internal sealed class MetricsGuard(bool needsLogin, HttpSecurity? security)
{
    /// <inheritdoc cref="HttpSecurity.Tls"/>
    public Func<string, SslServerAuthenticationOptions>? Tls => security?.Tls;

    /// <exception cref="RejectedException">The client may not make this request.</exception>
    public async Task AuthorizeAsync(HttpContext context)
    {
        var isReading = HttpMethods.IsGet(context.Request.Method);
        if (needsLogin)
        {
            await RequireLoginAsync(context, isReading);
        }
        else if (!isReading && !IsFromThisMachine(context.Connection))
        {
            throw new RejectedException(
                StatusCodes.Status403Forbidden,
                $"Without {NodeKeys.HttpAuthentication}, only a client on its own machine may drain this node.");
        }
    }

    private static bool IsFromThisMachine(ConnectionInfo connection) =>
        connection.RemoteIpAddress is { } client
        && (IPAddress.IsLoopback(client) || client.Equals(connection.LocalIpAddress));

    /// <summary>A client on loopback needs a login too, because it may be a proxy.</summary>
    private Task RequireLoginAsync(HttpContext context, bool isReading)
    {
        var hasCertificate = context.Connection.ClientCertificate is not null;
        if (security?.Logins is not { } logins || (logins.Challenges.Count == 0 && !hasCertificate))
        {
            throw new RejectedException(
                StatusCodes.Status403Forbidden,
                $"This port needs a login. For passwords, set {NodeKeys.HttpAuthentication}=basic.");
        }

        return isReading
            ? context.RequireLoginAsync(logins, Operation.Describe, security.Audit, "metrics")
            : context.RequireLoginAsync(logins, Operation.Alter, security.Audit, "drain");
    }
}
