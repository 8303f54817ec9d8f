using System.Net;
using Microsoft.AspNetCore.Http;
using Milena.Host.Configuration;
using Milena.Http;
using Milena.Security;

namespace Milena.Host;

/// <summary>Decides which clients of the metrics port may drain a strict node.</summary>
/// <param name="security">That of the node's HTTP services; null if they have none.</param>
internal sealed class DrainGuard(HttpSecurity? security)
{
    /// <exception cref="RejectedException">The client may not drain the node.</exception>
    public async Task AuthorizeAsync(HttpContext context)
    {
        // The port has no TLS, so only passwords and tokens can be checked. A client on loopback needs them too,
        // because it may be a proxy.
        if (security?.Logins is { Challenges.Count: > 0 } logins)
        {
            await context.RequireLoginAsync(logins, Operation.Alter, security.Audit, "drain");
            return;
        }

        if (context.Connection.RemoteIpAddress is not { } address || !IPAddress.IsLoopback(address))
        {
            throw new RejectedException(
                StatusCodes.Status403Forbidden,
                $"Without {NodeKeys.HttpAuthentication}, only a client on a loopback address may drain this node.");
        }
    }
}
