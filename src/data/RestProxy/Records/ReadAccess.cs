using Microsoft.AspNetCore.Http;
using Milena.Model;
using Milena.Security;

namespace Milena.RestProxy.Records;

/// <summary>
/// Authorizes each record as it is sent to its client, because an ACL may have changed since the broker authorized the
/// fetch.
/// </summary>
internal static class ReadAccess
{
    /// <remarks>Only a denial is audited.</remarks>
    /// <exception cref="ClientException">
    /// The user may no longer read the topic. A fetch would fail with the same code.
    /// </exception>
    public static void Check(HttpContext context, string topic)
    {
        var resource = Resource.Topic(topic);
        if (context.Caller() is not { } caller || caller.WouldAllow(Operation.Read, resource))
        {
            return;
        }

        // Unlike WouldAllow, this check is audited.
        if (!caller.May(Operation.Read, resource))
        {
            throw new ClientException(
                ErrorCode.TopicAuthorizationFailed, $"{caller.Principal} may no longer read the topic '{topic}'.");
        }
    }
}
